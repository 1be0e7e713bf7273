// The process that reads and copies the files of a build, one job at a time, so that the daemon is neither
// blocked nor fills its memory.
import { loadLibc } from '../../os/libc.ts';
import { serveParent } from '../../os/node-child.ts';
import { workerFailure } from '../image/worker-failure.ts';
import { answerJob } from './file-work.ts';
import type { FileJob } from './file-job.ts';

let queue: Promise<void> = Promise.resolve();

const report = serveParent('file', (message) => {
  queue = queue.then(() => work(message));
});

// While it waits for the first job.
setImmediate(loadLibc);

async function work(message: unknown): Promise<void> {
  if (!isJob(message)) return;
  try {
    report({ id: message.id, answer: await answerJob(message.job) });
  } catch (error) {
    report({ id: message.id, failure: workerFailure(error) });
  }
}

/** NOTE: the parent process is the same program in the same version, so messages match their types. */
function isJob(message: unknown): message is { readonly id: number; readonly job: FileJob } {
  return typeof message === 'object' && message !== null && 'id' in message && 'job' in message;
}
