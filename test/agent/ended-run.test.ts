import { afterEach, beforeEach, expect, test } from 'vitest';
import { decideRestart, decideStop } from '../../src/cluster/decide/commands.ts';
import type { Service } from '../../src/model/project.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { deployment, service } from '../cluster/world.ts';
import { type LiveNode, startLiveNode } from './live-node.ts';

let one: LiveNode;
beforeEach(async () => {
  one = await startLiveNode();
});
afterEach(() => one.close());

const idOf = (name: string) => one.engine.containers.list().find((each) => each.name === name)?.id ?? '';
const isConnected = async (name: string) => (await one.net.listNamespaces()).includes(idOf(name));
const whole = (name: string) => ({
  projectName: standaloneProject(name),
  services: [],
  stopGraceMs: null,
});

/** Like `flotilla run -d --name NAME`. */
async function run(name: string, more: Partial<Service> = {}): Promise<void> {
  const spec = service({ container_name: name, networks: {}, ...more });
  one.world.up({
    ...deployment({ [name]: spec }, { name: standaloneProject(name) }),
    run: { of: null, isAutoRemoved: false, hasInputOnce: false, service: name },
  });
  await one.settle();
}

async function exit(name: string, code = 0): Promise<void> {
  one.engine.exit(idOf(name), code);
  await one.settle();
}

test('a run that has ended loses its network a little later, and gets one again with its next start', async () => {
  await run('box');
  await exit('box');
  expect(await isConnected('box')).toBe(true);
  await one.elapse();
  expect([await isConnected('box'), one.net.state()?.endpoints]).toEqual([false, []]);
  expect(one.engine.containers.get(idOf('box'))).toMatchObject({ state: 'exited', exitCode: 0 });

  one.world.decide((view) => decideRestart(view, { ...whole('box'), withDependents: false }));
  await one.settle();
  await one.elapse();
  expect(one.engine.containers.get(idOf('box'))?.state).toBe('running');
  expect([await isConnected('box'), one.net.state()?.endpoints.length]).toEqual([true, 1]);
});

test('a run that was stopped loses its network, too', async () => {
  await run('box');
  one.world.decide((view) => decideStop(view, whole('box')));
  await one.settle();
  await one.elapse();
  expect(await isConnected('box')).toBe(false);
});

test('a run that starts again within the delay keeps its network', async () => {
  await run('box');
  await exit('box');
  one.world.decide((view) => decideRestart(view, { ...whole('box'), withDependents: false }));
  await one.settle();
  await one.elapse();
  expect(await isConnected('box')).toBe(true);
});

test('a new agent removes the network of a run that ended under the former one', async () => {
  await run('box');
  await exit('box');
  await one.restart();
  await one.settle();
  await one.elapse();
  expect(await isConnected('box')).toBe(false);
});

test('the network stays while another container shares it', async () => {
  await run('box');
  await run('guest', { network_mode: 'container:box' });
  await exit('box');
  await one.elapse();
  expect(one.engine.containers.get(idOf('guest'))?.state).toBe('running');
  expect(await isConnected('box')).toBe(true);
});

test("a service's container keeps its network, and with it its name", async () => {
  one.world.up(deployment({ web: service() }));
  await one.settle();
  await exit('shop-web-1', 1);
  await one.elapse();
  expect(await isConnected('shop-web-1')).toBe(true);
});
