import { patch } from '../../src/cluster/decide/draft.ts';
import { deferredIn, judgeGoal } from '../../src/cluster/decide/goals.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { dependsOn, deployment, service, World } from './world.ts';

export const nodeIds = ['node1', 'node2', 'node3'];
const alone = { resources: {}, placement: { max_replicas_per_node: 1 } };

/** Three members `db` with a volume each, and three `web` that depend on them. The images are `db-1`, `web-1`, … */
export function ring({ db = 1, web = 1, dbKeys = {}, webKeys = {}, volume = {} } = {}) {
  return deployment(
    {
      db: service({
        image: `db-${db}`,
        scale: 3,
        deploy: alone,
        volumes: [{ type: 'volume', source: 'data', target: '/data' }],
        healthcheck: { test: ['CMD', 'true'] },
        ...dbKeys,
      }),
      web: service({
        image: `web-${web}`,
        scale: 3,
        depends_on: dependsOn({ db: 'service_healthy' }),
        ...webKeys,
      }),
    },
    { project: { volumes: { data: { name: 'shop_data-{{.Task.Slot}}', ...volume } } } },
  );
}

/** Three nodes that run `ring`. */
export class Ring extends World {
  readonly sims = [this.sim, ...nodeIds.slice(1).map((id) => this.join(id, { daemonVersion: '0.6.0' }))];
  /** The store's revision before the last deployment. */
  fromRevision = 0;

  constructor(options = {}, behaviour: object = { health: 'healthy' }) {
    super({ hostname: 'node1', daemonVersion: '0.6.0' });
    this.connectNetworks();
    for (const id of nodeIds.slice(1))
      this.decide((view) => [patch<'node'>(get(view, 'node', id), { role: 'worker' })]);
    this.behaviours['db'] = behaviour;
    this.deploy(options);
  }

  deploy(options = {}): void {
    this.fromRevision = this.view.revision;
    const errors = this.up(ring(options)).diagnostics.filter((one) => one.severity === 'error');
    if (errors.length > 0) throw new Error(errors[0].message);
    this.settle(600);
  }

  /** Cuts the node of a member off, and returns its ID. */
  lose(slot: number): string {
    const { nodeId } = this.task(`shop-db-${slot}`);
    this.cut(nodeId);
    this.settle();
    return nodeId;
  }

  scope(goal = 'healthy') {
    return { projectName: 'shop', services: ['db', 'web'], goal, fromRevision: this.fromRevision };
  }

  /** `reached`, `open`, or the first error. */
  verdict(goal = 'healthy'): string {
    const verdict = judgeGoal(this.view, this.scope(goal));
    return verdict.kind === 'failed' ? verdict.failures[0].error.message : verdict.kind;
  }

  warnings(): string[] {
    return deferredIn(this.view, this.scope());
  }

  /** The containers of a service that run on nodes which are up, by slot. */
  running(name: string) {
    return allOf(this.view, 'task')
      .filter(
        (one) => one.serviceName === name && one.desired === 'running' && one.status.state === 'running',
      )
      .filter((one) => get(this.view, 'node', one.nodeId)?.status === 'ready')
      .sort((a, b) => a.slot - b.slot);
  }

  /** For each of `running`: whether it has the service's present version. */
  updated(name: string): boolean[] {
    return this.running(name).map(
      (one) => one.specHash === get(this.view, 'service', one.serviceId).specHash,
    );
  }

  /** From now on: the slots of the members that are told to stop or to restart, in that order. */
  watchStops(): number[] {
    const slots = [];
    this.onCommit = (events) => {
      for (const { object, previous } of events)
        if (object.serviceName === 'db' && object.kind === 'task' && previous?.desired === 'running')
          if (object.desired !== 'running' || object.restartCount > previous.restartCount)
            slots.push(object.slot);
    };
    return slots;
  }
}
