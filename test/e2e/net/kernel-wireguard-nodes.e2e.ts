import { expect, test } from 'vitest';
import { kernelLacks } from '../../capabilities.ts';
import { clusterState, containerIp, containerIp6, keysOf, openNodes } from './nodes.ts';

// Development machines may have no WireGuard in the kernel: `make vm-test` runs this on Debian's.
test("two nodes connect their containers with the kernel's WireGuard, and send nothing in clear", async ({
  skip,
}) => {
  const nodes = openNodes([1, 2]);
  try {
    const added = nodes.lab.run('ip link add try type wireguard 2>&1 && ip link del try || true');
    skip(added !== '', kernelLacks('WireGuard'));
    const both = [...nodes.nodes.values()];
    const keys = await keysOf(nodes);
    for (const node of both)
      await node.apply(clusterState(node.number, { numbers: [1, 2], isEncrypted: () => true, keys }));
    for (const node of both) expect(node.run('ip -d link show type wireguard')).toContain('wireguard');
    // All frames between the nodes cross this bridge.
    nodes.lab.run(
      `nft 'table bridge wire {
         counter encrypted { };
         counter clear { };
         chain forward {
           type filter hook forward priority 0;
           meta protocol arp accept;
           icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-solicit, mld2-listener-report } accept;
           udp dport 2377 counter name encrypted accept;
           counter name clear;
         };
       }'`,
    );
    const [from, to] = [1, 2].map((n) => nodes.nodes.get(n)?.containerPath(`a${n}`));
    const [client, server] = [await nodes.lab.peer(from), await nodes.lab.peer(to)];
    await server.do({ op: 'listenEcho', host: '::', port: 81 });
    const bytes = 1_000_000;
    for (const host of [containerIp('a', 2), containerIp6('a', 2)])
      expect(await client.do({ op: 'echo', host, port: 81, bytes, timeoutMs: 60_000 })).toBe(`${bytes}`);
    const counters = nodes.lab.run('nft list counters table bridge wire');
    const countOf = (name: string): number =>
      Number(new RegExp(`counter ${name} \\{\\s+packets \\d+ bytes (\\d+)`).exec(counters)?.[1]);
    expect(countOf('clear')).toBe(0);
    expect(countOf('encrypted')).toBeGreaterThan(4 * bytes);
  } finally {
    await nodes.clean();
  }
});
