import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { checkout, giveOwnSystem, ok } from './packages.ts';

let lab: Lab;

beforeAll(async () => {
  lab = await openLab({ nodes: 1, mirror: null });
});
afterAll(() => lab.close());

test("HAProxy's own service is stopped and disabled, unless somebody has configured it", async () => {
  const machine = lab.machines[0] as Machine;
  giveOwnSystem(machine);
  const afterInstalling = `mkdir -p /run/haproxy; systemctl enable --quiet haproxy; service haproxy start >&2
    ${checkout}/packaging/idle-haproxy.sh
    systemctl is-enabled haproxy || true; pgrep -x -r R,S,D haproxy >/dev/null && echo running || echo stopped`;
  expect(await ok(machine, afterInstalling)).toBe('disabled\nstopped');
  expect(await ok(machine, `echo '# mine' >>/etc/haproxy/haproxy.cfg; ${afterInstalling}`)).toBe(
    'enabled\nrunning',
  );
});
