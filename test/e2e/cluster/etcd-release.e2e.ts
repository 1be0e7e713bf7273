import { expect, test } from 'vitest';
import { startEtcdOn, storeArguments } from '../../lab/etcd-machines.ts';
import { eventually } from '../product/world.ts';
import { linesOf, type ReleaseLab, useRelease } from '../releases/release.ts';

let lab: ReleaseLab;
useRelease('a7724b7e', 2, (opened) => void (lab = opened));

test("a node of version 0.1 is a worker of a swarm on etcd, but can't be a manager", async ({
  onTestFinished,
}) => {
  const [manager = expect.unreachable(), old = expect.unreachable()] = lab.machines;
  const etcd = await startEtcdOn([manager]);
  onTestFinished(() => etcd.stop());
  await manager.ok(['swarm', 'init', '--store', ...storeArguments(etcd)]);
  const join = async (role: string) => {
    const token = (await manager.ok(['swarm', 'join-token', '-q', role])).trim();
    return lab.oldOn(old).run(['swarm', 'join', '--token', token, manager.address]);
  };
  const nodes = async (): Promise<string> =>
    linesOf(await manager.ok(['node', 'ls', '--format', '{{.Hostname}} {{.Status}}'])).join();
  const refusal = "node2 can't be a manager: this swarm keeps its state in etcd";
  expect((await join('manager')).stderr).toContain(refusal);
  expect(await nodes()).toBe('node1 Ready');
  expect(await join('worker')).toMatchObject({ code: 0 });
  await eventually(nodes, (text) => text === 'node1 Ready,node2 Ready');
  expect((await manager.run(['node', 'promote', 'node2'])).stderr).toContain(refusal);
});
