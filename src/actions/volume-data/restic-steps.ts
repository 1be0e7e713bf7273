import { basename, dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import { AppError } from '../../base/app-error.ts';
import type { ExecSession } from '../../engine/engine.ts';
import { writeChunk } from '../../os/backpressure.ts';
import { requireProgram } from '../../os/program-pipe.ts';
import {
  backUp,
  forgetOld,
  listSnapshots,
  openRepository,
  readFileOf,
  type Repository,
  restoreFiles,
  type Snapshot,
} from '../../os/restic.ts';
import type { Context } from '../context.ts';
import { runningUsers, whileStopped } from './volume-users.ts';

type Step<Kind> = Extract<VolumeStep, { readonly kind: Kind }>;

/** The tag of a snapshot with a command's output, and the name of its file; other snapshots have the tag `files`. */
const dump = 'dump';
const tagOf = (name: string): string => `volume=${name}`;

function tagsOf({ name, series }: Step<'backup' | 'forget'>): string[] {
  return [tagOf(name), ...(series === undefined ? [] : [`schedule=${series.name}`])];
}

/** Errors: ENGINE_PROGRAM_MISSING, ENGINE_VOLUME_BACKUP. */
export async function takeResticStep(
  context: Context,
  step: Step<'open' | 'backup' | 'restore' | 'forget'>,
  signal: AbortSignal,
): Promise<VolumeStepResult> {
  requireProgram('restic', context.facts.hostname);
  const repository = {
    variables: step.repository,
    cacheDir: join(context.daemon.rootDir, 'restic-cache'),
    signal,
  };
  if (step.kind === 'restore') return { snapshot: await restore(context, step, repository) };
  if (step.kind === 'backup')
    return {
      snapshot: await (step.command === undefined ? backUpFiles : backUpDump)(context, step, repository),
    };
  if (step.kind === 'forget') await forgetOld(repository, tagsOf(step), step.series.keep);
  else await openRepository(repository, step.isToCreate);
  return {};
}

async function backUpFiles(
  { engine, facts }: Context,
  step: Step<'backup'>,
  repository: Repository,
): Promise<string> {
  const { name } = step;
  const volume = await engine.volumes.get(name);
  if (volume === null)
    throw failure(`${facts.hostname} has no files of volume ${name}`, 'its service has not started yet');
  // NOTE: as an entry of its parent, the directory keeps its own owner and mode.
  const source = { dir: dirname(volume.mountpoint), name: basename(volume.mountpoint) };
  return whileStopped(engine, { name, signal: repository.signal }, (signal) =>
    backUp({ ...repository, signal }, source, [...tagsOf(step), 'files']),
  );
}

function backUpDump(context: Context, step: Step<'backup'>, repository: Repository): Promise<string> {
  return inContainer(context, { ...step, hasInput: false }, ({ session, output, succeeded }) => {
    // The end of the input makes the snapshot.
    async function* input(): AsyncGenerator<Uint8Array, void, undefined> {
      let isEmpty = true;
      for await (const chunk of output) {
        isEmpty = false;
        yield chunk;
      }
      await succeeded();
      if (isEmpty)
        throw failure('the dump command has printed nothing', 'its standard output is what is saved');
    }
    session.endInput();
    return backUp(repository, { name: dump, input: input() }, [...tagsOf(step), dump]);
  });
}

async function restore(
  context: Context,
  step: Step<'restore'>,
  repository: Repository,
): Promise<string> {
  const { id, time } = chosen(await listSnapshots(repository, tagOf(step.from)), step);
  if (step.command === undefined) {
    const transfers = await context.engine.volumes.transfers();
    await transfers
      .receiveBy(step, (dir) => restoreFiles(repository, id, dir), repository.signal)
      .catch(async (error: unknown) => {
        await transfers.discard(step);
        throw error;
      });
  } else
    await inContainer(context, { ...step, hasInput: true }, async ({ session, output, succeeded }) => {
      output.resume();
      const exited = session.exitCode.then(() => undefined);
      await readFileOf(repository, { id, name: dump }, (chunk) => {
        const drained = session.write(chunk);
        return drained && Promise.race([drained, exited]);
      });
      session.endInput();
      await succeeded();
    });
  return `${id.slice(0, 8)} of ${new Date(time).toISOString().slice(0, 19)}Z`;
}

/** The last snapshot, unless the user names one. An older one of the other kind must not take its place unnoticed. */
function chosen(snapshots: readonly Snapshot[], { from, snapshot, command }: Step<'restore'>): Snapshot {
  const found = snapshots.findLast(({ id }) => id.startsWith(snapshot ?? ''));
  const list = `restic snapshots --tag ${tagOf(from)}`;
  if (found === undefined)
    throw failure(
      `the repository has no snapshot ${snapshot === undefined ? '' : `${snapshot} `}of volume ${from}`,
      list,
    );
  if (found.tags.includes(dump) === (command !== undefined)) return found;
  const content =
    command === undefined ? 'a dump, which needs --load' : 'files, which --load is not for';
  throw failure(
    `snapshot ${found.id.slice(0, 8)} has ${content}`,
    `to choose another one with --snapshot: ${list}`,
  );
}

type Running = {
  readonly session: ExecSession;
  readonly output: PassThrough;
  /** Errors: if the command fails. */
  readonly succeeded: () => Promise<void>;
};

/** Runs a shell command in the container with a volume. It is killed if `use` fails. */
async function inContainer<T>(
  { engine }: Context,
  {
    name,
    command = '',
    container,
    hasInput,
  }: Step<'backup' | 'restore'> & { readonly hasInput: boolean },
  use: (running: Running) => Promise<T>,
): Promise<T> {
  const running = runningUsers(engine, name);
  const [user, ...others] = running.filter((one) => one.name === (container ?? one.name));
  if (user === undefined || others.length > 0)
    throw failure(
      `the command needs one running container with volume ${name}; there are: ` +
        (running.map((one) => one.name).join(', ') || 'none'),
      running.length === 0 ? 'start its service first' : 'choose one with --container',
    );
  const argv = ['sh', '-c', command];
  const options = { environment: {}, user: null, workingDir: null, tty: false, privileged: false };
  const session = await engine.containers.exec(user.id, { ...options, argv, stdin: hasInput });
  const output = new PassThrough();
  let messages = '';
  session.onOutput((stream, chunk) => {
    if (stream === 'stdout') return writeChunk(output, Buffer.from(chunk));
    messages = (messages + Buffer.from(chunk).toString('utf8')).slice(-500);
    return undefined;
  });
  const exitCode = session.exitCode.finally(() => output.end());
  exitCode.catch(() => undefined);
  const succeeded = async (): Promise<void> => {
    const code = await exitCode;
    const reason = session.failure()?.message ?? messages.trim();
    if (code !== 0) throw failure(`the command in ${user.name} has ended with ${code}: ${reason}`);
  };
  try {
    return await use({ session, output, succeeded });
  } catch (error) {
    session.kill('SIGKILL');
    output.destroy();
    throw error;
  }
}

function failure(message: string, hint?: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_BACKUP', message, hint });
}
