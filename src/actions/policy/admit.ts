import { callLeader } from '../../api/membership.ts';
import type { Control, ControlResponse } from '../../manager/control.ts';
import { requireDeployable } from '../../manager/data-lock.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ManagerContext } from '../context.ts';
import type { ImageGate } from './gate.ts';
import type { GateCaller } from './image-uses.ts';
import { policiesOf } from './records.ts';

/** The gate for one command. Without a policy, there is none, and nothing is loaded. */
export async function imageGateOf(
  context: ManagerContext,
  caller: GateCaller,
): Promise<ImageGate | null> {
  const policies = policiesOf(context);
  if (policies.length === 0) return null;
  return new (await import('./gate.ts')).ImageGate(context, policies, caller);
}

/**
 * The gate for a change. A manager that doesn't lead may lack the newest policy, for example after its restart, so it
 * catches up first. Errors: those of `Links.toLeader`.
 */
export async function currentGateOf(
  context: ManagerContext,
  caller: GateCaller,
): Promise<ImageGate | null> {
  const { links, store } = context;
  if (links !== null && !store.leadership().isLeader)
    await links.toLeader(callLeader, () => store.read({ signal: caller.signal }));
  return imageGateOf(context, caller);
}

/** Errors: those of `ImageGate`. */
export async function admitRollback(
  context: ManagerContext,
  caller: GateCaller,
  deployment: PreparedDeployment | null,
): Promise<void> {
  const gate = await currentGateOf(context, caller);
  await gate?.checkStored(Object.entries(deployment?.versions ?? {}), { isScanned: true });
}

/**
 * Checks the signatures of the services that a command starts, unless they are running: they may be older than the
 * policy. `services`: their names, or the command, which is tried out. Errors: those of `ImageGate`.
 */
export async function admitStart(
  context: ManagerContext,
  caller: GateCaller,
  {
    projectName,
    services,
  }: {
    readonly projectName: string;
    readonly services: readonly string[] | ((control: Control) => Promise<ControlResponse>);
  },
): Promise<void> {
  requireDeployable(context, projectName);
  const gate = await currentGateOf(context, caller);
  if (gate === null) return;
  const names =
    typeof services === 'function'
      ? (await services(context.dryRun(new Map(), caller.signal).control)).services
      : services;
  const running = new Set(
    context.queries
      .tasks(projectName)
      .filter(({ desired, status }) => desired === 'running' && status.state === 'running')
      .map((one) => one.serviceName),
  );
  const stopped = context.queries
    .services(projectName)
    .filter(({ name }) => names.includes(name) && !running.has(name));
  await gate.checkStored(
    stopped.map((one) => [one.name, one]),
    { isScanned: false },
  );
}
