import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { comesBackAfterReboot, restartPolicyOf } from '../cluster/restart.ts';
import type { Containers } from '../engine/engine.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import { isUp } from '../model/container.ts';
import { isDataMount } from '../model/data/mount-kinds.ts';
import type { IngressCertificates, RoutedService } from '../model/ingress/ingress.ts';
import type { SecretObject } from '../model/objects.ts';
import type { WithheldTask } from '../model/problems/node-report.ts';
import { isJob } from '../model/services/service-kinds.ts';
import { needsLeader } from './fence.ts';
import type { NodeIngress } from './ingress.ts';
import type { AgentMemory } from './memory.ts';

/** What a manager has in its own store, and no agent keeps on its disk. */
export type OwnStore = {
  readonly get: (kind: 'secret', id: string) => SecretObject | null;
  readonly routed: () => readonly RoutedService[];
  readonly certificates: () => IngressCertificates;
};

type Parts = {
  readonly clock: Clock;
  readonly log: Log;
  readonly containers: Pick<Containers, 'get'>;
  readonly memory: AgentMemory;
  readonly ingress: NodeIngress;
  readonly ownStore?: OwnStore | undefined;
  /** A leader has answered, or the node is no longer admitted. */
  readonly isOverruled: () => boolean;
  /** Sets up the network and the proxy. */
  readonly serve: (objects: NodeObjects) => void;
  readonly drive: (assigned: AssignedTask) => void;
};

const leaderWaitMs = 30_000;
const checkMs = 250;

/** Starts what the node ran before its boot, if it finds no leader. It creates and removes nothing. */
export class LoneStart {
  withheld: readonly WithheldTask[] = [];
  readonly #parts: Parts;
  #cancel = (): void => undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    const former = parts.memory.objectsBeforeBoot;
    if (former === null) return;
    // An earlier daemon of this boot has done the waiting.
    const hasBegun = former.tasks.some(({ task }) =>
      isUp(parts.containers.get(task.containerId) ?? { state: 'exited' }),
    );
    if (hasBegun) this.#begin(former);
    else this.#later(leaderWaitMs, () => this.#begin(former));
  }

  /** An assignment has arrived, or the agent closes. */
  end(): void {
    this.#cancel();
  }

  #later(ms: number, run: () => void): void {
    const { clock, isOverruled } = this.#parts;
    this.#cancel = clock.after(ms, () => (isOverruled() ? this.#later(checkMs, run) : run()), true);
  }

  #begin(former: NodeObjects): void {
    const { log, ingress, ownStore, serve } = this.#parts;
    const tasks = former.tasks.map((one) => ({
      ...one,
      secrets: one.secrets.flatMap(({ id }) => ownStore?.get('secret', id) ?? []),
    }));
    const due = tasks.filter((one) => this.#comesBack(one));
    this.withheld = due.flatMap((one) => {
      const reason = reasonToWait(one);
      if (reason !== null)
        log.warn('agent.waits-for-leader', { container: one.task.containerName, reason });
      return reason === null ? [] : { taskId: one.task.id, reason };
    });
    log.warn('agent.starts-alone', { message: 'no leader since the boot: starting what ran before' });
    const routed = ownStore?.routed() ?? former.routed ?? [];
    if (ownStore !== undefined) void ingress.setCertificates(ownStore.certificates());
    // Without its certificates and passwords, the proxy would attract visitors that it can't serve.
    const canRoute =
      ownStore !== undefined ||
      routed.every(
        (one) => one.logins === undefined && one.routes.every(({ tls }) => tls.kind === 'off'),
      );
    serve({ ...former, tasks, routed: canRoute ? routed : [] });
    const startable = due.filter((one) => reasonToWait(one) === null);
    this.#startInOrder(startable, startable);
  }

  #comesBack({ task, spec, service }: AssignedTask): boolean {
    const { containers, memory } = this.#parts;
    if (spec === null || isJob(spec) || service.run?.of != null || memory.isToBeRemoved(task.id))
      return false;
    return (
      (task.desired === 'running' || task.desired === 'prepared') &&
      containers.get(task.containerId)?.startedMs != null &&
      comesBackAfterReboot(restartPolicyOf(spec), !memory.task(task.id).hasGivenUp)
    );
  }

  /** Only dependencies that start on this node are waited for: nothing is known about the others. */
  #startInOrder(waiting: readonly AssignedTask[], all: readonly AssignedTask[]): void {
    const { containers, drive } = this.#parts;
    const holdsUp = ({ task: other }: AssignedTask, { task, spec }: AssignedTask): boolean => {
      const need =
        other.projectName === task.projectName ? spec?.depends_on?.[other.serviceName] : undefined;
      if (need === undefined && !task.joins.includes(other.containerId)) return false;
      const container = containers.get(other.containerId);
      if (container === null || need?.condition === 'service_completed_successfully') return false;
      return (
        !isUp(container) || (need?.condition === 'service_healthy' && container.health !== 'healthy')
      );
    };
    const left = waiting.filter((one) => all.some((other) => holdsUp(other, one)));
    for (const one of waiting) if (!left.includes(one)) drive(one);
    if (left.length > 0) this.#later(checkMs, () => this.#startInOrder(left, all));
  }
}

/** Whether a container with data may no longer be started without a leader. */
export function endsWriter(
  before: NodeObjects | null,
  { tasks, nodes = [] }: NodeObjects,
  containers: Pick<Containers, 'get' | 'mounts'>,
): boolean {
  if (before === null || nodes.length < 2) return false;
  const ids = new Set(tasks.flatMap(({ task }) => (needsLeader(task) ? task.id : [])));
  return before.tasks.some(
    ({ task }) =>
      ids.has(task.id) &&
      !needsLeader(task) &&
      containers.get(task.containerId) !== null &&
      containers.mounts(task.containerId).some(isDataMount),
  );
}

function reasonToWait({ task, spec, refs, secrets }: AssignedTask): WithheldTask['reason'] | null {
  if (needsLeader(task)) return task.desired === 'running' ? 'data' : 'paused';
  const hasAll = (spec?.secrets ?? []).every(({ source }) =>
    secrets.some(({ id }) => id === refs?.secrets[source ?? '']),
  );
  return hasAll ? null : 'secrets';
}
