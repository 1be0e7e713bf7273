import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseCidr, parseIp } from '../../../src/base/cidr.ts';
import { inNetworkNamespace } from '../../../src/os/netns.ts';
import { kernelLink } from '../../../src/os/wireguard-kernel.ts';
import { makeWireguardKey, publicKeyOf } from '../../../src/os/wireguard.ts';
import { kernelLacks } from '../../capabilities.ts';
import { openLab } from './lab.ts';
import type { Lab } from './lab.ts';

// Development machines may have no WireGuard in the kernel: `make vm-test` runs this on Debian's.
let lab: Lab;
beforeAll(() => {
  lab = openLab();
});
afterAll(() => lab.clean());

test("the kernel's WireGuard is configured, read and used", async ({ skip }) => {
  const isMissing = lab.run('ip link add try type wireguard 2>&1 && ip link del try || true') !== '';
  skip(isMissing, kernelLacks('WireGuard'));
  const { path } = await lab.neighbour();
  const keys = [makeWireguardKey(), makeWireguardKey()].map((privateKey) => ({
    privateKey,
    publicKey: publicKeyOf(privateKey),
  }));
  const [here, there] = [keys[0] ?? expect.unreachable(), keys[1] ?? expect.unreachable()];
  const change = (own: typeof here, other: typeof here, otherIp: string, insideIp: string) =>
    kernelLink('wg0').change({
      privateKey: own.privateKey,
      port: 2377,
      set: [
        {
          publicKey: other.publicKey,
          endpoint: { ip: parseIp(otherIp) ?? expect.unreachable(), port: 2377 },
          allowedIps: [parseCidr(`${insideIp}/32`) ?? expect.unreachable()],
          keepaliveS: 25,
        },
      ],
      remove: [],
    });
  const setUp = (ip: string): string =>
    `ip link add wg0 type wireguard; ip addr add ${ip}/24 dev wg0; ip link set wg0 up`;
  lab.run(setUp('10.8.0.1'));
  lab.run(setUp('10.8.0.9'), path);
  await change(here, there, '192.0.2.9', '10.8.0.9');
  let configured: Promise<void> = Promise.resolve();
  inNetworkNamespace(path, () => {
    configured = change(there, here, '192.0.2.1', '10.8.0.1');
  });
  await configured;
  expect(lab.run('ping -c1 -W5 10.8.0.9')).toContain(' 0% packet loss');
  const state = await kernelLink('wg0').read();
  expect(state).toMatchObject({ publicKey: here.publicKey, port: 2377 });
  expect(state.peers).toMatchObject([{ publicKey: there.publicKey, keepaliveS: 25 }]);
  expect(state.peers[0]?.lastHandshakeS).toBeGreaterThan(0);
});
