import { isWithin } from '../../base/absolute-path.ts';
import type { Mount, Project, Service } from '../project.ts';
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

/**
 * Leaves an added PostgreSQL only its last data mount, which is that of the override file. Version 18 has moved that
 * mount, so a compose file may have one above or below it, with which the server creates no database.
 */
export function withOneDataMount(project: Project): Project {
  const name = databaseNames.postgres.service;
  const spec = project.services[name];
  if (spec?.volumes === undefined || addedDatabaseOf(name, spec)?.kind !== 'postgres') return project;
  // With this variable, the files may be in any of the mounts.
  if (spec.environment?.['PGDATA'] != null) return project;
  const ofData = spec.volumes.filter(({ target = '' }) => isDataDir(databaseNamed('postgres'), target));
  const own = ofData.pop()?.target ?? '';
  const rivals = ofData.filter(({ target = '' }) => isWithin(own, target) || isWithin(target, own));
  if (rivals.length === 0) return project;
  const volumes = spec.volumes.filter((one) => !rivals.includes(one));
  return { ...project, services: { ...project.services, [name]: { ...spec, volumes } } };
}
