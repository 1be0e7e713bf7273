import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { config } from '../../src/cli/compose-config.ts';
import { ExitWith } from '../../src/cli/context.ts';

const file = `name: shop
services:
  web:
    image: nginx
    cpu_count: 2
    cpuset: "0"
    ports: ["80:80/sctp"]
    logging: {options: {tag: web}}
`;

type Run = { readonly out: string; readonly err: string; readonly exitCode: number };

async function check(
  text: string,
  target: string,
  options: Readonly<Record<string, unknown>> = {},
): Promise<Run> {
  const cwd = mkdtempSync(join(tmpdir(), 'check-target-'));
  writeFileSync(join(cwd, 'compose.yaml'), text);
  const written = { out: '', err: '' };
  const host = {
    env: {},
    cwd,
    out: { write: (one: string) => void (written.out += one) },
    err: { write: (one: string) => void (written.err += one), isTty: false },
  };
  try {
    await config(host, {}, [], { checkTarget: target, ...options });
    return { ...written, exitCode: 0 };
  } catch (error) {
    if (error instanceof ExitWith) return { ...written, exitCode: error.exitCode };
    throw error;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/** What precedes the reason. */
const refused = (key: string): string =>
  `error CLUSTER_KEY_REFUSED: service web: ${key} is not supported:`;
const unheeded = (key: string): string =>
  `warning CLUSTER_KEY_UNHEEDED: service web: ${key} is ignored:`;

test('lists what a laptop does not support, with position, code, reason and hint, and exits with 1', async () => {
  const { out, err, exitCode } = await check(file, 'laptop');
  expect(exitCode).toBe(1);
  expect(err).toBe('');
  expect(out)
    .toBe(`compose.yaml:5:5: ${refused('cpu_count')} this is a Windows setting; only Linux containers are supported
  3 |   web:
  4 |     image: nginx
> 5 |     cpu_count: 2
    |     ^^^^^^^^^
  hint: remove the key

compose.yaml:7:13: ${refused('protocol in ports')} sctp: protocols are tcp and udp
  5 |     cpu_count: 2
  6 |     cpuset: "0"
> 7 |     ports: ["80:80/sctp"]
    |             ^^^^^^^^^^^^
  hint: use tcp or udp

compose.yaml:8:15: ${unheeded('logging.options')} tag: log lines only contain the time and the text
  6 |     cpuset: "0"
  7 |     ports: ["80:80/sctp"]
> 8 |     logging: {options: {tag: web}}
    |               ^^^^^^^
`);
});

test('for a cluster, also lists what ties a service to a node', async () => {
  const { out, err, exitCode } = await check(
    'services: {web: {image: nginx, cpuset: "0"}}\nname: shop\n',
    'cluster',
  );
  expect(exitCode).toBe(0);
  expect(out).toMatch(
    /^compose\.yaml:1:32: warning CLUSTER_KEY_BOUND: service web: cpuset ties the service to a node: /,
  );
  expect(err).toBe('');
});

test('if everything is supported, the check prints nothing and exits with 0', async () => {
  expect(await check('services: {web: {image: nginx}}\nname: shop\n', 'laptop')).toEqual({
    out: '',
    err: '',
    exitCode: 0,
  });
});

test('`--format json` prints one sorted object; --quiet only sets the exit code', async () => {
  const { out, exitCode } = await check(file, 'laptop', { format: 'json' });
  expect(exitCode).toBe(1);
  const parsed: {
    target: string;
    isRefused: boolean;
    findings: {
      kind: string;
      path: string;
      line: number;
      column: number;
      code: string;
      reason: string;
      hint: string | null;
    }[];
  } = JSON.parse(out);
  expect([parsed.target, parsed.isRefused]).toEqual(['laptop', true]);
  expect(
    parsed.findings.map((one) => [one.kind, one.path, one.line, one.column, one.code, one.reason]),
  ).toEqual([
    [
      'refused',
      'services.web.cpu_count',
      5,
      5,
      'CLUSTER_KEY_REFUSED',
      'this is a Windows setting; only Linux containers are supported',
    ],
    [
      'refused',
      'services.web.ports[0].protocol',
      7,
      13,
      'CLUSTER_KEY_REFUSED',
      'sctp: protocols are tcp and udp',
    ],
    [
      'ignored',
      'services.web.logging.options',
      8,
      15,
      'CLUSTER_KEY_UNHEEDED',
      'tag: log lines only contain the time and the text',
    ],
  ]);
  expect(await check(file, 'laptop', { quiet: true })).toEqual({ out: '', err: '', exitCode: 1 });
});

test('says what each use of the host does on a cluster, and names an ignored option of a network', async () => {
  const { out } = await check(
    `services:
  web:
    image: nginx
    extra_hosts: ["host:host-gateway"]
    volumes: [/var/run/docker.sock:/a, /run/shop:/b, /etc/localtime:/c:ro, /srv/db:/d]
networks:
  default: {driver_opts: {com.docker.network.bridge.name: br0, com.docker.network.driver.mtu: 1400}}
`,
    'cluster',
  );
  expect(out.match(/(?<=CLUSTER_KEY_\w+: ).*/g)).toEqual([
    expect.stringMatching(
      /an item in extra_hosts makes the service prefer its application's home: host-gateway/,
    ),
    expect.stringMatching(
      /an item in volumes .* prefer .*: the socket lists the containers of one node/,
    ),
    expect.stringMatching(/an item in volumes .* prefer .*: each node has its own \/run\/shop/),
    expect.stringMatching(
      /an item in volumes ties the service to a node: it runs where its data in \/srv\/db is/,
    ),
    'network default: driver_opts.com.docker.network.bridge.name is ignored: networks are routed and have no bridge',
  ]);
});
