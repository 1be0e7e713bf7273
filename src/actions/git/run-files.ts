import type { RegistryLogin } from '../../api/image-transfers.ts';
import type { GitRun } from '../../model/git.ts';
import type { Context, ManagerParts } from '../context.ts';
import { fetchCommit } from './fetch-commit.ts';
import type { KeptCheckout, Places } from './kept-checkout.ts';
import type { RunLog } from './run-log.ts';
import { awaitSender, receiveUpload } from './uploads/receive-upload.ts';
import { senderKey, type Senders } from './uploads/senders.ts';
import type { RunInputs } from '../../model/run-inputs.ts';

/** What a run knows once its files are in place. */
export type RunFiles = {
  readonly commit: string;
  /** Whether the next run can start from these files. */
  readonly isReusable: boolean;
  /** From a repository: what the record of the run lacks, and the key of the server. */
  readonly fetched?: Partial<GitRun>;
  readonly knownHosts?: string;
  /** From an upload. */
  readonly sizeBytes?: number;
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
  const { upload, commit = '', subject } = places.run;
  if (upload === undefined) return fromRepository(parts, getting);
  const waiting = { clock: parts.clock, signal };
  const sender = await awaitSender(
    () => parts.senders.get(senderKey(places.project, upload.id)),
    waiting,
  );
  const { logins, inputs } = sender.request;
  log.addLogins(logins);
  await checkout.take();
  const sizeBytes = await receiveUpload(sender, places, waiting);
  await sender.storeSettings();
  if (upload.of !== 'directory')
    log.add(
      `Commit ${commit.slice(0, 12)}${upload.of === 'changes' ? ', with uncommitted changes' : ''}: ${subject}`,
    );
  return { commit, isReusable: true, sizeBytes, logins, inputs };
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
  return { commit, isReusable: ref === undefined && !hasSubmodules, fetched, knownHosts };
}
