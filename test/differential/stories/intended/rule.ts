import type { Difference } from '../differences.ts';
import type { Outcome } from '../reference.ts';
import type { Scene } from '../scene.ts';
import { containersOf, type Turn } from '../turn.ts';

export type Intended = {
  /** Words of the manual that state the difference. A unit test looks for them. */
  readonly quote: string;
  readonly explains: (one: Difference, turn: Turn, former: readonly Turn[]) => boolean;
};

export const hasEdited = ({ earlier }: Turn, pattern: RegExp): boolean =>
  earlier
    .slice(earlier.findIndex((one) => /^(?:compose|stack) /.test(one)))
    .some((one) => pattern.test(one));

/** Whether the step has left the containers of this service as they were. Without a service: the volumes. */
export function isUntouched({ before, after }: Outcome, service: string): boolean {
  const of = (scene: Scene): string =>
    service === ''
      ? scene.volumes.join()
      : containersOf(scene, service)
          .map((one) => [one.id, one.startedAt, one.state])
          .join();
  return of(before) === of(after);
}
