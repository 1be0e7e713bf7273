// The process that the daemon starts to load and deploy the text of compose files: actions/projects/sources.ts.
import { createClient } from '../api/client.ts';
import { isAppError } from '../base/app-error.ts';
import { socketPathOf } from '../base/daemon-dirs.ts';
import { deploySourceJob, type SourceJob } from '../deploy/deploy-source.ts';
import { serveParent } from '../os/node-child.ts';
import { httpTransport } from '../wire/http-client.ts';
import { asUser } from './daemon-client.ts';
import { loginsOf } from './registry-logins.ts';

// NOTE: the daemon has checked the job.
const send = serveParent((job) => void run(job as SourceJob));

async function run(job: SourceJob): Promise<void> {
  const client = createClient(
    asUser(httpTransport({ socketPath: socketPathOf(job.env) }), job.env, () => undefined),
  );
  try {
    for await (const event of deploySourceJob(job, client, loginsOf(job.env))) send(event);
    send({ isLast: true });
  } catch (error) {
    if (!isAppError(error)) throw error;
    send({ error });
  }
}
