// The process that the daemon starts to deploy the text of compose files, or a commit:
// actions/projects/source-process.ts.
import { type Client, createClient } from '../api/client.ts';
import { isAppError } from '../base/app-error.ts';
import { socketPathOf } from '../base/daemon-dirs.ts';
import { deploySourceJob, type SourceJob } from '../deploy/deploy-source.ts';
import { serveParent } from '../os/node-child.ts';
import { httpTransport } from '../wire/http-client.ts';
import { asUser } from './remote/as-user.ts';
import { loginsOf } from './registry-logins.ts';
import type { RegistryLogin } from '../api/image-transfers.ts';
import type { Logins } from '../deploy/access.ts';
import { commitEvents } from '../deploy/commit/commit-events.ts';
import type { CommitJob } from '../model/git.ts';
import { enterJail, jailSocket } from '../os/isolation/jail.ts';

type Commit = CommitJob & {
  readonly jail: string;
  readonly token: string;
  readonly logins: readonly RegistryLogin[];
};

const stop = new AbortController();

// NOTE: the daemon has checked the job.
const send = serveParent((message) => {
  if ('isToStop' in Object(message)) stop.abort();
  else void run(message as SourceJob | Commit);
});

async function run(job: SourceJob | Commit): Promise<void> {
  if (job.jail !== undefined) enterJail(job.jail);
  try {
    if ('commit' in job) {
      const client = clientOf(jailSocket, { FLOTILLA_ACCESS_TOKEN: job.token });
      for await (const event of commitEvents(job, { client, signal: stop.signal })) send(event);
    } else {
      const logins: Logins = job.jail === undefined ? loginsOf(job.env) : async () => [];
      const client = clientOf(job.jail === undefined ? socketPathOf(job.env) : jailSocket, job.env);
      for await (const event of deploySourceJob(job, client, logins)) send(event);
    }
    send({ isLast: true });
  } catch (error) {
    if (!isAppError(error)) throw error;
    send({ error });
  }
}

function clientOf(socketPath: string, env: SourceJob['env']): Client<unknown> {
  return createClient(asUser(httpTransport({ socketPath }), env, () => undefined));
}
