import { AppError } from '../base/app-error.ts';
import { listOf, object, optional, parseJsonText, text } from '../base/shape.ts';
import { type Pipe, runPiped } from './program-pipe.ts';

/** `variables`: the repository, its password, and the keys of its storage. They never become arguments. */
export type Repository = {
  readonly variables: Readonly<Record<string, string>>;
  readonly cacheDir: string;
  readonly signal: AbortSignal;
};

export type Snapshot = { readonly id: string; readonly time: string; readonly tags: readonly string[] };

/** Volumes move between nodes, so their snapshots belong to none. */
const host = 'flotilla';

/** Errors of all functions: ENGINE_VOLUME_BACKUP. */
export async function openRepository(repository: Repository, isToCreate: boolean): Promise<void> {
  const open = (): Promise<string> => restic(repository, ['cat', 'config', '--no-lock']);
  // NOTE: `init` refuses a repository that exists, for example with another password.
  await (isToCreate ? open().catch(() => restic(repository, ['init'])) : open());
}

/** `source`: an entry of a directory, or a stream that becomes a file with this name. Returns the snapshot's ID. */
export async function backUp(
  repository: Repository,
  source: { readonly name: string } & ({ readonly dir: string } | Pick<Pipe, 'input'>),
  tags: readonly string[],
): Promise<string> {
  const argv = ['backup', '--json', '--quiet', `--host=${host}`, `--tag=${tags.join(',')}`];
  const printed =
    'dir' in source
      ? await restic(repository, [...argv, source.name], { cwd: source.dir })
      : await restic(repository, [...argv, '--stdin', `--stdin-filename=${source.name}`], source);
  const id = /"snapshot_id":"(\w+)"/.exec(printed)?.[1];
  if (id === undefined) throw failure(repository, 'restic has made no snapshot');
  return id.slice(0, 8);
}

/** Of the snapshots that have all these tags, removes all but the last ones, and the data that only they needed. */
export async function forgetOld(
  repository: Repository,
  tags: readonly string[],
  keep: number,
): Promise<void> {
  // Only removes the locks of processes that have ended, such as a backup whose node lost power.
  await restic(repository, ['unlock', '--quiet']);
  const chosen = [`--host=${host}`, `--tag=${tags.join(',')}`, '--group-by=host', `--keep-last=${keep}`];
  await restic(repository, ['forget', '--quiet', '--prune', ...chosen]);
}

const snapshotsShape = listOf(object({ id: text, time: text, tags: optional(listOf(text)) }));

/** Those with a tag, oldest first. */
export async function listSnapshots(repository: Repository, tag: string): Promise<Snapshot[]> {
  const printed = await restic(repository, ['snapshots', '--json', '--no-lock', `--tag=${tag}`]);
  const parsed = parseJsonText(snapshotsShape, printed, 'snapshots');
  if (parsed.kind !== 'parsed') throw failure(repository, "restic's list of snapshots can't be read");
  return parsed.value
    .map(({ id, time, tags = [] }) => ({ id, time, tags }))
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}

export async function restoreFiles(repository: Repository, id: string, dir: string): Promise<void> {
  // Since restic 0.15.
  const sparse = (await restic(repository, ['restore', '--help'])).includes('--sparse')
    ? ['--sparse']
    : [];
  await restic(repository, ['restore', '--quiet', '--verify', ...sparse, `--target=${dir}`, id]);
}

export async function readFileOf(
  repository: Repository,
  { id, name }: { readonly id: string; readonly name: string },
  write: Pipe['write'],
): Promise<void> {
  await restic(repository, ['dump', '--quiet', id, `/${name}`], { write });
}

async function restic(
  repository: Repository,
  argv: readonly string[],
  { input = [], write, cwd = '/' }: Partial<Pipe> & { readonly cwd?: string } = {},
): Promise<string> {
  const { variables, cacheDir, signal } = repository;
  const chunks: Uint8Array[] = [];
  const { code, stderr } = await runPiped(['restic', ...argv], {
    input,
    write: write ?? ((chunk) => void chunks.push(chunk)),
    environment: { ...variables, HOME: '/root', RESTIC_CACHE_DIR: cacheDir },
    cwd,
    signal,
    // It then removes its lock.
    stopSignal: 'SIGINT',
  });
  if (code !== 0)
    throw failure(repository, `restic ${argv[0] ?? ''}: ${stderr.split('\n').slice(-4).join(' ')}`);
  return Buffer.concat(chunks).toString('utf8');
}

function failure({ variables }: Repository, text: string): AppError {
  const inUrl = /:\/\/[^/:@]*:([^/]+)@/.exec(variables['RESTIC_REPOSITORY'] ?? '')?.[1] ?? '';
  const secrets = Object.entries(variables).filter(([name]) =>
    /PASSWORD|SECRET|KEY|TOKEN|SAS/.test(name),
  );
  const message = [inUrl, ...secrets.map(([, value]) => value)]
    .filter((one) => one !== '')
    .reduce((rest, one) => rest.replaceAll(one, '***'), text);
  return new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message,
    hint: /Is there a repository|does not exist/.test(text)
      ? 'a path is one on the node with the volume; `volume backup --init` creates a repository'
      : undefined,
  });
}
