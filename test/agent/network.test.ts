import { describe, expect, test } from 'vitest';
import { type NetworkMember, NodeNetwork } from '../../src/agent/network.ts';
import { AppError } from '../../src/base/app-error.ts';
import type { NodeNetworkState } from '../../src/model/node-network.ts';
import { createFakeNet } from '../fakes/fake-net.ts';

/** A network that rejects a state that contains one of these. */
function networkOf(
  members: readonly NetworkMember[],
  bad: Set<string>,
): {
  readonly network: NodeNetwork;
  readonly inForce: () => readonly string[];
  readonly lost: () => readonly string[];
} {
  const net = createFakeNet();
  const lost = new Set<string>();
  let inForce: readonly string[] = [];
  const apply = async (state: NodeNetworkState): Promise<void> => {
    const ids = state.endpoints.map((one) => one.id);
    const refused = ids.find((id) => bad.has(id));
    if (refused !== undefined)
      throw new AppError({ code: 'NET_LINK', message: `the link of ${refused} could not be created` });
    for (const one of members) if (one.isInUse && !ids.includes(one.taskId)) lost.add(one.taskId);
    inForce = ids;
  };
  const endpoint = (id: string): NodeNetworkState['endpoints'][number] => ({
    id,
    attachments: [],
    dnsServers: [],
  });
  const network = new NodeNetwork({
    net: { ...net, apply },
    defer: (callback) => void setImmediate(callback),
    pace: async (step) => step(),
    desired: (without) => ({
      networks: [],
      publishedPorts: [],
      services: [],
      endpoints: members.filter((one) => !without.has(one.taskId)).map((one) => endpoint(one.taskId)),
    }),
    members: () => members,
  });
  return { network, inForce: () => inForce, lost: () => [...lost] };
}

const member = (taskId: string, isInUse: boolean = false): NetworkMember => ({ taskId, isInUse });

test('after it is closed, a late timer applies nothing', async () => {
  const members = [member('first')];
  const { network, inForce } = networkOf(members, new Set());
  network.changed(expect.unreachable);
  await network.close();
  expect(inForce()).toEqual(['first']);
  members.push(member('late'));
  network.changed(expect.unreachable);
  await new Promise((resolve) => setImmediate(resolve));
  await network.ready();
  expect(inForce()).toEqual(['first']);
});

describe("if one task's network configuration can't be applied", () => {
  test('only that task is excluded and gets the error; running containers keep their network', async () => {
    const members = [
      member('a', true),
      ...Array.from({ length: 20 }, (_, index) => member(`n${index}`)),
      member('b', true),
    ];
    const one = networkOf(members, new Set(['n7', 'n19']));
    await one.network.ready();
    expect(one.inForce()).toEqual(
      members.map(({ taskId }) => taskId).filter((id) => id !== 'n7' && id !== 'n19'),
    );
    expect(one.lost()).toEqual([]);
    expect(one.network.faultOf('n7')).toMatchObject({
      code: 'NET_LINK',
      message: expect.stringContaining('n7'),
    });
    expect(one.network.faultOf('n8')).toBeNull();
  });

  test('it is tried again on request, and connected once that succeeds', async () => {
    const bad = new Set(['x']);
    const one = networkOf([member('a', true), member('x')], bad);
    await one.network.ready();
    bad.clear();
    one.network.retry('x');
    await one.network.ready();
    expect(one.inForce()).toEqual(['a', 'x']);
    expect(one.network.faultOf('x')).toBeNull();
  });

  test("and running containers can't be connected either, the error is the node's", async () => {
    const one = networkOf([member('a', true), member('x')], new Set(['a']));
    await expect(one.network.ready()).rejects.toMatchObject({ code: 'NET_LINK' });
  });
});
