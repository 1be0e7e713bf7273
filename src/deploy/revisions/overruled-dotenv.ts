import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { findProject } from '../read-project.ts';

/** Names the variables of the caller's `.env` for which the application stores another value. */
export async function* reportOverruledDotenv({
  source,
  found,
  files,
  deployment,
  environment,
}: LoadedProject): Reporting {
  const own = findProject({ ...source, variables: {} }, source).input.environment;
  const isEnvFile = files.reader.provided.has(`${deployment.workingDir}/.env`);
  const names = Object.keys(source.variables ?? {}).filter(
    (name) =>
      (isEnvFile || found.used.has(name)) && own.has(name) && own.get(name) !== environment[name],
  );
  if (names.length === 0) return;
  const { name } = deployment.project;
  yield {
    kind: 'warning',
    message:
      `the stored variables of ${name} take precedence over your .env: ${names.sort().join(', ')} ` +
      `(to change one: flotilla env set ${name} KEY=VALUE)`,
  };
}
