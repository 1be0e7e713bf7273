import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import {
  databaseOf,
  hasDataOnTmpfs,
  type ImageCommand,
  type ServiceFacts,
} from '../../../model/data/database-server.ts';
import { isDataDir } from '../../../model/data/databases.ts';
import { tasksOfService } from '../../state/view.ts';
import { factsOf, nextCommandOf } from '../locations/service-facts.ts';
import {
  placesWritten,
  placesWrittenInFile,
  placeText,
  type WrittenPlace,
} from '../locations/written-places.ts';
import { isReady } from '../updates/readiness.ts';
import { coveredData, filledTargets } from './covered-data.ts';
import type { ComparedChange, Harm } from './change.ts';
import { isPreparedByStep } from './own-steps.ts';
import { sparingService } from './sparing.ts';
import type { ServiceObject } from '../../../model/objects.ts';

/** Where a server keeps its files. */
type DataDir = {
  /** null for the anonymous volume of its image. */
  readonly mount: string | null;
  readonly text: string;
  /** A variable of its image may name another directory. */
  readonly isGuess: boolean;
};

/**
 * Finds the running databases that would get other files without a switch between two volumes: by another directory in
 * their volume, or to or from an anonymous volume. A rollback spares them. Other services only get a warning.
 */
export function movedDirectories(change: ComparedChange): Harm[] {
  const { view, deployment, present, next, isRollbackOf, spared } = change;
  const { project, options, disabledServices = [], restores } = deployment;
  return present.flatMap((service): Harm[] => {
    const { name } = service;
    const [facts, nextCommand] = comparableFacts(change, service);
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
    const places = placesWrittenInFile(view, project, name);
    const after = dataDirOf({ ...facts, spec, imageCommand: nextCommand }, places);
    if (after === null || after.text === before.text) return [];
    if (spec.image === service.spec.image && keepsAnonymousFiles(change, service)) return [];
    if (before.mount !== null && after.mount !== null && before.mount !== after.mount) return [];
    const message = `moving the database ${name} to ${after.text} hides the data in ${before.text}`;
    const volume = places.find((one) => one.source === before.mount);
    const isMistake =
      volume !== undefined &&
      spec.image === service.spec.image &&
      !before.isGuess &&
      !after.isGuess &&
      !isPreparedByStep(view, deployment, { name, places: [volume] });
    if (!isRollbackOf(harm.path)) return [{ ...harm, message, ...wayOn(service, isMistake) }];
    const hint =
      restores === undefined
        ? 'to go back anyway, deploy the former code'
        : `to go back anyway, without that data: flotilla compose -p ${project.name} rollback ${restores}`;
    return [{ ...harm, message, hint, spare: sparingService(view, service) }];
  });
}

/** Returns the facts of a service, and the command of its next image. Both have their image's `dataDir`, or neither. */
function comparableFacts(
  { view, deployment, next }: ComparedChange,
  service: ServiceObject,
): [ServiceFacts, ImageCommand | undefined] {
  const facts = factsOf(view, service);
  // The containers of version 0.7.0 don't report that directory.
  const present = deployment.imageCommands?.[service.image?.id ?? ''] ?? facts.imageCommand;
  const isSameName = next.get(service.name)?.image === service.spec.image;
  const following = nextCommandOf(deployment, service.name) ?? (isSameName ? present : undefined);
  const isKnown = present?.dataDir !== undefined && following?.dataDir !== undefined;
  const comparable = (one?: ImageCommand): ImageCommand | undefined =>
    isKnown ? one : one && { ...one, dataDir: undefined };
  return [{ ...facts, imageCommand: comparable(present) }, comparable(following)];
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
  isMistake: boolean,
): Pick<Harm, 'hint' | 'isAllowed'> {
  if (!isMistake)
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
  const { dirVariable } = database;
  const named =
    dirVariable && (facts.spec.environment?.[dirVariable.name] ?? facts.imageCommand?.dataDir);
  const dir = cleanPath(named ?? declared);
  const [nearest] = [...places, { source: null, target: declared }]
    .filter((one) => isWithin(one.target, dir))
    .sort((a, b) => b.target.length - a.target.length);
  if (nearest === undefined) return null;
  const { source, target } = nearest;
  const text =
    source === null
      ? `an anonymous volume at ${dir}`
      : placeText({ source: source + dir.slice(target.length) });
  return {
    mount: source,
    text,
    isGuess: database.isGuess || (dirVariable !== undefined && named === undefined),
  };
}
