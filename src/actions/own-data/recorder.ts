import { hasOwnData } from '../../cluster/decide/locations/own-data.ts';
import { allOf, get, type View } from '../../cluster/state/view.ts';
import type { Controller } from '../../manager/runner.ts';
import type { ManagerContext } from '../context.ts';
import { syncSavedData } from './find.ts';

const restMs = 3_600_000;

/**
 * Records the files that nodes have saved when a container was removed without a deployment, as after its node was
 * down. `flotilla status` then says that the application runs without them.
 */
export function savedDataRecorder(context: ManagerContext): Controller {
  return {
    name: 'saved data',
    concerns: ({ events }) =>
      events.some(({ object }) => object.kind === 'task' && object.desired === 'removed'),
    // A deployment records its own files at once, and so comes first.
    due: (view) => [{ key: 'record', basis: leavingKeepers(view).join(), delayMs: 5_000 }],
    run: () => syncSavedData(context).then(() => restMs),
  };
}

/** The IDs of the tasks whose files are about to be saved. */
function leavingKeepers(view: View): string[] {
  return allOf(view, 'task').flatMap(({ id, desired, serviceId }) => {
    const service = desired === 'removed' ? get(view, 'service', serviceId) : undefined;
    return service !== undefined && hasOwnData(view, service) ? id : [];
  });
}
