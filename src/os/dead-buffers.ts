// Node.js waits until 64 MB of buffers are dead before it frees them, which is too much for a small server. These
// functions only have an effect in a process that was started with `--expose-gc`.

const everyBytes = 8 * 1024 * 1024;
let countedBytes = 0;

/** Frees the short-lived buffers that are no longer used. */
export function freeDeadBuffers(): void {
  countedBytes = 0;
  globalThis.gc?.({ type: 'minor' });
}

/** Counts the bytes that a transfer has finished with, and frees their buffers from time to time. */
export function countDeadBytes(sizeBytes: number): void {
  countedBytes += sizeBytes;
  if (countedBytes >= everyBytes) freeDeadBuffers();
}
