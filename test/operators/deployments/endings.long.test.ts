import '../scene.ts';
import { describe, expect, test, vi } from 'vitest';
import { findProblemsOf, messagesOf } from './messages.ts';
import { Stage } from './stage.ts';
import { goodVersion, longStopMs, type Version } from './story.ts';

vi.mock('../../../src/actions/projects/source-process.ts', () => import('../releases/fake-process.ts'));
vi.setConfig({ testTimeout: 240_000 });

const badMigration = { migrate: { crashesAfterMs: 300 } };
const crashingWorker = { web: { healthyAfterMs: 19_000 }, worker: { crashesAfterMs: 3_000 } };

/** With a first version that runs, unless `first` is null. */
async function shopOf(nodeCount = 1, first: Partial<Version> | null = {}) {
  const stage = await Stage.of(nodeCount, () => vi.dynamicImportSettled());
  const say = async (line: string) => {
    const { outcome, output } = await stage.run(line);
    expect(stage.world.failure).toBeNull();
    return `${outcome}\n${output}`;
  };
  const up = (programs: Partial<Version> = {}, flags = '--atomic', more = {}) => {
    stage.write({ ...goodVersion, ...programs }, more);
    return say(`compose -f compose.yaml up ${flags}`);
  };
  const apply = async (key: string) => {
    await say(`env set shop KEY=${key}`);
    return say('env apply shop');
  };
  const messages = messagesOf(stage);
  await say('env set shop KEY=key0');
  if (first !== null) expect(await up(first)).toMatch(/^ok/);
  messages();
  const results = async () =>
    JSON.parse((await stage.run('compose -p shop history --format json')).output).map(
      (one) => one.result,
    );
  return { stage, say, up, apply, messages, results };
}

describe('crashes belong to the revision', () => {
  test('a worker that keeps crashing fails its deployment on three nodes, and is not moved', async () => {
    const { stage, up } = await shopOf(3);
    expect(await up(crashingWorker)).toMatch(/^failed[^]*keeps exiting.*revision 1 is running again/);
    const starts = stage.world.trace.flatMap(
      ({ text }) => /(n\d) starts shop-worker-1, version 2/.exec(text)?.[1] ?? [],
    );
    expect(new Set(starts).size).toBe(1);
  });

  test('they still count after a drain has moved the worker', async () => {
    const { stage, up, say } = await shopOf(3);
    const deployed = up({ ...crashingWorker, web: { healthyAfterMs: 8_000 } });
    await new Promise<void>((resolve) => stage.world.scheduler.after(7_500, resolve));
    const { machine } = [...stage.machines]
      .flatMap((one) => one.runningContainers)
      .find((one) => one.service === 'worker');
    await say(`node update --availability drain ${machine.name}`);
    await stage.world.pass(1_000);
    expect(findProblemsOf(stage).map((one) => one.kind)).toContain('crash-loop');
    expect(await deployed).toMatch(/^failed/);
  });
});

describe('a failed migration', () => {
  test('has its output in the command, the history, `why` and one message, and closes the updates', async () => {
    const { up, say, messages } = await shopOf();
    const words = 'last words of migrate: no use for';
    expect(await up(badMigration)).toContain(`the last output of shop-migrate-1:\n    ${words} key0`);
    expect(await say('compose -p shop history 2')).toContain(words);
    const why = await say('why shop_migrate');
    expect(why).toMatch(/revision 2 failed .*shop-migrate-1 exited \(1\)[^]*last words of migrate/);
    expect(why).not.toContain('exited (0)');
    expect(await say('service inspect shop_web')).toContain('"State": "rollback_completed"');
    expect(messages().map((one) => one.notices)).toMatchObject([
      [
        {
          text: expect.stringContaining('shop-migrate-1 exited (1)'),
          output: expect.arrayContaining([`${words} ***`]),
        },
      ],
    ]);
  });

  test.for(['--wait', '--atomic', '-d'])(
    'of a first deployment with %s has its output',
    async (flag) => {
      const { up, say, messages } = await shopOf(1, null);
      expect(await up(badMigration, flag)).toMatch(/^failed[^]*last words of migrate/);
      expect(await say('compose -p shop history 1')).toContain('last words of migrate');
      expect(messages()).toHaveLength(1);
    },
  );

  test('returns with the others although it has written to a volume of its own', async () => {
    const { stage, up } = await shopOf();
    const more = { migrate: { volumes: ['/state'] } };
    await up({}, '--atomic', more);
    const output = await up(badMigration, '--atomic', more);
    expect(output).toContain('revision 2 is running again');
    expect(output).not.toContain('stays on the new version');
    expect(
      stage.world.trace.filter(({ text }) => /starts shop-migrate-1, version 2/.test(text)),
    ).toHaveLength(1);
    expect(findProblemsOf(stage).filter((one) => one.severity === 'critical')).toEqual([]);
  });

  test('pauses the updates that wait for it, and is no revision to return to', async () => {
    const { stage, up, say } = await shopOf();
    await up(badMigration, '--wait');
    expect(await say('service inspect shop_web')).toContain('"State": "paused"');
    expect(await up(badMigration)).toContain('revision 1 is running again');
    expect(stage.servers()).toEqual(['db:1 key0', 'web:1 key0', 'worker:1 key0']);
  });
});

test.for(['--atomic', '--wait'])(
  'a deployment with %s that another one takes over has not failed',
  async (flag) => {
    const { stage, up, say, messages, results } = await shopOf();
    const first = up({ web: { healthyAfterMs: 60_000 } }, flag);
    await new Promise<void>((resolve) => stage.world.scheduler.after(3_000, resolve));
    expect(await say('compose -f compose.yaml up --plan --no-rerun')).toContain(
      'revision 2 is still running',
    );
    const [earlier, later] = await Promise.all([first, up()]);
    expect(earlier).toMatch(/^failed[^]*another command has deployed/);
    expect(later).toMatch(/^ok/);
    expect(await results()).toEqual(['succeeded', 'interrupted', 'succeeded']);
    expect(await say('compose -p shop history')).not.toContain('failed');
    expect(messages().flatMap((one) => one.notices.map(({ text }) => text))).toEqual([
      'revision 2 was superseded by a later deployment',
      'revision 3 was deployed',
    ]);
  },
);

test('the time that a worker takes to stop does not count, and the command says what it waits for', async () => {
  const { up } = await shopOf(1, { worker: { stopsAfterMs: longStopMs } });
  expect(await up()).toMatch(/^ok[^]*waits up to 20m for the old worker.*`order: start-first`/);
});

describe('a changed variable', () => {
  test('does not run the migration that a rollback has skipped, but a new image does', async () => {
    const { stage, up, say, apply } = await shopOf();
    await up();
    await say('compose -p shop rollback');
    expect(await apply('key1')).toMatch(/^ok[^]*the earlier version of migrate is not run again/);
    expect(await apply('key2')).toMatch(/^ok/);
    expect(stage.servers()).toEqual(['db:1 key2', 'web:1 key2', 'worker:1 key2']);
    expect(await up(badMigration)).toMatch(/^failed/);
  });

  test('that a migration refuses returns the database too, and each attempt stays in the history', async () => {
    const { stage, say, apply, results } = await shopOf();
    for (let attempts = 0; attempts < 2; attempts += 1)
      expect(await apply('wrong')).toMatch(
        /^failed[^]*revision 1 is running again[^]*password authentication failed/,
      );
    expect(stage.servers()).toEqual(['db:1 key0', 'web:1 key0', 'worker:1 key0']);
    expect(await say('env ls shop')).toContain('not applied yet');
    expect(await apply('key1')).toMatch(/^ok/);
    expect(await say('env ls shop')).not.toContain('not applied yet');
    expect(await results()).toEqual(['succeeded', 'failed', 'failed', 'succeeded']);
  });

  test('in the commands of a migration and a database is a setting, too', async () => {
    const { stage, up, say, apply } = await shopOf();
    const more = { migrate: { command: 'migrate ${KEY}' }, db: { command: 'db ${KEY}' } };
    await up({}, '--atomic', more);
    expect(await apply('wrong')).toContain('revision 2 is running again');
    expect(await apply('key1')).toMatch(/^ok/);
    await up({}, '--atomic', more);
    await say('compose -p shop rollback');
    expect(await apply('key2')).toMatch(/^ok[^]*is not run again/);
    expect(stage.servers()).toEqual(['db:1 key2', 'web:2 key2', 'worker:2 key2']);
  });

  test('reaches all services after a failure from which only some have returned', async () => {
    const { stage, up, say, apply } = await shopOf();
    const more = { worker: { volumes: ['rows:/jobs'] } };
    expect(await up({ web: { unhealthyAfterMs: 5_000 } }, '--atomic', more)).toContain('worker stays');
    const output = await apply('key1');
    expect(output).toMatch(/revision 2 has failed, but some services stay on it/);
    expect(await say(/go back first: flotilla (.*)/.exec(output)[1])).toMatch(/^ok/);
    expect(await apply('key1')).toMatch(/^ok/);
    expect(stage.servers()).toEqual(['db:1 key1', 'web:1 key1', 'worker:1 key1']);
  });

  test('is not applied yet while one service has the old value', async () => {
    const { say } = await shopOf();
    await say('env set shop KEY=wrong');
    expect(await say('compose -p shop up --wait')).toMatch(/^failed/);
    expect(await say('env ls shop')).toContain('not applied yet');
  });
});

describe('the commands in hints work', () => {
  const withData = { worker: { volumes: ['rows:/jobs'] } };
  test.for([
    ['a failed migration', {}, badMigration, '--atomic', {}],
    ['a failed migration without --atomic', {}, badMigration, '--wait', {}],
    ['a first deployment', null, badMigration, '--atomic', {}],
    ['an unhealthy server', {}, { web: { unhealthyAfterMs: 500 } }, '--atomic', {}],
    [
      'a service that stays because of its data',
      {},
      { web: { unhealthyAfterMs: 5_000 } },
      '--atomic',
      withData,
    ],
  ] as const)('after %s', async ([, first, programs, flag, more]) => {
    const { stage, up, say, messages } = await shopOf(1, first);
    const output = await up(programs, flag, more);
    const notices = messages().flatMap((one) => one.notices);
    const texts = [output, ...[...notices, ...findProblemsOf(stage)].map((one) => one.fix)].join('\n');
    expect(texts).not.toContain('start-first');
    const commands = new Set(Array.from(texts.matchAll(/flotilla ([^`;)\n]+)/g), (one) => one[1]));
    const undoing = [...commands].filter((one) => /\brollback /.test(one));
    expect(commands.size).toBeGreaterThan(1);
    for (const command of [...commands.difference(new Set(undoing)), ...undoing])
      expect(await say(command), command).toMatch(/^ok/);
    if (undoing.length === 0) return;
    await stage.world.pass(3_000);
    expect([stage.servers(), findProblemsOf(stage)]).toEqual([
      ['db:1 key0', 'web:1 key0', 'worker:1 key0'],
      [],
    ]);
  });
});
