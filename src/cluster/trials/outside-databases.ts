import type { Service } from '../../model/project.ts';
import { versionsOf } from '../decide/revisions.ts';
import type { RunningTrial } from '../decide/releases/running-trial.ts';
import type { View } from '../state/view.ts';

export type Address = { readonly host: string; readonly port: number };

/** By the scheme of a URL, or by the word before `HOST` in the name of a variable. */
const usualPorts: ReadonlyMap<string, number> = new Map([
  ['pg', 5432],
  ['postgres', 5432],
  ['postgresql', 5432],
  ['mysql', 3306],
  ['mysql2', 3306],
  ['mariadb', 3306],
  ['redis', 6379],
  ['rediss', 6379],
  ['mongodb', 27017],
  ['amqp', 5672],
  ['amqps', 5671],
]);
const databasesMax = 10;

/** The outside databases that both versions name. An address that only the new version has may be its mistake. */
export function outsideDatabasesOf(view: View, { previous, revision }: RunningTrial): Address[] {
  const [before = [], after = []] = [previous, revision].map((one) =>
    Object.values(versionsOf(view, one)).flatMap(({ spec }) => outsideDatabasesIn(spec.environment)),
  );
  const keyOf = ({ host, port }: Address): string => `${host}:${port}`;
  const former = new Set(before.map(keyOf));
  return [...new Map(after.map((one) => [keyOf(one), one])).values()]
    .filter((one) => former.has(keyOf(one)))
    .slice(0, databasesMax);
}

/** Finds the databases in variables such as DATABASE_URL, or DB_HOST with DB_PORT. A host without a dot is a service. */
export function outsideDatabasesIn(environment: Service['environment'] = {}): Address[] {
  return Object.entries(environment).flatMap(([name, value]) => {
    const word = /(?:^|_)([A-Z]+)_?HOST$/.exec(name)?.[1];
    const text = (value ?? '').replace(/^jdbc:/, '');
    const url = URL.parse(word === undefined || text.includes('://') ? text : `${word}://${text}`);
    const [kind = ''] = url?.protocol.split(/[+:]/) ?? [];
    if (!url?.hostname.includes('.') || !(usualPorts.has(kind) || ['db', 'database'].includes(kind)))
      return [];
    const givenPort = word && environment[name.replace(/HOST$/, 'PORT')];
    const port = Number(url.port || givenPort || usualPorts.get(kind));
    return Number.isInteger(port) && port > 0 && port < 2 ** 16 ? { host: url.hostname, port } : [];
  });
}
