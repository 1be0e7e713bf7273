import { dumpOf, isLeftOut } from '../../../model/backups/backup-key.ts';
import { databaseOf, serverFilesIn } from '../../../model/data/database-server.ts';
import { databaseWithDir } from '../../../model/data/databases.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placesWritten, type WrittenPlace } from '../locations/written-places.ts';
import type { ComparedChange } from './change.ts';
import { mountAt } from './sparing.ts';

/** `cache`: the files of a Redis. `disposable`: the place has `x-backup: false`, and no database's files. */
export type PlaceContent = 'database' | 'cache' | 'files' | 'disposable';

/** Says what a service keeps in a place. That decides how much a change is allowed to hide. */
export function contentOf(
  { view, history, uses }: ComparedChange,
  service: ServiceObject,
  place: WrittenPlace,
): PlaceContent {
  const facts = factsOf(view, service);
  const { isServer = false, isGuess = false, isCache = false } = databaseOf(facts) ?? {};
  const isDataDir = (one: WrittenPlace): boolean => serverFilesIn(facts, one) !== null;
  // If no mount is at a server's usual directory, any of them may have its files.
  if (isDataDir(place) || (isServer && !isGuess && !placesWritten(view, service).some(isDataDir)))
    return isCache ? 'cache' : 'database';
  const mount = mountAt(service.spec, place.target);
  const [key, volumes] = [mount?.source ?? '', history[0]?.volumes ?? {}];
  const project = { name: service.projectName, services: { [service.name]: service.spec }, volumes };
  const found = uses.get(place.source)?.database;
  const hasDump = dumpOf(project, key)?.service === service.name;
  if (hasDump || found === 'directory' || databaseWithDir(place.target) !== undefined) return 'database';
  return found === undefined && isLeftOut(volumes[key] ?? mount) ? 'disposable' : 'files';
}
