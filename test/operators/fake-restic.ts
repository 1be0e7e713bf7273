import { AppError } from '../../src/base/app-error.ts';
import type { Manifest } from '../../src/model/backups/manifest.ts';
import type { Repository } from '../../src/os/programs/restic-process.ts';
import type { Snapshot } from '../../src/os/programs/restic.ts';
import { entriesAt, machineAt, setDirectory, torn } from './directories.ts';
import { entriesOfDump } from './fake-exec.ts';
import type { Entry } from './memory-files.ts';

// What the steps of backups get instead of restic: see stand-ins.ts.
export * from '../../src/os/programs/restic.ts';

/** `name`: of its directory or file. `text`: what was saved from a stream. */
export type SavedSnapshot = Snapshot & {
  readonly name: string;
  readonly text: string;
  readonly entries: readonly Entry[];
};

/** The one repository of a run. `isFailing`: uploads and downloads end with an error. */
export const repository = {
  snapshots: [] as SavedSnapshot[],
  removed: [] as SavedSnapshot[],
  /** The manifests of all backups of applications, also of removed ones. */
  manifests: [] as Manifest[],
  madeCount: 0,
  pruneCount: 0,
  checkCount: 0,
  uploadMs: 0,
  isAppendOnly: false,
  damage: null as string | null,
  isFailing: false,
};

export function emptyRepository(): void {
  Object.assign(repository, {
    snapshots: [],
    removed: [],
    manifests: [],
    madeCount: 0,
    pruneCount: 0,
    checkCount: 0,
    isAppendOnly: false,
    damage: null,
    isFailing: false,
  });
}

async function work({ cacheDir, signal }: Repository, step: string): Promise<void> {
  await machineAt(cacheDir).work(step, signal);
  if (repository.isFailing && step !== 'opens the repository')
    throw new AppError({ code: 'ENGINE_VOLUME_BACKUP', message: 'the repository keeps failing' });
}

export function openRepository(own: Repository): Promise<void> {
  return work(own, 'opens the repository');
}

export async function openForBackup(own: Repository): Promise<string> {
  await openRepository(own);
  return repositoryIdOf();
}

export async function repositoryIdOf(): Promise<string> {
  return 'repository';
}

export async function readFile(own: Repository, id: string): Promise<string> {
  await work(own, 'reads a manifest');
  return repository.snapshots.find((one) => one.id === id)?.text ?? '';
}

export async function backUp(
  own: Repository,
  source: { readonly name: string } & (
    | { readonly dir: string }
    | { readonly input: AsyncIterable<Uint8Array> }
  ),
  tags: readonly string[],
): Promise<{ readonly id: string; readonly sizeBytes: number }> {
  const { name } = source;
  let text = '';
  if ('input' in source) for await (const chunk of source.input) text += Buffer.from(chunk).toString();
  const entries =
    'dir' in source
      ? await entriesAt(`${source.dir}/${name}`)
      : name === 'dump'
        ? entriesOfDump(text)
        : [];
  if (repository.uploadMs > 0) await own.clock.sleep(repository.uploadMs, own.signal);
  await work(own, 'uploads a snapshot');
  const id = String((repository.madeCount += 1)).padStart(8, '0');
  const time = new Date(own.clock.nowMs()).toISOString();
  repository.snapshots.push({ id, time, tags, name, text, entries, sizeBytes: entries.length });
  if (name === 'manifest') repository.manifests.push(JSON.parse(text));
  await machineAt(own.cacheDir).work('has uploaded a snapshot', own.signal);
  return { id, sizeBytes: entries.length };
}

export async function forget(own: Repository, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  await work(own, 'removes snapshots');
  if (repository.isAppendOnly)
    throw new AppError({ code: 'ENGINE_VOLUME_BACKUP', message: 'Forbidden' });
  repository.removed.push(...repository.snapshots.filter(({ id }) => ids.includes(id)));
  repository.snapshots = repository.snapshots.filter(({ id }) => !ids.includes(id));
}

export async function prune(own: Repository): Promise<void> {
  await work(own, 'prunes');
  repository.pruneCount += 1;
}

export async function listSnapshots(_: Repository, tag: string): Promise<Snapshot[]> {
  return repository.snapshots.filter(({ tags }) => tags.includes(tag));
}

export async function leastSpaceFor(): Promise<number> {
  return 0;
}

export async function restoreFiles(own: Repository, id: string, dir: string): Promise<void> {
  const { name, entries = [] } = repository.snapshots.find((one) => one.id === id) ?? {};
  await setDirectory(`${dir}/${name}`, new Set([torn]));
  await work(own, 'downloads a snapshot');
  await setDirectory(`${dir}/${name}`, new Set(entries));
}

export const storedBytes = leastSpaceFor;

export async function findDamage(): Promise<string | null> {
  repository.checkCount += 1;
  return repository.damage;
}
