import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { derived } from '../base/derived.ts';
import { pathVolumesOf, volumeWithId } from '../cluster/decide/locations/path-volumes.ts';
import { type StoredClaim, storedClaims } from '../cluster/decide/locations/restoring.ts';
import { get, servicesOfProject, type View, volumesOfProject } from '../cluster/state/view.ts';
import type { DataGroup } from '../model/data/data-hold.ts';
import { type DataOperation, meetingOf, operationTexts } from '../model/data/operations.ts';
import type { Records } from './records.ts';

/** An operation with its data. `project` includes the application's volumes, except for a deployment. */
export type Claim = {
  readonly operation: DataOperation;
  readonly project?: string;
  /** The parts of one import from Docker don't hinder each other. */
  readonly importId?: string | undefined;
  readonly volumes?: readonly string[];
  readonly group?: Pick<DataGroup, 'volumeIds' | 'slots'>;
  /** Instead of data: what else it works on, such as `repository /mnt/backup`. */
  readonly subject?: string;
};

export type DataLock = Disposable & {
  /** Aborts when the operation is cancelled. The one that has cancelled it waits until the lock is released. */
  readonly cancelled: AbortSignal;
  /** Takes the operation to its next phase. Errors: as for `lockData`. */
  readonly become: (claim: Claim) => Promise<void>;
};

type Parts = { readonly records: Records; readonly clock: Clock };
type Waiting = { readonly signal?: AbortSignal; readonly onWait?: (reason: string) => void };
type Holder = {
  readonly importId: string | undefined;
  readonly operation: DataOperation;
  readonly subjects: readonly string[];
  readonly sinceMs: number;
};

/** Operations run on the leader, and end with it. Only a restore outlasts that, through its record. */
const holdersOf = derived((_records: Records) => new Map<AbortController, Holder>());

const checkMs = 50;
/** A deployment can wait for a node or for health without end, which must not prevent backups. */
const deploymentMsMax = 5 * 60_000;

/** Begins an operation on data, as model/data/operations.ts says. Errors: CLUSTER_DATA_BUSY; the signal's reason. */
export async function lockData(
  parts: Parts,
  first: Claim,
  { signal, onWait }: Waiting = {},
): Promise<DataLock> {
  const { records, clock } = parts;
  const own = new AbortController();
  const become = async (claim: Claim): Promise<void> => {
    const { operation, importId } = claim;
    for (let tries = 0; ; tries += 1) {
      const rivals = rivalsOf(parts, claim, own);
      if (rivals.length === 0) break;
      for (const { meeting, cancel, subject, reason } of rivals)
        if (meeting === 'cancels')
          cancel.abort(busy(`cancelled, because ${subject} is being ${operationTexts[operation]}`));
        else if (tries === 0) onWait?.(reason);
      await clock.sleep(checkMs, signal);
    }
    const subjects = subjectsOf(records.read(), claim);
    holdersOf(records).set(own, { operation, importId, subjects, sinceMs: clock.monotonicMs() });
  };
  await become(first);
  return { cancelled: own.signal, become, [Symbol.dispose]: () => void holdersOf(records).delete(own) };
}

/** For a change that starts containers, and takes no time. Errors: CLUSTER_DATA_BUSY. */
export function requireDeployable(parts: Parts, project: string): void {
  rivalsOf(parts, { operation: 'deployment', project });
}

/** Cancels the command that restores an application; undefined if there is no such command. */
export function restoreOf({ records }: Parts, project: string): AbortController | undefined {
  return [...holdersOf(records)].find(
    ([, { operation, subjects }]) =>
      ['download', 'restore'].includes(operation) && subjects.includes(project),
  )?.[0];
}

type Rival = {
  readonly meeting: 'waits' | 'cancels';
  readonly cancel: AbortController;
  readonly subject: string;
  readonly reason: string;
};

/** The operations that have to end before this one begins. Errors: CLUSTER_DATA_BUSY. */
export function rivalsOf(parts: Parts, claim: Claim, own?: AbortController): Rival[] {
  const { records, clock } = parts;
  const { operation } = claim;
  // Nobody waits for an operation that has lost its command, because that may wait for a lost node.
  const stored = storedRival(parts, claim);
  if (stored !== undefined) throw busy(stored.reason);
  const subjects = new Set(subjectsOf(records.read(), claim));
  return [...holdersOf(records)].flatMap(([cancel, other]) => {
    const subject = other.subjects.find((one) => subjects.has(one));
    const meeting = meetingOf(operation, other.operation);
    if (cancel === own || subject === undefined || meeting === 'runs') return [];
    if (claim.importId !== undefined && claim.importId === other.importId) return [];
    if (other.operation === 'deployment' && clock.monotonicMs() - other.sinceMs > deploymentMsMax)
      return [];
    const reason = `${subject} is being ${operationTexts[other.operation]}`;
    if (meeting === 'fails') throw busy(reason);
    return { meeting, cancel, subject, reason };
  });
}

/** What an operation that nothing can make fail, such as a standby copy, would wait for; undefined if nothing. */
export function obstacleOf(parts: Parts, claim: Claim): string | undefined {
  return (storedRival(parts, claim) ?? rivalsOf(parts, claim)[0])?.reason;
}

function storedRival(parts: Parts, claim: Claim): StoredClaim | undefined {
  // A promotion may be the only way to the data of a node that a restore waits for, so `planPromotion` decides.
  if (claim.operation === 'promotion') return undefined;
  const view = parts.records.read();
  return storedClaims(view).find((stored) => {
    const { operation, project, importId } = stored;
    // The holder of the lock stands for a restore whose command is alive.
    if (importId === undefined ? restoreOf(parts, project) : importId === claim.importId) return false;
    if (meetingOf(claim.operation, operation) === 'runs') return false;
    // A download that has lost its command never touches the volumes.
    const taken = operation === 'download' ? [project] : subjectsOf(view, stored);
    return subjectsOf(view, claim).some((one) => taken.includes(one));
  });
}

/** `shop`, `volume shop_db`, and `service shop_web` for anonymous volumes. */
function subjectsOf(
  view: View,
  { operation, project = '', volumes = [], group, subject }: Claim,
): string[] {
  if (subject !== undefined) return [subject];
  if (operation === 'deployment') return [project];
  const services = servicesOfProject(view, project);
  const ids = [
    ...(group?.volumeIds ?? []),
    ...services.flatMap(({ refs }) => Object.values(refs.volumes)),
  ];
  const owners = (group?.slots ?? []).flatMap(
    (one) => get(view, 'service', one.split('/')[0] ?? '') ?? [],
  );
  return [
    ...(project === ''
      ? []
      : [
          project,
          ...[...volumesOfProject(view, project), ...pathVolumesOf(view, project)].map(
            ({ name }) => `volume ${name}`,
          ),
        ]),
    ...[...volumes, ...ids.flatMap((id) => volumeWithId(view, id)?.name ?? [])].map(
      (name) => `volume ${name}`,
    ),
    ...[...services, ...owners].map(({ projectName, name }) => `service ${projectName}_${name}`),
  ];
}

function busy(message: string): AppError {
  const hint = "try again when that has ended; `flotilla status` shows a restore that can't end";
  return new AppError({ code: 'CLUSTER_DATA_BUSY', message, hint });
}
