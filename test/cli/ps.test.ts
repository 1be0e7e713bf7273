import { describe, expect, test } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import { psCommand } from '../../src/cli/commands/ps.ts';
import type { CliContext, Output } from '../../src/cli/context.ts';
import { container } from './container-summary.ts';

const containers = [
  container('web', {
    createdMs: 1,
    ports: [
      { hostIp: '::', hostPort: 8080, containerPort: 80, protocol: 'tcp' },
      { hostIp: null, hostPort: null, containerPort: 53, protocol: 'udp' },
    ],
  }),
  container('db', {
    labels: { tier: 'back' },
    health: 'healthy',
    state: 'exited',
    exitCode: 3,
    projectName: 'shop',
    serviceName: 'store',
    slot: 2,
  }),
];

async function ps(...args: readonly string[]): Promise<string> {
  let written = '';
  const out: Output = {
    write: (text) => void (written += String(text)),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  };
  const refuse = (): never => {
    throw new Error('not used here');
  };
  async function* body(target: string): AsyncGenerator<Uint8Array, void, undefined> {
    yield Buffer.from(
      JSON.stringify(target.startsWith('/v1/containers') ? containers : { Id: 'sha256:12ab' }),
    );
  }
  const client = createClient(async ({ target }) => ({
    status: 200,
    body: body(target),
    switched: refuse,
  }));
  const context: CliContext = {
    env: {},
    cwd: '/',
    out,
    err: out,
    daemon: async () => client,
    daemonIfRunning: refuse,
    onInterrupt: () => () => undefined,
    stdin: process.stdin,
    nowMs: () => 60_000,
    messages: { isJson: false, isColoured: false },
  };
  await psCommand.run(args, context);
  return written;
}

// Source: docker ps, its fields and filters.
describe('ps', () => {
  test('prints templates and tables of templates', async () => {
    expect(await ps('--format', '{{.Names}} {{.State}}')).toBe('web running\ndb exited\n');
    const table = await ps('--format', String.raw`table {{.Names}}\t{{.Image}}`);
    expect(table).toMatch(/^NAMES +IMAGE\nweb +busybox\n/);
  });

  test.for([
    ['name=^w', 'web'],
    // The names of stacks, as under Swarm.
    ['name=shop_store', 'db'],
    ['name=/shop_store.2', 'db'],
    ['label=com.docker.swarm.service.name=shop_store', 'db'],
    ['label=tier', 'web db'],
    ['label=tier=back', 'db'],
    ['status=exited', 'db'],
    ['exited=3', 'db'],
    ['health=healthy', 'db'],
    ['id=web0', 'web'],
    ['id=', ''],
    ['ancestor=busybox', 'web db'],
    ['network=other', ''],
    ['publish=8080', 'web'],
    ['publish=8000-8100/tcp', 'web'],
    ['publish=80', ''],
    ['publish=8080/udp', ''],
    ['expose=80', 'web'],
    ['expose=53/udp', 'web'],
  ] as const)('--filter %s', async ([filter, names]) => {
    const written = await ps('-a', '--filter', filter, '--format', '{{.Names}}');
    expect(written.trim().replace('\n', ' ')).toBe(names);
  });

  test('rejects unknown filters', async () => {
    await expect(ps('--filter', 'colour=red')).rejects.toMatchObject({ code: 'CLI_USAGE' });
  });

  test.for(['status=foo', 'health=ill', 'exited=x', 'publish=x', 'expose=99999', 'publish=9-8'])(
    'rejects a value that no container can have: %s',
    async (filter) => {
      await expect(ps('--filter', filter)).rejects.toMatchObject({ code: 'CLI_USAGE' });
    },
  );
});
