import { AppError } from '../../base/app-error.ts';
import { startWorker, requestsTo } from '../../os/node-child.ts';
import { numberIn, recordIn, textIn, textsIn } from '../../base/record.ts';
import { failureOf } from '../image/worker-failure.ts';
import type { FileResult, FileJob } from './file-job.ts';

/** The process that handles the files of one build. */
export type FileProcess = {
  /** Processes jobs in the order of the calls. */
  readonly ask: (job: FileJob) => Promise<FileResult>;
  readonly isRunning: () => boolean;
  readonly pause: () => void;
  readonly resume: () => void;
  /** Stops it; unfinished jobs fail. */
  readonly close: () => void;
};

export function startFileProcess(): FileProcess {
  const child = startWorker('file');
  let isRunning = true;
  child.onEnd(() => (isRunning = false));
  const request = requestsTo(
    child,
    (why) =>
      new AppError({
        code: 'ENGINE_BUILD_LIMIT',
        message: `the process that copies the build's files exited unexpectedly: ${why}`,
        hint: 'the machine may be short of memory',
      }),
  );
  return {
    ask: async (job) => {
      const reply = await request({ job });
      const failure = recordIn(reply, 'failure');
      if (failure !== null) throw failureOf(failure);
      const answer = recordIn(reply, 'answer') ?? {};
      return {
        digest: textIn(answer, 'digest'),
        text: typeof answer['text'] === 'string' ? answer['text'] : null,
        paths: textsIn(answer, 'paths'),
        hasChanged: answer['hasChanged'] === true,
        isFolder: answer['isFolder'] === true,
        entries: numberIn(answer, 'entries'),
        sizeBytes: numberIn(answer, 'sizeBytes'),
      };
    },
    isRunning: () => isRunning,
    pause: child.pause,
    resume: child.resume,
    close: () => child.kill(),
  };
}
