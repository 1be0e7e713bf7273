import { libcFunction } from './libc.ts';

const trim = libcFunction('int malloc_trim(size_t pad)');
/** One call takes about 2 ms. */
const everyMs = 30_000;

/**
 * Gives freed memory back to the kernel, now and at intervals. By itself, glibc only does that at the end of its heap,
 * so a process that runs for months would keep the memory of its busiest moment. Source: malloc_trim(3).
 */
export function keepReturningMemory(): void {
  trim(0);
  setInterval(() => trim(0), everyMs).unref();
}
