import { expect, test } from 'vitest';
import { createNode } from '../../src/actions/node.ts';
import { explain } from '../../src/actions/projects/explain-services.ts';
import { inspectContainer } from '../../src/api/containers.ts';
import { AppError } from '../../src/base/app-error.ts';
import { createQueries } from '../../src/manager/queries.ts';
import type { Send } from '../../src/membership/send.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, service, World } from '../cluster/world.ts';

/** What `why` says about unhealthy containers on another node. */
async function why(send: Send, scale = 2, health = 'unhealthy') {
  const world = new World();
  world.behaviours['web'] = { health };
  world.up(deployment({ web: service({ scale, healthcheck: { test: ['CMD', 'false'] } }) }));
  world.settle();
  const clock = { ...realClock, nowMs: () => world.nowMs };
  const parts = {
    queries: createQueries({ view: () => world.view, onCommit: () => () => undefined }),
    clock,
    node: () => createNode({ id: 'far', hostname: 'far', isHere: false }, send),
  };
  const [web] = await explain(parts, {
    projectName: 'shop',
    names: [],
    signal: new AbortController().signal,
  });
  return web;
}

test('`why` shows the last output and health check of containers on other nodes', async () => {
  let slot = 0;
  const { lines } = await why(async (operation) => {
    if (operation === inspectContainer)
      return { State: { Health: { Log: [{ ExitCode: 1, Output: 'connection refused\n' }] } } };
    slot += 1;
    return [{ kind: 'line', line: { text: `no database for slot ${slot}\n` } }];
  });
  expect(lines.slice(-3)).toEqual([
    'the health check of shop-web-2 said: connection refused',
    'the last output of shop-web-2:',
    '  no database for slot 2',
  ]);
});

test('`why` asks a silent node once, and says that the output is missing', async () => {
  let calls = 0;
  const { lines } = await why(async () => {
    calls += 1;
    throw new AppError({ code: 'DAEMON_NODE_UNREACHABLE', message: 'no answer' });
  });
  expect(calls).toBe(1);
  expect(lines.slice(-2)).toEqual([
    'the last output of shop-web-1 is on node far, which does not respond',
    'the last output of shop-web-2 is on node far, which does not respond',
  ]);
});

test('the brief answer has three of many containers, and one output', async () => {
  let slot = 0;
  const { brief } = await why(async (operation) => {
    if (operation === inspectContainer) return { State: { Health: { Log: [] } } };
    slot += 1;
    return slot === 1 ? [] : [{ kind: 'line', line: { text: 'no database\n' } }];
  }, 8);
  expect(brief).toEqual([
    ...Array(3).fill(expect.stringContaining('its health check fails')),
    'and 5 more',
    'the last output of shop-web-2:',
    '  no database',
  ]);
});

test('`why` shows a health check that fails during the start period', async () => {
  const inspected = { State: { Health: { Log: [{ ExitCode: 127, Output: 'curl: not found' }] } } };
  const { lines } = await why(async (one) => (one === inspectContainer ? inspected : []), 1, 'starting');
  expect(lines.join()).toContain('has not passed its health check yet');
  expect(lines).toContain('the health check of shop-web-1 said: curl: not found');
});
