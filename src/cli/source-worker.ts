// The process that the daemon starts to deploy the text of compose files, or a commit:
// actions/projects/source-process.ts.
import { inspect } from 'node:util';
import { createClient } from '../api/client.ts';
import type { JobEvent } from '../api/job-events.ts';
import { AppError, isAppError, messageOf } from '../base/app-error.ts';
import { socketPathOf } from '../base/daemon-dirs.ts';
import { performJob } from '../deploy/perform-job.ts';
import type { JobAccess, JobOrder, JobReport, SourceJob } from '../model/source-jobs.ts';
import { enterJail, jailSocket } from '../os/isolation/jail.ts';
import { dieWithParent } from '../os/isolation/parent-death.ts';
import { serveParent } from '../os/node-child.ts';
import { httpTransport } from '../wire/http-client.ts';
import { loginsOf } from './registry-logins.ts';
import { asUser } from './remote/as-user.ts';

const stop = new AbortController();

const send: (report: JobReport<JobEvent<SourceJob>>) => void = serveParent('source', (message) => {
  // NOTE: the daemon is part of this program.
  const order = message as JobOrder;
  if (order.kind === 'start') return void run(order.job, order.daemonPid).catch(reportFailure);
  stop.abort();
  send({ kind: 'stopping' });
});

process.on('uncaughtException', reportFailure);

async function run(job: SourceJob & JobAccess, daemonPid: number): Promise<void> {
  const { jail, env } = job;
  if (jail !== undefined) enterJail(jail);
  dieWithParent(daemonPid);
  const socketPath = jail === undefined ? socketPathOf(env) : jailSocket;
  const client = createClient(asUser(httpTransport({ socketPath }), env, () => undefined));
  const logins = jail === undefined ? loginsOf(env) : async () => [];
  for await (const event of performJob(job, { client, logins, signal: stop.signal }))
    send({ kind: 'event', event });
  send({ kind: 'done' });
}

/** Sends the error to the daemon, which then ends this process. */
function reportFailure(error: unknown): void {
  if (isAppError(error)) return send({ kind: 'failed', error });
  process.stderr.write(`${inspect(error)}\n`);
  const message = `the process that loads compose files has failed: ${messageOf(error)}`;
  const hint = "the daemon's log has the details";
  send({ kind: 'failed', error: new AppError({ code: 'DAEMON_LOADER_FAILED', message, hint }) });
}
