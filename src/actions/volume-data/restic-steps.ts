import type { VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import {
  chooseSnapshot,
  dumpTag,
  factOf,
  manifestTag,
  snapshotText,
  tagsOf,
} from '../../model/data/snapshots.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import {
  openForBackup,
  listSnapshots,
  openRepository,
  type Snapshot,
} from '../../os/programs/restic.ts';
import { repositoryOn } from '../data-steps/repository.ts';
import { loadDump, receivePart } from '../data-steps/restore-steps.ts';
import { saveDump, saveFiles } from '../data-steps/save-steps.ts';
import type { Context } from '../context.ts';
import { backupFailure, containerFor } from '../data-steps/container-command.ts';
import { asOnePart, forgetOld } from '../data-steps/old-snapshots.ts';

type Step<Kind> = Extract<VolumeStep, { readonly kind: Kind }>;

const tagOf = (volume: string): string => tagsOf({ volume }).join();

/** Errors: ENGINE_PROGRAM_MISSING, ENGINE_VOLUME_BACKUP. */
export async function takeResticStep(
  context: Context,
  step: Step<'open' | 'backup' | 'restore' | 'forget'>,
  { signal, warn }: Pick<Repository, 'signal' | 'warn'>,
): Promise<VolumeStepResult> {
  const repository = repositoryOn(context, step.repository, { signal, warn });
  if (step.kind === 'restore') return restore(context, step, repository);
  if (step.kind === 'backup') return backUpVolume(context, step, repository);
  if (step.kind === 'forget') {
    const snapshots = await listSnapshots(repository, tagOf(step.name));
    const partsOf = asOnePart(repository, `volume ${step.name}`);
    const { losses, removalFailure } = await forgetOld(context, repository, {
      ...step,
      snapshots,
      partsOf,
    });
    return { losses, removalFailure };
  }
  await (step.isToWrite === true ? openForBackup : openRepository)(repository, step.isToCreate);
  return {};
}

/** The backup of a volume is one with a single part. */
async function backUpVolume(
  context: Context,
  { name, command, container, series, installation }: Step<'backup'>,
  repository: Repository,
): Promise<VolumeStepResult> {
  const tags = tagsOf({ schedule: series?.name, installation });
  const { saved = [] } = await (command === undefined
    ? saveFiles(context, { places: [{ kind: 'volume', name }], tags }, repository)
    : saveDump(context, { name, command, container, tags }, repository));
  return { snapshot: saved[0]?.snapshot, sizeBytes: saved[0]?.sizeBytes };
}

/** Files wait for the step `install`. A dump is loaded once it is complete and verified. */
async function restore(
  context: Context,
  step: Step<'restore'>,
  repository: Repository,
): Promise<VolumeStepResult> {
  const { command } = step;
  const snapshot = await chosen(repository, step);
  if (command !== undefined) containerFor(context.engine, step);
  const content = command === undefined ? 'dir' : 'dump';
  await receivePart(context, { incoming: step, snapshot: snapshot.id, content }, repository);
  if (command !== undefined) await loadDump(context, { ...step, command, incoming: step }, repository);
  return { snapshot: snapshotText(snapshot), tags: snapshot.tags };
}

/** An older snapshot of the other kind must not take the place of the last one unnoticed. */
async function chosen(
  repository: Repository,
  { from, snapshot: id, command, installation }: Step<'restore'>,
): Promise<Snapshot> {
  const { warn, clock } = repository;
  const all = await listSnapshots(repository, tagOf(from));
  const fits = (one: Snapshot): boolean => one.tags.includes(dumpTag) === (command !== undefined);
  const wanted = { id: id && (await partId(repository, all, id)), installation, nowMs: clock.nowMs() };
  // The application's backups may have the files, and the volume's own a dump, or the other way round.
  const usable = all.filter((one) => fits(one) || factOf(one, 'application') === undefined);
  const [last, found] = [chooseSnapshot(all, wanted), chooseSnapshot(usable, wanted)];
  const list = `restic snapshots --tag ${tagOf(from)}`;
  if (last === null)
    throw backupFailure(
      `the repository has no snapshot ${id === undefined ? '' : `${id} `}of volume ${from}`,
      list,
    );
  const { snapshot, warnings } = found ?? last;
  for (const one of warnings) warn(one);
  if (snapshot !== last.snapshot)
    warn(
      `the application's backup is newer, but has ${command === undefined ? 'a dump' : 'files'}: ` +
        `${snapshotText(last.snapshot)}`,
    );
  if (fits(snapshot)) return snapshot;
  const content =
    command === undefined ? 'a dump, which needs --load' : 'files, which --load is not for';
  const application = factOf(snapshot, 'application');
  throw backupFailure(
    `snapshot ${snapshot.id.slice(0, 8)} has ${content}`,
    application === undefined || command !== undefined
      ? `to choose another one with --snapshot: ${list}`
      : '--load would overwrite the present data. To keep a copy of it, restore the application: ' +
          `flotilla backup restore -p ${application}`,
  );
}

/** The ID of an application's backup stands for the volume's snapshot in that backup. */
async function partId(
  repository: Repository,
  ofVolume: readonly Snapshot[],
  id: string,
): Promise<string> {
  if (ofVolume.some((one) => one.id.startsWith(id))) return id;
  const backup = (await listSnapshots(repository, manifestTag)).find((one) => one.id.startsWith(id));
  if (backup === undefined) return id;
  return ofVolume.find((one) => factOf(one, 'set') === factOf(backup, 'set'))?.id ?? id;
}
