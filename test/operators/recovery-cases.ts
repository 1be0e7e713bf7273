import assert from 'node:assert/strict';
import { backUp, restore } from './backups.ts';
import { turnOn } from './faults.ts';
import { flotilla } from './operator.ts';
import { machineWith } from './volume-backups.ts';
import { db, on, wikiCases } from './wiki.ts';

export const recoveryCases = wikiCases({
  ...Object.fromEntries(
    [5, 400, 1800, 2500, 3500].map((interruptMs) => [
      `a recovery that is interrupted after ${interruptMs} ms can be repeated`,
      async ({ operator, up, run, schedule, write, has }) => {
        await up(
          {
            db: { ...db, healthcheck: { test: ['CMD', 'true'] } },
            web: {
              ...db,
              depends_on: { db: { condition: 'service_healthy' } },
              volumes: ['files:/f', '/c'],
            },
          },
          { db: { 'x-backup': { dump: 'dump', load: 'load' } }, files: {} },
        );
        await up({ notes: db }, { db: {} }, { name: 'copy' });
        await schedule();
        await run("backup schedule v --cron '0 3 1 6 *' --volume copy_db");
        for (const volume of ['wiki_db', 'copy_db']) await write(volume, 'a');
        for (const name of ['n', 'v']) await run(`backup run ${name}`);
        await backUp(operator);
        await restore(operator, undefined, async () => {
          // The container that loads the dump writes to a volume that the interruption takes back.
          operator.oracle.giveUp(({ by }) => by.service === 'db');
          await flotilla(operator, 'backup recover -y', { interruptMs });
          await run('backup recover -y', /^ok|no backup schedule waits/);
        });
        for (const volume of ['wiki_db', 'copy_db']) await has(volume, 'a');
        await operator.world.pass(5_000);
        await run('status', /copy +ok +1\/1[^]*wiki +ok +2\/2/);
        assert.doesNotMatch(await run('backup ls'), /paused/);
      },
    ]),
  ),
  'a node that has survived is not given up while it reboots': async ({
    operator,
    world,
    up,
    run,
    schedule,
    write,
    has,
  }) => {
    await up({ db: { ...db, ...on('node.role==worker') } });
    await schedule();
    await run('backup run n');
    await backUp(operator);
    await write('wiki_db', 'newer');
    const survivor = machineWith(operator, 'wiki_db');
    await restore(operator, survivor, async () => {
      turnOn(operator, survivor, 0);
      await world.pass(10_000);
      survivor.cutPower();
      await world.pass(10_000);
      await run('backup recover -y', /^failed[^]*has survived/);
      assert.doesNotMatch(await run('status', /backup resume n/), /backup recover/);
      turnOn(operator, survivor, 0);
      await world.pass(10_000);
    });
    await has('wiki_db', 'newer');
  },
  'a new volume is gone after a restore that has failed': async ({
    operator,
    world,
    up,
    run,
    write,
    has,
  }) => {
    await up({ db: { ...db, healthcheck: { test: ['CMD', 'true'] } } }, { db: {} });
    await write('wiki_db', 'a');
    await run('compose -p wiki backup --init');
    let undone = 0;
    for (const interruptMs of [20, 50, 100, 200, 400, 800]) {
      await run('compose -p wiki down -v');
      await flotilla(operator, 'compose -p wiki restore', { interruptMs });
      await world.pass(10_000);
      if (/wiki-db-1/.test(await run('compose -p wiki ps -a', /^/))) continue;
      undone += 1;
      assert.doesNotMatch(await run('volume ls --all-nodes'), /wiki_db/);
      await run('compose -p wiki restore');
      await has('wiki_db', 'a');
    }
    assert.ok(undone > 0);
  },
  'start-first on a new volume is warned of in every way to deploy': async ({ up, run }) => {
    const expected = /the old and the new container both write to volume \w+_db/;
    await up({ db: { ...db, deploy: { update_config: { order: 'start-first' } } } }, undefined, {
      expected,
    });
    for (const line of [
      'compose -f wiki.yaml -p wiki up -d --plan --force-recreate',
      'service update --env-add V=2 wiki_db',
      'stack deploy -c wiki.yaml copy',
    ])
      await run(line, expected);
  },
  'a new volume goes where all its users can run': async ({
    operator,
    world,
    up,
    run,
    schedule,
    write,
    has,
  }) => {
    const logs = { ...db, deploy: { mode: 'global' } };
    operator.oracle.globalServices.add('logs');
    for (const node of ['n1', 'n2', 'n3']) {
      const web = { ...db, volumes: ['files:/f'], depends_on: ['php'], ...on(`node.hostname==${node}`) };
      await up(
        { logs, cron: db, php: { ...db, volumes: ['db:/db', 'files:/f'] }, web },
        { db: {}, files: {} },
      );
      await run('compose -p wiki down -v');
    }
    await up({ php: db, web: { ...db, depends_on: ['php'], volumes: ['db:/db:ro', './conf:/conf'] } });
    await write('wiki_db', 'a');
    await schedule();
    for (const line of ['backup run n', 'compose -p wiki down -v', 'compose -p wiki restore'])
      await run(line);
    await backUp(operator);
    await restore(operator, undefined, async () => {
      for (const _ of [1, 2]) await operator.cluster.join('worker');
      await run(
        'service create -d --name busy --replicas 3 --constraint node.role==manager wiki:latest',
      );
      await world.pass(5_000);
      await run('backup recover -y');
      await run('service rm busy');
    });
    await has('wiki_db', 'a');
  },
});
