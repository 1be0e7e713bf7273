// The process that unpacks, packs and compresses layers, one job at a time, so that the daemon's event loop
// is not blocked.
import { assert } from '../../base/assert.ts';
import { freeDeadBuffers } from '../../os/dead-buffers.ts';
import { serveParent } from '../../os/node-child.ts';
import { compressLayer } from './compress-layer.ts';
import { isRecord, numberIn, recordIn, textIn, textOrNull } from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';
import type { LayerFacts, UnpackJob } from './layer-job.ts';
import { packLayer } from './pack-layer.ts';
import { Signal } from './signal.ts';
import { workerFailure } from './worker-failure.ts';
import { unpackLayer } from './unpack-layer.ts';

let grown = new Signal();
let progress = { availableBytes: 0, isWhole: false, isCancelled: false };

const report = serveParent('layer', (message) => {
  if (!isRecord(message)) return;
  const job = recordIn(message, 'job');
  if (job !== null) {
    grown = new Signal();
    progress = { availableBytes: 0, isWhole: false, isCancelled: false };
    void work(job);
    return;
  }
  progress =
    message['kind'] === 'cancel'
      ? { ...progress, isCancelled: true }
      : {
          ...progress,
          availableBytes: numberIn(message, 'availableBytes'),
          isWhole: message['isWhole'] === true,
        };
  grown.notify();
});

async function work(job: JsonRecord): Promise<void> {
  try {
    report({ kind: 'done', ...(await factsOf(job)) });
  } catch (error) {
    report({ kind: 'failed', ...workerFailure(error) });
  }
}

async function factsOf(job: JsonRecord): Promise<LayerFacts> {
  const kind = textIn(job, 'kind');
  if (kind === 'unpack')
    return await unpackLayer(unpackJob(job), {
      available: () => progress,
      wait: () => grown.wait(),
      onProgress,
    });
  if (kind === 'pack') {
    const modifiedMaxSeconds =
      typeof job['modifiedMaxSeconds'] === 'number' ? job['modifiedMaxSeconds'] : null;
    return packLayer({
      dir: textIn(job, 'dir'),
      skeletonPath: textIn(job, 'skeletonPath'),
      modifiedMaxSeconds,
    });
  }
  assert(kind === 'compress', `a layer's job is to unpack, pack or compress, not '${kind}'`);
  return await compressLayer(
    {
      skeletonPath: textIn(job, 'skeletonPath'),
      filesDir: textIn(job, 'filesDir'),
      diffId: textIn(job, 'diffId'),
      targetPath: textIn(job, 'targetPath'),
    },
    onProgress,
  );
}

/** Reports the progress, and frees the buffers that have been written. */
function onProgress(readBytes: number): void {
  report({ kind: 'progress', readBytes });
  freeDeadBuffers();
}

function unpackJob(job: JsonRecord): UnpackJob {
  return {
    blobPath: textIn(job, 'blobPath'),
    blobOffset: numberIn(job, 'blobOffset'),
    digest: textOrNull(job, 'digest'),
    sizeBytes: numberIn(job, 'sizeBytes'),
    diffId: textOrNull(job, 'diffId'),
    targetDir: textIn(job, 'targetDir'),
    isRoot: job['isRoot'] === true,
    skeletonPath: textOrNull(job, 'skeletonPath'),
  };
}
