import { describe, expect, test } from 'vitest';
import { freshMemory, nextStep, type StepInput } from '../../src/agent/step.ts';
import type { ContainerInfo, ContainerState } from '../../src/model/container.ts';

function container(state: ContainerState): ContainerInfo {
  return {
    id: 'c',
    name: 'c',
    image: 'i',
    imageId: 'i',
    labels: {},
    state,
    pid: null,
    createdMs: 0,
    startedMs: null,
    finishedMs: null,
    exitCode: null,
    oomKilled: false,
    health: 'none',
    healthLog: [],
    command: [],
    exposedPorts: [],
  };
}

const base: StepInput = {
  desired: 'running',
  restartCount: 0,
  hasSpec: true,
  container: null,
  memory: freshMemory,
  isRejected: false,
  isRestartPending: false,
  hasWrongName: false,
  mayDiffer: false,
  isToEnd: false,
  isToDisconnect: false,
};
const ran = { ...freshMemory, fulfilled: 'running' as const };

describe('the next step for a task', () => {
  test.for<[name: string, input: Partial<StepInput>, step: string]>([
    ['a missing container is prepared', {}, 'prepare'],
    ['also if it must not start yet', { desired: 'prepared' }, 'prepare'],
    [
      'a prepared container that must not start yet waits',
      { desired: 'prepared', container: container('created') },
      'idle',
    ],
    ['a prepared container is started', { container: container('created') }, 'start'],
    ['a running container is not touched', { container: container('running'), memory: ran }, 'idle'],
    ['a running container that was adopted is not touched', { container: container('running') }, 'idle'],
    [
      'a running container is updated in place if its definition may have changed',
      { container: container('running'), memory: ran, mayDiffer: true },
      'adjust',
    ],
    [
      'an unhealthy container is stopped if its policy says so',
      { container: container('running'), memory: ran, isToEnd: true, mayDiffer: true },
      'end-unhealthy',
    ],
    [
      'after an exit by itself, the restart policy decides',
      { container: container('exited'), memory: ran },
      'consider-restart',
    ],
    [
      'during the delay of the restart policy, nothing happens',
      { container: container('exited'), memory: ran, isRestartPending: true },
      'idle',
    ],
    [
      'if the restart policy has given up, nothing happens',
      { container: container('exited'), memory: { ...ran, hasGivenUp: true } },
      'idle',
    ],
    [
      'a new request to run starts an exited container, whatever its policy is',
      { container: container('exited'), memory: { ...ran, fulfilled: 'stopped', hasGivenUp: true } },
      'start',
    ],
    [
      'a requested restart is made',
      { container: container('running'), memory: ran, restartCount: 1 },
      'restart',
    ],
    [
      'a requested restart starts an exited container',
      { container: container('exited'), memory: ran, restartCount: 1 },
      'start',
    ],
    [
      'a requested restart of a container that never ran starts it',
      { container: container('created'), restartCount: 3 },
      'start',
    ],
    ['a stop stops', { desired: 'stopped', container: container('running'), memory: ran }, 'stop'],
    [
      'a stopped container stays as it is',
      { desired: 'stopped', container: container('exited'), memory: ran },
      'idle',
    ],
    ['a container that was only created is not started', { desired: 'stopped' }, 'prepare'],
    ['a removal stops first', { desired: 'removed', container: container('running') }, 'stop'],
    [
      'a paused container is also stopped',
      { desired: 'removed', container: container('paused') },
      'stop',
    ],
    ['then removes', { desired: 'removed', container: container('exited') }, 'remove'],
    ['then forgets', { desired: 'removed' }, 'forget'],
    ['a failed step is not repeated for the same desired state', { isRejected: true }, 'idle'],
    [
      'a failed container can be removed',
      { desired: 'removed', isRejected: true, container: container('created') },
      'remove',
    ],
    [
      'a failed removal waits for the next attempt',
      { desired: 'removed', isRejected: true, isRestartPending: true, container: container('running') },
      'idle',
    ],
    ['without its definition, no container is created', { hasSpec: false }, 'idle'],
  ])('%s', ([, input, step]) => {
    expect(nextStep({ ...base, ...input }).kind).toBe(step);
  });
});
