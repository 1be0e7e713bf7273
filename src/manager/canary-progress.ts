import type { ServiceObject } from '../model/objects.ts';
import type { ProgressEvent } from '../model/progress.ts';
import type { StoreEvent } from '../model/transaction.ts';

const lines = {
  testing: { status: 'working', text: 'Testing' },
  passed: { status: 'done', text: 'Passed' },
  skipped: { status: 'warning', text: 'Skipped' },
  rejected: { status: 'error', text: 'Rejected' },
} as const;

/** The line of a service's canary, if the event has changed it. */
export function canaryProgress(
  event: StoreEvent,
  { projectName, name, update }: ServiceObject,
): ProgressEvent[] {
  const before =
    event.kind === 'put' && event.previous?.kind === 'service' ? event.previous.update : null;
  if (event.kind === 'remove' || update?.canary === undefined) return [];
  const { state, reason } = update.canary;
  const id = `Canary ${projectName}-${name}`;
  if (before?.revision !== update.revision || before.canary?.state !== state)
    return [{ kind: 'progress', id, ...lines[state], details: reason }];
  // Its container has failed in another way.
  const isCutShort = state === 'testing' && before.state === 'updating' && update.state !== 'updating';
  return isCutShort ? [{ kind: 'progress', id, status: 'error', text: 'Error' }] : [];
}
