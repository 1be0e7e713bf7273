import { expect } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import { decideScale, decideStart } from '../../src/cluster/decide/commands.ts';
import { servicePut, withPut } from '../../src/cluster/decide/docker-clients/service-put.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { updatingOf } from '../../src/model/services/updating.ts';
import { deployment, World } from './world.ts';

export const scope = (services = []) => ({ projectName: 'shop', services, stopGraceMs: null });
export const check = { healthcheck: { test: ['CMD', 'true'] } };
export const networks = { networks: { default: null } };
export const file = (services, name = 'shop') =>
  deployment(services, {
    name,
    project: { networks: { default: { name: `${name}_default`, ipam: {} } } },
  });

/** The containers that have a process, as `web:2`, with their ports. */
export const serving = ({ view }) =>
  allOf(view, 'task')
    .filter((task) => task.status.state === 'running' && task.desired === 'running')
    .map((task) => {
      const { image } = versionOf(get(view, 'service', task.serviceId), task).spec;
      return [image, ...task.ports.map((one) => `${one.hostIp}:${one.hostPort}`)].join('@');
    })
    .sort()
    .join(' ');

export function worldWith(behaviours = {}, nodes = 1) {
  const world = new World({ daemonVersion: programVersion });
  Object.assign(world.behaviours, behaviours);
  if (nodes > 1) {
    world.join('node2', { daemonVersion: programVersion });
    world.connectNetworks();
  }
  return world;
}

/** Follows a command about these services, and returns how it ends. */
export function outcome(world, services, act, projectName = 'shop') {
  const fromRevision = world.view.revision;
  act();
  const updating = updatingOf(allOf(world.view, 'service'));
  const goal = { projectName, services, goal: 'started', fromRevision, updating };
  let verdict = 'open';
  for (let ticks = 0; ticks < 500 && verdict === 'open'; ticks += 1) {
    verdict = judgeGoal(world.view, goal).kind;
    world.tick();
  }
  world.settle(500);
  return verdict;
}

export function up(world, services, name = 'shop', options = {}) {
  const given = file(services, name);
  const deploy = () =>
    expect(world.up({ ...given, options: { ...given.options, ...options } }).isRefused).toBe(false);
  return outcome(world, options.services ?? Object.keys(services), deploy, name);
}

export const scale = (world, replicas) =>
  outcome(world, Object.keys(replicas), () =>
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas })),
  );

export const start = (world, services) =>
  outcome(world, services, () => world.decide((view) => decideStart(view, scope(services)).changes));

export function command(world, decide) {
  world.decide(decide);
  world.settle(500);
}

export function update(world, serviceName, spec) {
  const put = servicePut(world.view, { projectName: 'shop', serviceName, spec, isForced: false });
  command(world, (view) => withPut(view, put, decideStack(view, put, world.idGenerator).changes, 1));
}
