import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { restartPolicyOf } from '../../src/cluster/restart.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { containerSpecOf, namespaceOwner } from '../../src/agent/lowering.ts';
import type { AssignedTask } from '../../src/model/assignment.ts';
import type { ContainerSpec } from '../../src/model/container-spec.ts';
import type { DeploymentOptions } from '../../src/model/deployment.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import type { Project, Service } from '../../src/model/project.ts';
import { type Behaviour, deployment, node, service, World } from './world.ts';

/** A test case: a service `web` with others, the node that it runs on, and the commands. */
export type Context = {
  readonly web?: Partial<Service>;
  readonly others?: Readonly<Record<string, Partial<Service>>>;
  readonly project?: Partial<Project>;
  readonly behaviours?: Readonly<Record<string, Behaviour>>;
  /** A second deployment, after the first one is complete. */
  readonly again?: Partial<DeploymentOptions>;
  /** Then another version of `web`. */
  readonly next?: Partial<Service>;
  readonly nodes?: readonly Partial<NodeObject>[];
};

const ticksMax = 60;

/**
 * All effects of a test case as text: the decisions, the objects in the store, the container specs, the
 * node's network, and the order of events. Omits the stored definition and its hashes, because they change
 * with every key.
 */
export function effectsOf(context: Context): string {
  const world = new World({ daemonVersion: '0.2.0' });
  for (const more of context.nodes ?? [])
    world.decide(() => [{ kind: 'put', object: nodeObject(world.view, more), ifVersion: null }]);
  Object.assign(world.behaviours, context.behaviours);
  const services = {
    web: service(context.web),
    ...Object.fromEntries(
      Object.entries(context.others ?? {}).map(([name, fields]) => [name, service(fields)]),
    ),
  };
  const data = {
    project: context.project ?? {},
    secretData: { token: 'c2VjcmV0' },
    configData: { page: 'cGFnZQ==' },
  };
  const decision = world.up(deployment(services, data));
  run(world);
  if (context.again !== undefined) {
    world.up(deployment(services, { ...data, options: context.again }));
    run(world);
  }
  if (context.next !== undefined) {
    world.up(deployment({ ...services, web: service({ ...context.web, ...context.next }) }, data));
    run(world);
  }
  const assignment = assignmentOf(world.view, node.nodeId);
  return JSON.stringify(
    {
      decision: [decision.isRefused, decision.diagnostics],
      log: world.log,
      objects: (['project', 'network', 'volume', 'secret', 'config'] as const).flatMap((kind) =>
        allOf(world.view, kind).map((one) => ({ ...one, specHash: null })),
      ),
      services: allOf(world.view, 'service').map((one) => ({
        ...one,
        spec: null,
        previous: null,
        specHash: null,
        composeHash: null,
      })),
      tasks: allOf(world.view, 'task').map((one) => ({ ...one, specHash: null })),
      containers: assignment.tasks.map((one) =>
        plain(
          containerSpecOf(one, {
            assignment,
            networkPath:
              namespaceOwner(one, assignment) === null
                ? null
                : `/ns/${namespaceOwner(one, assignment)?.task.containerId ?? ''}`,
            hostname: 'n1',
            hostResolvConf: 'nameserver 9.9.9.9\n',
            hostsFileOfHost: '127.0.0.1 localhost\n',
            filesPath: (digest) => `/files/${digest}`,
          }),
        ),
      ),
      network: lowerNetwork(assignment, () => ({
        isRunning: true,
        isHealthy: true,
        hasEnded: false,
        isWaiting: false,
      })),
      restarts: assignment.tasks.map((one: AssignedTask) =>
        one.spec === null ? null : restartPolicyOf(one.spec),
      ),
    },
    (_key, value: unknown) => (typeof value === 'bigint' ? String(value) : value),
    1,
  );
}

function run(world: World): void {
  for (let ticks = 0; ticks < ticksMax; ticks += 1) if (!world.tick()) return;
}

/** Labels that repeat the definition don't count as an effect. */
function plain(spec: ContainerSpec | null): unknown {
  if (spec === null) return null;
  const {
    'com.docker.compose.config-hash': _hash,
    'com.docker.compose.depends_on': _dependsOn,
    ...labels
  } = spec.labels;
  return {
    ...spec,
    labels,
    files: spec.files.map((file) => ({ ...file, content: new TextDecoder().decode(file.content) })),
  };
}

function nodeObject(view: View, fields: Partial<NodeObject>): NodeObject {
  const first = allOf(view, 'node')[0];
  if (first === undefined) throw new Error('the world has no node');
  return { ...first, version: 0, ...fields };
}
