import { overrideEditSteps } from '../revisions/override.ts';
import { databaseOf, type ServiceFacts } from './database-server.ts';

/** Describes a database that is published on all addresses; null if it is not, or if `x-public` accepts that. */
export function publicDatabase(
  name: string,
  facts: ServiceFacts,
): { readonly cause: string; readonly fix: string } | null {
  const { projectName, spec: service } = facts;
  const open = (service.ports ?? []).filter(({ host_ip: ip = '' }) =>
    ['', '0.0.0.0', '::'].includes(ip),
  );
  if (open[0] === undefined || service['x-public'] === true || databaseOf(facts) === undefined)
    return null;
  const { target, published = '' } = open[0];
  return {
    cause:
      `the database ${name} publishes port ${published || target} on all addresses, ` +
      'so other machines can connect to it',
    fix:
      `remove \`ports\` from ${name}, which the other services don't need, ` +
      `or write "127.0.0.1:${published}:${target}". ` +
      `In the override file, \`ports: !reset []\` closes it (${overrideEditSteps(projectName)}). ` +
      'To accept it, give the service `x-public: true`',
  };
}
