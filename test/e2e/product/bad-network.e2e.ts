import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeWorld, type World } from './world.ts';

// A network that the node can't create must not affect other applications.
let world: World;
beforeAll(async () => {
  world = await makeWorld();
}, 60_000);
afterAll(async () => {
  // The protection of IPv6 forwarding is kept for future networks, like that of IPv4.
  expect((await world.close()).filter((line) => !line.includes('"guarded"'))).toEqual([]);
}, 60_000);

const one = (name: string, network: string): string => `
name: ${name}
services:
  web: {image: busybox, init: true, command: [sh, -c, "echo ${name} > /tmp/index.html; exec httpd -f -p 80 -h /tmp"], networks: [net]}
  peer: {image: busybox, init: true, command: [sleep, infinity], networks: [net]}
networks: {net: ${network}}
`;

async function up(
  name: string,
  network: string,
): Promise<{
  readonly code: number;
  readonly stderr: string;
  readonly reach: (field: 'IPAddress' | 'GlobalIPv6Address') => Promise<string>;
}> {
  const cwd = world.project({ 'compose.yaml': one(name, network) });
  const { code, stderr } = await world.run(['compose', 'up', '-d'], { cwd });
  const reach = async (field: 'IPAddress' | 'GlobalIPv6Address'): Promise<string> => {
    const [{ NetworkSettings }] = JSON.parse((await world.ok(['inspect', `${name}-web-1`])).stdout);
    const address: string = NetworkSettings.Networks[`${name}_net`][field];
    return (
      await world.ok(
        [
          'compose',
          'exec',
          '-T',
          'peer',
          'wget',
          '-qO-',
          `http://${address.includes(':') ? `[${address}]` : address}`,
        ],
        { cwd },
      )
    ).stdout.trim();
  };
  return { code, stderr, reach };
}

test('a small IPv6 subnet works', { timeout: 60_000 }, async () => {
  const narrow = await up('narrow', '{ipam: {config: [{subnet: "fd00:dead::/112"}]}}');
  expect(narrow.code, narrow.stderr).toBe(0);
  expect(await narrow.reach('IPAddress')).toBe('narrow');
  expect(await narrow.reach('GlobalIPv6Address')).toBe('narrow');
});

test('a network that the kernel rejects only affects its application', { timeout: 60_000 }, async () => {
  const before = await up('before', '{}');
  // It uses the name of its own interface, so that the kernel refuses to create that again.
  const cwd = world.project({
    'compose.yaml':
      'name: odd\nservices: {web: {image: busybox, init: true, command: [sleep, infinity], cap_add: [NET_ADMIN]}}\n',
  });
  await world.ok(['compose', 'up', '-d'], { cwd });
  // The daemon may restore the interface between two of these commands.
  const occupy = 'ip link set lo down; until ip link set lo name eth0; do ip link delete eth0; done';
  await world.ok(['compose', 'exec', '-T', 'web', 'sh', '-c', occupy], { cwd });
  const after = await up('after', '{}');
  expect(after.code, after.stderr).toBe(0);
  expect([await before.reach('IPAddress'), await after.reach('IPAddress')]).toEqual(['before', 'after']);
});
