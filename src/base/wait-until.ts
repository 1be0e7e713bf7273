import type { Clock } from './clock.ts';

/** Resolves once `isDone` holds, which is checked now and at each event of `subscribe`, or after `msMax`. */
export async function waitUntil(
  isDone: () => boolean,
  subscribe: (listener: () => void) => () => void,
  { clock, msMax }: { readonly clock: Clock; readonly msMax: number },
): Promise<void> {
  if (isDone()) return;
  await new Promise<void>((resolve) => {
    const finish = (): void => {
      unsubscribe();
      cancel();
      resolve();
    };
    const unsubscribe = subscribe(() => isDone() && finish());
    const cancel = clock.after(msMax, finish, true);
  });
}

/** Waits for `work`, but no longer than `msMax`. */
export async function waitAtMost(clock: Clock, msMax: number, work: Promise<unknown>): Promise<void> {
  const late = Promise.withResolvers<void>();
  const cancel = clock.after(msMax, late.resolve, true);
  await Promise.race([work, late.promise]).finally(cancel);
}
