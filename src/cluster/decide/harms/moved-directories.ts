import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import { databaseOf, hasDataOnTmpfs, type ServiceFacts } from '../../../model/data/database-server.ts';
import { isDataDir } from '../../../model/data/databases.ts';
import { tasksOfService } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import {
  placesWritten,
  placesWrittenInFile,
  placeText,
  type WrittenPlace,
} from '../locations/written-places.ts';
import { isReady } from '../updates/readiness.ts';
import { coveredData, filledTargets } from './covered-data.ts';
import type { ComparedChange, Harm } from './change.ts';
import { withPresentService } from './hidden-data.ts';
import type { ServiceObject } from '../../../model/objects.ts';

/** Where a server keeps its files. `mount` is null for the anonymous volume of its image. */
type DataDir = { readonly mount: string | null; readonly text: string };

/**
 * Finds the running databases that would get other files without a switch between two volumes: by another directory in
 * their volume, or to or from an anonymous volume. A rollback spares them. Other services only get a warning.
 */
export function movedDirectories(change: ComparedChange): Harm[] {
  const { view, deployment, present, next, isRollbackOf, spared } = change;
  const { project, options, images, imageCommands, disabledServices = [], restores } = deployment;
  return present.flatMap((service): Harm[] => {
    const { name } = service;
    const facts = factsOf(view, service);
    const before = dataDirOf(facts, placesWritten(view, service));
    const hasWorked =
      spared.includes(`services.${name}`) ||
      tasksOfService(view, service.id).some((task) => isReady(task, service));
    if (!hasWorked) return [];
    if (before === null) return coveredData(change, service);
    const harm = { code: 'CLUSTER_DATA_HIDDEN', path: `services.${name}` } as const;
    const spec = next.get(name);
    if (spec === undefined) {
      const stays =
        !options.removeOrphans || name in project.services || disabledServices.includes(name);
      if (stays || before.mount !== null) return [];
      const message = `the database ${name} is removed, and no other service gets its data in ${before.text}`;
      return [{ ...harm, message, hint: 'to find that data: flotilla volume kept', isAllowed: true }];
    }
    const imageCommand =
      spec.image === service.spec.image ? facts.imageCommand : imageCommands?.[images?.[name]?.id ?? ''];
    const places = placesWrittenInFile(view, project, name);
    const after = dataDirOf({ ...facts, spec, imageCommand }, places);
    if (after === null || after.text === before.text) return [];
    if (spec.image === service.spec.image && keepsAnonymousFiles(change, service)) return [];
    if (before.mount !== null && after.mount !== null && before.mount !== after.mount) return [];
    const message = `moving the database ${name} to ${after.text} hides the data in ${before.text}`;
    const keepsVolume = places.some((one) => one.source === before.mount);
    if (!isRollbackOf(harm.path))
      return [{ ...harm, message, ...wayOn(service, keepsVolume && spec.image === service.spec.image) }];
    const hint =
      restores === undefined
        ? 'to go back anyway, deploy the former code'
        : `to go back anyway, without that data: flotilla compose -p ${project.name} rollback ${restores}`;
    return [{ ...harm, message, hint, spare: (one) => withPresentService(view, one, service) }];
  });
}

/** Whether a server has its files in the anonymous volume of its image, and its next container would get them. */
export function keepsAnonymousFiles(change: ComparedChange, service: ServiceObject): boolean {
  const { view, deployment, next } = change;
  const { project, options } = deployment;
  const [facts, spec] = [factsOf(view, service), next.get(service.name)];
  if (spec === undefined || options.renewAnonVolumes) return false;
  const before = dataDirOf(facts, placesWritten(view, service));
  const filled = filledTargets(change, service);
  const places = placesWrittenInFile(view, project, service.name).filter(
    (one) => !filled.includes(one.target),
  );
  const after = dataDirOf({ ...facts, spec }, places);
  const isInMemory = [service.spec, spec].some((one) => hasDataOnTmpfs({ ...facts, spec: one }));
  return before?.mount === null && before.text === after?.text && !isInMemory;
}

/** Returns the hint for a moved database. The move is allowed unless the same volume and image suggest a mistake. */
function wayOn(
  { projectName, name }: ServiceObject,
  expectsData: boolean,
): Pick<Harm, 'hint' | 'isAllowed'> {
  if (!expectsData)
    return { hint: 'to use that data, deploy the former mounts and variables', isAllowed: true };
  return {
    hint:
      'keep its present mounts and variables. ' +
      'To move it anyway, deploy while it is scaled to 0, and then scale it to 1: ' +
      `flotilla app scale -p ${projectName} ${name}=0`,
  };
}

/** Finds a server's data directory. null: it is no server with lasting data, or its image doesn't declare one. */
export function dataDirOf(facts: ServiceFacts, places: readonly WrittenPlace[]): DataDir | null {
  const database = databaseOf(facts);
  const declared = facts.imageCommand?.volumes
    ?.map(cleanPath)
    .findLast((one) => isDataDir(database, one));
  if (database?.isServer !== true || database.isCache === true || declared === undefined) return null;
  const dir = cleanPath(facts.spec.environment?.[database.dirVariable?.name ?? ''] ?? declared);
  const [nearest] = [...places, { source: null, target: declared }]
    .filter((one) => isWithin(one.target, dir))
    .sort((a, b) => b.target.length - a.target.length);
  if (nearest === undefined) return null;
  const { source, target } = nearest;
  const text =
    source === null
      ? `an anonymous volume at ${dir}`
      : placeText({ source: source + dir.slice(target.length) });
  return { mount: source, text };
}
