import { updateService, upProject } from '../../api/deploy.ts';
import { callLeader } from '../../api/membership.ts';
import type { Operation } from '../../api/operation.ts';
import { rollbackProject } from '../../api/projects.ts';
import { recreateService, rollbackService, scaleProject } from '../../api/services.ts';
import { isAppError } from '../../base/app-error.ts';
import { isRecord } from '../../base/record.ts';
import type { AwaitedChange, ChangeEvent } from '../../model/progress.ts';
import type { Input } from '../action.ts';
import type { Caller } from '../caller.ts';
import { asManager, type Context } from '../context.ts';
import { awaitChange, awaitRoutedPorts } from './follow-change.ts';

/** Their result is that of the change that they store. The leader's closing warnings are lost with it. */
const deployments: readonly Operation[] = [
  upProject,
  updateService,
  recreateService,
  rollbackProject,
  rollbackService,
  scaleProject,
];

/**
 * In: the leader's response to a call of this manager. If the leader is lost after it has stored a deployment, this
 * manager follows the deployment to its end. The responses of other calls stay as they are.
 */
export function outlastingLeader(
  context: Context,
  {
    operation,
    input,
    caller,
  }: { readonly operation: Operation; readonly input: Input; readonly caller: Caller },
  response: unknown,
): unknown {
  const isDryRun = isRecord(input['body']) && input['body']['dryRun'] === true;
  if (!deployments.includes(operation) || isDryRun) return response;
  // NOTE: these operations declare this response.
  return continued(context, caller, response as AsyncIterable<ChangeEvent>);
}

async function* continued(
  context: Context,
  caller: Caller,
  events: AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  let stored: { readonly awaited: AwaitedChange; readonly atMs: number } | undefined;
  const shown = new Set<string>();
  try {
    for await (const event of events) {
      if (event.kind !== 'progress') yield event;
      else {
        const { awaited, ...line } = event;
        stored ??= awaited && { awaited, atMs: context.clock.monotonicMs() };
        shown.add(`${line.id} ${line.text}`);
        yield line;
      }
    }
  } catch (error) {
    if (stored === undefined || caller.signal.aborted || !isOfLostLeader(error)) throw error;
    for await (const event of rest(context, caller, stored))
      if (event.kind !== 'progress' || !shown.has(`${event.id} ${event.text}`)) yield event;
  }
}

async function* rest(
  context: Context,
  caller: Caller,
  { awaited, atMs }: { readonly awaited: AwaitedChange; readonly atMs: number },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const manager = asManager(context);
  const { signal } = caller;
  // This manager's copy of the store may lack the change.
  await context.links?.toLeader(callLeader, () => manager.store.read({ signal }), signal);
  const judgedFrom = manager.store.view().revision;
  yield* awaitChange(manager, signal, { ...awaited, judgedFrom }, context.clock.monotonicMs() - atMs);
  const { projectName: name, services, timeoutMs } = awaited;
  if (awaited.goal === 'healthy' && awaited.releaseId === undefined)
    yield* awaitRoutedPorts(manager, caller, { name, services: new Set(services), timeoutMs });
  yield { kind: 'done' };
}

function isOfLostLeader(error: unknown): boolean {
  return (
    isAppError(error) && ['WIRE_LOST', 'MANAGER_CLOSED', 'MANAGER_OUTCOME_UNKNOWN'].includes(error.code)
  );
}
