import { expect, test } from 'vitest';
import { wireguardCheck, type WireguardFacts } from '../../src/os/doctor-wireguard.ts';

const none: WireguardFacts = { isInKernel: false, program: null, links: [], isDebian12: false };
const [old, current] = [{ hasOffloads: false }, { hasOffloads: true }];
const name = 'fl5lcpwg';

test("the kernel's WireGuard is fine, whatever else is installed", () => {
  expect(wireguardCheck({ ...none, isInKernel: true, program: old })).toMatchObject({
    isOk: true,
    found: 'in the kernel',
    fix: null,
  });
});

test.for<[string, Partial<WireguardFacts>, RegExp, RegExp]>([
  ['no WireGuard', {}, /^neither/, /^flotilla doctor --fix$/],
  ['an old program', { program: old }, /has no offloads/, /install wireguard-go 0\.0\.\d+ or later$/],
  [
    'an old program that runs on Debian 12',
    { program: old, links: [{ name, ...old }], isDebian12: true },
    /has no offloads/,
    /-t bookworm-backports wireguard-go; then run: sudo ip link del fl5lcpwg /,
  ],
  [
    'a program that was upgraded while it ran',
    { program: current, links: [{ name, ...old }] },
    /older wireguard-go .* still running/,
    /^sudo ip link del fl5lcpwg /,
  ],
  [
    'a current program',
    { program: current, links: [{ name, ...current }] },
    /has offloads/,
    /^use a kernel/,
  ],
  [
    'a program that runs although the kernel has a module',
    { isInKernel: true, program: current, links: [{ name, ...current }] },
    /wireguard-go is running/,
    /modprobe wireguard.* sudo ip link del fl5lcpwg /,
  ],
])('%s gets a warning and a fix', ([, facts, found, fix]) => {
  expect(wireguardCheck({ ...none, ...facts })).toMatchObject({
    isOk: false,
    isRequired: false,
    found: expect.stringMatching(found),
    fix: expect.stringMatching(fix),
  });
});
