import { join } from 'node:path';
import type { RegistryLogin } from '../../api/image-transfers.ts';
import { isWithin, relativePath } from '../../base/absolute-path.ts';
import { badRequest } from '../../base/bad-request.ts';
import { limits } from '../../base/limits.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';
import { gitEnvironment } from '../../engine/build/fetch-git.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';
import { filesInCopy } from '../../model/revisions/copied-files.ts';
import { joinParts, openArchive } from '../../os/packed-files.ts';
import { ignoresAny } from '../../os/paths/checkout-files.ts';
import { FilledPath } from '../../os/paths/filled-path.ts';
import { includedRecords } from './records.ts';
import type { GitRun } from '../../model/git.ts';
import type { Context, ManagerParts } from '../context.ts';
import { fetchCommit } from './fetch-commit.ts';
import type { KeptCheckout, Places } from './kept-checkout.ts';
import type { RunLog } from './run-log.ts';
import { awaitSender, receiveUpload } from './uploads/receive-upload.ts';
import { senderKey, type Senders, type UndoSettings } from './uploads/senders.ts';
import type { RunInputs } from '../../model/run-inputs.ts';

/** What a run knows once its files are in place. */
export type RunFiles = {
  readonly commit: string;
  /** Whether the next run can start from these files. */
  readonly isReusable: boolean;
  /** The mounted paths whose files have not come along, because Git ignores them. */
  readonly ignoredMounts: readonly string[] | undefined;
  /** From a repository: what the record of the run lacks, and the key of the server. */
  readonly fetched?: Partial<GitRun>;
  readonly knownHosts?: string;
  /** From an upload. */
  readonly sizeBytes?: number;
  readonly undoSettings?: UndoSettings | undefined;
  readonly inputs?: RunInputs | undefined;
  readonly logins?: readonly RegistryLogin[] | undefined;
};

type Getting = {
  readonly places: Places;
  readonly checkout: KeptCheckout;
  readonly log: RunLog;
  readonly signal: AbortSignal;
};

/** Puts the files of a run in place. This is the only step in which a push and an upload differ. */
export async function getFiles(
  parts: Context & { readonly manager: ManagerParts; readonly senders: Senders },
  getting: Getting,
): Promise<RunFiles> {
  const { places, checkout, log, signal } = getting;
  const { upload, commit = '', subject, author } = places.run;
  if (upload === undefined) return fromRepository(parts, getting);
  const waiting = { clock: parts.clock, signal };
  const sender = await awaitSender(
    () => parts.senders.get(senderKey(places.project, upload.id)),
    waiting,
  );
  const { logins, inputs, ignoredMounts } = sender.request;
  log.addLogins(logins);
  await checkout.take();
  const sizeBytes = await receiveUpload(sender, places, waiting);
  const has = (path: string): boolean => new FilledPath(places.dir).entry(path) !== null;
  if (sender.request.included === undefined) requireIncluded(parts, places.project, has);
  const undoSettings = await sender.storeSettings({ hasFile: has, say: (line) => log.add(line) });
  if (upload.of !== 'directory')
    log.add(
      `Commit ${commit.slice(0, 12)}${upload.of === 'changes' ? ', with uncommitted changes' : ''}: ${subject}`,
    );
  const running = workingRevision(parts.queries.view(), places.project);
  const { author: former = author, subject: replaced } = running?.deployment ?? {};
  if (former !== author)
    log.add(`Commit ${running?.commit?.slice(0, 12)} of ${former} is replaced: ${replaced}`);
  return { commit, isReusable: true, sizeBytes, logins, inputs, ignoredMounts, undoSettings };
}

/** Refuses an upload without the paths of `--include`, as a command of 0.6.0 sends it. Errors: DAEMON_BAD_REQUEST. */
function requireIncluded({ queries }: Context, project: string, has: (path: string) => boolean): void {
  const missing = queries.record(includedRecords, project)?.value.find((one) => !has(one));
  if (missing !== undefined)
    throw badRequest(
      `${project} is deployed with --include ${missing}, but this command has not sent that path`,
      'install the present version of the command on your machine, and deploy again',
    );
}

async function fromRepository(
  parts: Context & { readonly manager: ManagerParts },
  { places, checkout, log, signal }: Getting,
): Promise<RunFiles> {
  const { ref } = places.run;
  log.add(`Fetching ${places.source.settings.url}${ref === undefined ? '' : ` at ${ref}`}`);
  // A commit by its hash may need the whole history, which a kept repository would not get.
  if (ref === undefined) await checkout.take();
  const fetching = { ...places, ref, say: (line: string) => log.add(line), signal };
  const { knownHosts, hasSubmodules, ...fetched } = await fetchCommit(parts, fetching);
  const { commit, subject, tag } = fetched;
  if (tag !== undefined) log.add(`Tag ${tag}`);
  log.add(`Commit ${commit.slice(0, 12)}: ${subject}`);
  const ignoredMounts = await ignoredMountsOf(parts, places);
  return { commit, isReusable: ref === undefined && !hasSubmodules, fetched, knownHosts, ignoredMounts };
}

/**
 * Lists the running version's mounted paths that a commit lacks by mistake: Git ignores one of their files, or only
 * `--include` has sent them.
 */
async function ignoredMountsOf({ queries }: Context, { project, dir }: Places): Promise<string[]> {
  const { source, mounted = {} } = storedRevision(queries.view(), project, null) ?? {};
  if (source == null) return [];
  const top = source.checkoutDir ?? source.workingDir;
  const included = queries.record(includedRecords, project)?.value ?? [];
  const ignores = (paths: readonly string[]): Promise<boolean> =>
    ignoresAny(dir, paths, { env: gitEnvironment, isSnapshot: true });
  const ignored: string[] = [];
  for (const [key, { parts }] of Object.entries(mounted)) {
    if (filledPathOf(key) !== null || key === top || !isWithin(top, key)) continue;
    const path = relativePath(top, key);
    if (included.some((one) => isWithin(`/${one}`, `/${path}`))) ignored.push(path);
    else if (parts.length > 0 && (await ignores([`${path}/`]))) {
      const names = filesInCopy(
        await openArchive(joinParts(parts), 2 * limits.deployedFilesUnpackedMax),
      );
      if (await ignores(names.map((name) => join(path, name)))) ignored.push(path);
    }
  }
  return ignored;
}
