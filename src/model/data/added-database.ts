import type { Mount, Service } from '../project.ts';
import { type DatabaseKind, databaseKinds, databaseNames } from '../revisions/override.ts';
import { generatedNamesOf } from '../revisions/settings.ts';
import { databaseNamed, isDataDir } from './databases.ts';

/** `mount`: that of the volume with its files. */
export type AddedDatabase = { readonly kind: DatabaseKind; readonly mount: Mount };

/** Recognizes a service that comes from one of Flotilla's templates, which generate their passwords. */
export function addedDatabaseOf(serviceName: string, spec: Service): AddedDatabase | null {
  if (generatedNamesOf(spec).length === 0) return null;
  const database = databaseNamed(spec.image ?? '');
  const kind = databaseKinds.find(
    (one) => databaseNames[one].service === serviceName && databaseNamed(one) === database,
  );
  const mount = spec.volumes?.find(
    ({ type, source, target = '' }) =>
      type === 'volume' && source !== undefined && isDataDir(database, target),
  );
  return kind === undefined || mount === undefined ? null : { kind, mount };
}
