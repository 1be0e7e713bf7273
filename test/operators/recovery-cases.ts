import assert from 'node:assert/strict';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { backUp, restore } from './backups.ts';
import { repository } from './fake-restic.ts';
import { turnOn } from './faults.ts';
import { flotilla } from './operator.ts';
import { machineWith } from './volume-backups.ts';
import { db, on, wikiCases } from './wiki.ts';

export const recoveryCases = wikiCases({
  'a recovery creates a container whose image was missing until then': async ({
    operator,
    world,
    up,
    run,
    schedule,
  }) => {
    const { registry } = operator.cluster;
    const web = { image: 'wiki:latest', depends_on: { db: { condition: 'service_healthy' } } };
    await up({ db: { ...db, healthcheck: { test: 'true' } }, web });
    await schedule();
    await run('backup run n');
    await backUp(operator);
    const images = [...registry].filter(([name]) => name.startsWith('wiki'));
    for (const [name] of images) registry.delete(name);
    await restore(operator, undefined, async () => {
      // As with a built image, which only the backup has.
      const onLine = (line: string): void => {
        if (line.includes('Application wiki Restoring'))
          for (const [name, image] of images) registry.set(name, image);
      };
      operator.oracle.forget(() => true);
      assert.equal(await flotilla(operator, 'backup recover -y', { onLine }), 'ok');
    });
    await world.pass(5_000);
    await run('status', /wiki +ok +2\/2/);
  },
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
  ...Object.fromEntries(
    ['/srv/pgdata:/db', '/db'].flatMap((mount) =>
      [20, 150, 600].map((interruptMs) => [
        `${mount} is awaited after a recovery that is interrupted after ${interruptMs} ms`,
        async ({ operator, world, up, run, schedule }) => {
          await up({ pg: { ...db, volumes: [mount] } }, {});
          await schedule();
          await run('backup run n');
          await backUp(operator);
          await restore(operator, undefined, async () => {
            await world.pass(20_000);
            await flotilla(operator, 'backup recover -y', { interruptMs });
            await world.pass(10_000);
            if (!/paused/.test(await run('backup ls'))) return;
            world.count('interrupted recoveries');
            await run('status', /flotilla backup recover/);
            await flotilla(operator, 'compose -p wiki start', { interruptMs: 10_000 });
            assert.doesNotMatch(await run('compose -p wiki ps', /^/), /Up /);
            await run('backup recover -y');
          });
          await world.pass(5_000);
          await run('status', /wiki +ok +1\/1/);
        },
      ]),
    ),
  ),
  ...Object.fromEntries(
    [false, true].map((isStopped) => [
      `the services that wait for a lost database don't fail its restore${isStopped ? ', after a stop' : ''}`,
      async ({ operator, world, up, run, schedule }) => {
        const worker = { image: 'wiki:latest', depends_on: { db: { condition: 'service_healthy' } } };
        await up({
          db: { ...db, ...on('node.role==worker'), healthcheck: { test: 'true' } },
          worker: { ...worker, deploy: { replicas: 3 } },
        });
        await schedule();
        await run('backup run n');
        const lost = machineWith(operator, 'wiki_db');
        lost.cutPower();
        await world.pass(40_000);
        operator.cluster.discard(lost);
        operator.oracle.giveUp(() => true);
        if (isStopped) await run('compose -p wiki stop');
        await run(`node rm --force ${lost.name}`);
        await run('compose -p wiki restore');
        await run('status', /wiki +ok +4\/4/);
      },
    ]),
  ),
  ...Object.fromEntries(
    [
      ['wiki', 'copy'],
      ['copy', 'wiki'],
    ].map((names) => [
      `a shared path is recovered from the newer backup, that of ${names[1]}`,
      async ({ operator, world, up, run }) => {
        const uploads = () => operator.cluster.leader.machine.binds.get('/srv/uploads');
        for (const name of names) {
          await up(
            { [name]: { ...db, volumes: ['/srv/uploads:/u'], ...on('node.role==manager') } },
            {},
            { name },
          );
          await run(`backup schedule ${name} --cron '0 3 1 6 *' --application ${name} --init`);
        }
        await backUp(operator);
        for (const name of names) {
          uploads().add({ name: `before ${name}`, modifiedMs: 1 });
          await run(`backup run ${name}`);
          await world.pass(2_000);
        }
        await restore(operator, undefined, async () => {
          // The first application starts before the second one replaces its files.
          operator.oracle.giveUp(() => true);
          await run('backup recover -y');
        });
        assert.ok([...uploads()].some((one) => one.name === `before ${names[1]}`));
      },
    ]),
  ),
  'status recommends a recovery that has only the schedule of the store left': async ({
    operator,
    world,
    up,
    run,
    schedule,
  }) => {
    await up({ db });
    await schedule();
    await run('backup run n');
    await run("backup schedule state --cron '0 3 1 6 *' --store-snapshot --init");
    await backUp(operator);
    await restore(operator, undefined, async () => {
      await run('backup recover -y');
      const { records } = operator.cluster.leader.daemon.parts.manager;
      void records.edit((table) =>
        table.put(backupRecords, 'state', { ...table.get(backupRecords, 'state'), pausedMs: 1 }),
      );
      await world.pass(15_000);
      await run('status', /flotilla backup recover/);
      await run('backup recover -y');
    });
  },
  'a recovery does not bring back a variable of previews that was removed after the backup': async ({
    operator,
    up,
    run,
    schedule,
  }) => {
    await up({ db });
    await run('env set wiki --for previews LEAKED=1');
    await schedule();
    await run('backup run n');
    await run('env rm wiki --for previews LEAKED');
    await backUp(operator);
    await restore(operator, undefined, async () => {
      await run('backup recover -y');
      assert.doesNotMatch(await run('env ls wiki --for previews'), /LEAKED/);
    });
  },
  'a lost path with a backup is awaited until it is given up': async ({
    operator,
    world,
    up,
    run,
    schedule,
  }) => {
    await up({ pg: { ...db, volumes: ['/srv/pgdata:/db'], ...on('node.role==worker') } }, {});
    await schedule();
    await run('backup run n');
    const [node] = /\bn[23]\b/.exec(await run('service ps wiki_pg'));
    const lost = [...operator.cluster.machines].find((one) => one.name === node);
    lost.cutPower();
    await world.pass(15_000);
    operator.oracle.giveUp(() => true);
    await run(`node rm --force ${node}`, /Services wait for \/srv\/pgdata/);
    await world.pass(5_000);
    await run('why wiki_pg', /backup restore -p wiki; or.*--forget-data \/srv\/pgdata self/);
    await run('node update --forget-data /srv/pgdata self');
    await world.pass(10_000);
    await run('compose -p wiki ps', /Up /);
  },
  '`down -v` removes the replaced volumes of a copy, and names those of others': async ({
    up,
    run,
    write,
  }) => {
    await up({ db });
    await write('wiki_db', 'a');
    await run('compose -p wiki backup --init');
    for (const project of ['copy', 'copy', 'wiki'])
      await run(`compose -p ${project} restore --from wiki`);
    await run('volume ls --kept', /copy_db\.replaced/);
    await run('compose -p copy down -v');
    await run('compose -p wiki down -v', /wiki_db\.replaced\S+ has former files, and stays/);
    assert.doesNotMatch(await run('volume ls --kept'), /copy_db/);
  },
  'a restore warns that the password has changed since the backup': async ({ up, run }) => {
    await up({ db: { ...db, environment: { DB_PASSWORD: 'old' } } });
    await run('compose -p wiki backup --init');
    await up({ db: { ...db, environment: { DB_PASSWORD: 'new' } } });
    await run('compose -p wiki restore --dry-run', /had a different DB_PASSWORD in the backup/);
  },
  'a restore replaces a generated password, and does not warn of it': async ({ up, run }) => {
    const generating = { environment: { PASSWORD: '${DB_PASSWORD:?}' }, 'x-generate': ['DB_PASSWORD'] };
    await up({ db: { ...db, ...generating } });
    for (const line of [
      'compose -p wiki backup --init',
      'compose -p wiki down -v',
      'env rm wiki DB_PASSWORD',
    ])
      await run(line);
    await up({ db: { ...db, ...generating } });
    const plan = await run(
      'compose -p wiki restore --dry-run',
      /DB_PASSWORD \(replaces the generated value/,
    );
    assert.doesNotMatch(plan, /had a different/);
  },
  'a dry run names the damage of the repository': async ({ up, run, schedule }) => {
    await up({ db });
    await schedule();
    repository.damage = 'a block is missing';
    await run('backup run n', /^failed/);
    await run('compose -p wiki restore --dry-run', /repository is damaged.*a block is missing/);
  },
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
