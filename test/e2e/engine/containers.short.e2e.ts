import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  allLogs,
  ended,
  engine,
  events,
  exec,
  joined,
  lines,
  roots,
  runOnce,
  started,
  until,
} from './running-engine.ts';
import { newId, specOf } from './setup.ts';

describe('a container', () => {
  test('is created, started, exits with its exit code, and keeps its output', async () => {
    events.length = 0;
    const id = await started({ command: ['sh', '-c', 'echo out; echo err >&2; exit 3'] });
    const found = await lines(id);
    await ended(id);
    expect(found.map((line) => [line.stream, line.text]).sort()).toEqual([
      ['stderr', 'err'],
      ['stdout', 'out'],
    ]);
    expect(engine.containers.get(id)).toMatchObject({
      state: 'exited',
      exitCode: 3,
      oomKilled: false,
      pid: null,
    });
    expect(events.map((event) => event.kind)).toEqual(['created', 'starting', 'started', 'exited']);
  });

  test('can be started again after it has exited', async () => {
    const id = await started({ command: ['sh', '-c', 'echo again; exit 1'] });
    await ended(id);
    await engine.containers.start(id);
    await until(() => events.filter((event) => event.kind === 'exited').length === 2);
    expect((await lines(id)).map((line) => line.text)).toEqual(['again', 'again']);
  });

  test('gets its stop signal, and SIGKILL after the grace period', async () => {
    const polite = await started({
      command: ['sh', '-c', 'trap "exit 7" TERM; while :; do sleep 0.05; done'],
    });
    await until(
      () =>
        (
          readFileSync(`/proc/${engine.containers.get(polite)?.pid}/status`, 'utf8').match(
            /SigCgt:\s*\S*[4-7c-f]\S{3}$/m,
          ) ?? []
        ).length > 0,
    );
    expect(await engine.containers.stop(polite, { graceMs: 5000 })).toMatchObject({
      state: 'exited',
      exitCode: 7,
    });
    const deaf = await started({ command: ['sleep', '1000'] });
    expect(await engine.containers.stop(deaf, { graceMs: 50 })).toMatchObject({ exitCode: 137 });
  });

  test('with an unknown program is created, and its start is rejected', async () => {
    const id = newId();
    await engine.containers.create(id, specOf({ command: ['no-such-program'] }));
    await expect(engine.containers.start(id)).rejects.toMatchObject({
      code: 'ENGINE_COMMAND_NOT_FOUND',
    });
    expect(engine.containers.get(id)?.state).toBe('created');
    await engine.containers.remove(id, { force: false, volumes: true });
    expect(engine.containers.get(id)).toBeNull();
    expect(existsSync(join(roots.dataRoot, 'containers', id))).toBe(false);
  });

  test('reports that it was killed because of its memory limit', async () => {
    const none = specOf().resources;
    const id = await started({
      command: ['sh', '-c', 'x=a; while :; do x=$x$x; done'],
      resources: { ...none, memoryBytes: 16 * 1024 * 1024, memorySwapBytes: 16 * 1024 * 1024 },
    });
    await ended(id);
    expect(engine.containers.get(id)).toMatchObject({ exitCode: 137, oomKilled: true });
  });

  test('reports that one of its processes was killed for memory, while it keeps running', async () => {
    const limit = 16 * 1024 * 1024;
    const id = await started({
      command: ['sh', '-c', '(x=a; while :; do x=$x$x; done); sleep 1000'],
      resources: { ...specOf().resources, memoryBytes: limit, memorySwapBytes: limit },
    });
    await expect
      .poll(() => engine.containers.get(id), { timeout: 60_000 })
      .toMatchObject({ state: 'running', oomKilled: true, oomKilledMs: expect.any(Number) });
  });

  test('is killed before a neighbour that is within its memory reservation', async () => {
    const resources = { ...specOf().resources, memoryReservationBytes: 64 * 1024 * 1024 };
    const command = ['sleep', '1000'];
    const [reserved, other] = [await started({ command, resources }), await started({ command })];
    const scoreOf = (id) =>
      Number(readFileSync(`/proc/${engine.containers.get(id).pid}/oom_score_adj`, 'utf8'));
    const usual = scoreOf(reserved);
    await expect.poll(() => scoreOf(other), { timeout: 60_000 }).toBeGreaterThan(usual);
    expect(scoreOf(reserved)).toBe(usual);
    await engine.containers.stop(reserved, { graceMs: 0 });
    await expect.poll(() => scoreOf(other), { timeout: 60_000 }).toBe(usual);
  });

  test('runs with the user, groups and working directory of its spec; a missing directory is created', async () => {
    const { out } = await runOnce({
      command: ['sh', '-c', 'id -u; id -g; id -G; pwd; echo $HOME $HOSTNAME; hostname'],
      user: 'app',
      groupAdd: ['extra', '77'],
      workingDir: '/srv/new',
      hostname: 'web',
    });
    expect(out.split('\n')).toEqual([
      '1000',
      '1001',
      '1001 77 2000',
      '/srv/new',
      '/home/app web',
      'web',
    ]);
  });

  test('sees injected files, which can be updated while it is running; secrets are never on disk', async () => {
    const content = (text: string): Uint8Array => Buffer.from(text);
    const id = await started({
      files: [
        {
          target: '/etc/hosts',
          content: content('one\n'),
          uid: 0,
          gid: 0,
          mode: 0o644,
          isSecret: false,
          readOnly: false,
        },
        {
          target: '/run/secrets/key',
          content: content('canary-5f1c'),
          uid: 1000,
          gid: 1001,
          mode: 0o400,
          isSecret: true,
          readOnly: true,
        },
      ],
    });
    expect(
      (
        await exec(id, [
          'sh',
          '-c',
          'cat /etc/hosts /run/secrets/key; stat -c " %u %g %a" /run/secrets/key',
        ])
      ).stdout,
    ).toBe('one\ncanary-5f1c 1000 1001 400\n');
    await engine.containers.rewriteFile(id, '/etc/hosts', content('two\n'));
    expect((await exec(id, ['cat', '/etc/hosts'])).stdout).toBe('two\n');
    expect((await exec(id, ['sh', '-c', 'echo x > /run/secrets/key'])).code).not.toBe(0);
    expect(
      execFileSync(
        'sh',
        [
          '-c',
          `grep -rlx canary-5f1c ${roots.dataRoot}/containers ${roots.dataRoot}/rootfs/*/upper || true`,
        ],
        { encoding: 'utf8' },
      ),
    ).toBe('');
    expect(
      execFileSync('stat', ['-f', '-c', '%T', join(roots.runRoot, 'secrets')], { encoding: 'utf8' }),
    ).toBe('tmpfs\n');
  });
});

describe('logs', () => {
  test('can be read from the end, for a period, and followed until the container exits', async () => {
    const id = await started({
      command: ['sh', '-c', 'for i in $(seq 1 2000); do echo line $i; done; sleep 0.3; echo last'],
    });
    const followed = await lines(id);
    expect(joined(followed)).toHaveLength(2001);
    expect(followed.at(-1)?.text).toBe('last');
    expect(joined(await lines(id, { ...allLogs, follow: false, tailLines: 3 }))).toEqual([
      'line 1999',
      'line 2000',
      'last',
    ]);
    expect(
      (await lines(id, { ...allLogs, follow: false, sinceMs: followed.at(-1)?.timeMs ?? 0 })).map(
        (line) => line.text,
      ),
    ).toEqual(['last']);
    expect(
      await lines(id, { ...allLogs, follow: false, untilMs: (followed[0]?.timeMs ?? 0) - 1 }),
    ).toEqual([]);
  });

  test('are rotated: their size is limited, and no line is returned twice', async () => {
    const id = await started({
      command: [
        'sh',
        '-c',
        'for i in $(seq 1 3000); do echo $i 0123456789012345678901234567890123456789 $i; done; sleep 1.3; echo end',
      ],
      logging: { driver: 'local', maxSizeBytes: 100_000, maxFiles: 3 },
    });
    const followed = await lines(id);
    expect(followed.at(-1)?.text).toBe('end');
    const texts = joined(followed).slice(0, -1);
    const numbers = texts.flatMap((line) => /^(\d+) \d{40} \1$/.exec(line)?.[1] ?? []).map(Number);
    // The monitor can fill and replace a file this small before the engine has linked it, which may cut a line.
    const lostFiles = [...numbers, 3001].filter(
      (one, index) => one - (numbers[index - 1] ?? 0) > 100,
    ).length;
    expect(texts.length - numbers.length).toBeLessThanOrEqual(lostFiles);
    expect(numbers.length).toBeGreaterThan(0);
    expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b));
    const total = execFileSync('du', ['-sb', join(roots.dataRoot, 'containers', id, 'logs')], {
      encoding: 'utf8',
    });
    expect(Number(total.split('\t')[0])).toBeLessThan(3 * 110_000 + 10_000);
  });

  test("a line longer than the monitor's buffer is returned in one piece", async () => {
    const id = await started({
      command: ['sh', '-c', 'head -c 40000 /dev/zero | tr "\\0" x; echo; echo next'],
    });
    expect((await lines(id)).map((line) => line.text)).toEqual(['x'.repeat(40_000), 'next']);
    expect(await lines(id, { ...allLogs, follow: false, tailLines: 1 })).toMatchObject([
      { text: 'next' },
    ]);
  });
});

describe('health', () => {
  test('changes from starting to healthy to unhealthy, according to the probe', async () => {
    const check = {
      test: { kind: 'shell' as const, line: 'test -e /tmp/ok' },
      intervalMs: 60,
      timeoutMs: 5000,
      startPeriodMs: null,
      startIntervalMs: null,
      retries: 2,
    };
    const id = await started({ healthcheck: check });
    expect(engine.containers.get(id)?.health).toBe('starting');
    await until(() => engine.containers.get(id)?.health === 'unhealthy');
    await exec(id, ['touch', '/tmp/ok']);
    await until(() => engine.containers.get(id)?.health === 'healthy');
    expect(engine.containers.get(id)?.healthLog.at(-1)).toMatchObject({ exitCode: 0 });
    expect(events.filter((event) => event.kind === 'health').map((event) => event.health)).toEqual([
      'unhealthy',
      'healthy',
    ]);
  });
});
