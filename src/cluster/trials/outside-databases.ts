import type { Service } from '../../model/project.ts';
import type { Release } from '../../model/revisions/release.ts';
import { versionsOf } from '../decide/revisions.ts';
import { get, type View } from '../state/view.ts';
import { databases } from '../../model/data/databases.ts';

export type Address = { readonly host: string; readonly port: number };

const usualPorts: ReadonlyMap<string, number> = new Map(
  databases.flatMap(({ ports = {} }) => Object.entries(ports)),
);
/** Tried if the variables name neither the kind of a database nor its port. */
const sqlPorts = [5432, 3306];
const databasesMax = 10;

/** The outside databases that both versions name. An address that only the new version has may be its mistake. */
export function outsideDatabasesOf(view: View, { previousId, revisionId }: Release): Address[] {
  const revisions = [previousId, revisionId].flatMap((id) => get(view, 'revision', id ?? '') ?? []);
  const [before = [], after = []] = revisions.map((one) =>
    Object.values(versionsOf(view, one)).flatMap(({ spec }) => outsideDatabasesIn(spec.environment)),
  );
  const keyOf = ({ host, port }: Address): string => `${host}:${port}`;
  const former = new Set(before.map(keyOf));
  return [...new Map(after.map((one) => [keyOf(one), one])).values()]
    .filter((one) => former.has(keyOf(one)))
    .slice(0, databasesMax);
}

/** Finds the databases in variables such as DATABASE_URL or DB_HOST. A host without a dot is a service. */
export function outsideDatabasesIn(environment: Service['environment'] = {}): Address[] {
  return Object.entries(environment).flatMap(([name, value]) => {
    const word = /(?:^|_)([A-Z]+)_?HOST$/.exec(name)?.[1];
    const text = (value ?? '').replace(/^jdbc:/, '');
    const url = URL.parse(word === undefined || text.includes('://') ? text : `${word}://${text}`);
    const [kind = ''] = url?.protocol.split(/[+:]/) ?? [];
    if (!url?.hostname.includes('.') || !(usualPorts.has(kind) || ['db', 'database'].includes(kind)))
      return [];
    const givenPort = word && environment[name.replace(/HOST$/, 'PORT')];
    const port = url.port || givenPort || usualPorts.get(kind);
    return (port === undefined ? sqlPorts : [Number(port)])
      .filter((one) => Number.isInteger(one) && one > 0 && one < 2 ** 16)
      .map((one) => ({ host: url.hostname, port: one }));
  });
}
