import assert from 'node:assert/strict';
import { slotLabel, targetLabel } from '../../src/engine/volume/local-volumes.ts';
import { repository } from './fake-restic.ts';
import { turnOn } from './faults.ts';
import { publish } from './registry.ts';
import { space } from './transfers.ts';
import { machineWith } from './volume-backups.ts';
import { db, on, wikiCases } from './wiki.ts';

const putBackIn = (text: string): string => /volume put-back [\w.-]+/.exec(text)[0];
const onWorker = { ...db, ...on('node.role==worker') };

export const protectionCases = wikiCases({
  'an unmounted volume is saved, and belongs to the restored application': async ({
    up,
    run,
    write,
    has,
  }) => {
    await up(
      { db, tool: { ...db, volumes: ['old:/old', 'cache:/cache'] } },
      { db: {}, old: {}, cache: { 'x-backup': false } },
    );
    await write('wiki_old', 'a');
    await up({ db });
    assert.doesNotMatch(await run('compose -p wiki backup --init'), /wiki_cache/);
    assert.doesNotMatch(await run('compose -p wiki down -v'), /put-back/);
    await run('compose -p wiki restore');
    await has('wiki_old', 'a');
    await run('volume ls --all-nodes', /wiki_old +wiki /);
    await run('compose -p wiki history', /restored from snapshot/);
  },
  'status names no path as a tie once the service has stopped mounting it': async ({ up, run }) => {
    await up({ db: { ...db, volumes: ['./conf:/conf'] } }, {});
    await run('status wiki', /db waits for .*conf/);
    await up({ db: { ...db, volumes: [] } }, {});
    assert.doesNotMatch(await run('status wiki', /./), /db waits for/);
  },
  'status lists what the last backup lacks, and what it has warned of': async ({
    operator,
    up,
    run,
    schedule,
  }) => {
    await up({ db });
    await schedule();
    await run('backup run n');
    await run('status wiki', /scheduled backup: none\n.*Last proved/);
    await up({ db, app: { ...db, volumes: ['/cache', '/srv/app.db:/opt/app.db'] } });
    await run('status wiki', /scheduled backup: .srv.app.db of wiki_app, anonymous volumes of wiki_app/);
    await up({ db, app: { ...db, volumes: ['/cache'] } });
    for (const { engine } of operator.cluster.machines)
      Object.assign(engine, {
        writtenBytes: async (ids) => new Map(ids.map((id) => [id, 30e6])),
        async *fileChanges(id) {
          if (engine.containers.get(id).name === 'wiki-app-1')
            yield { kind: 'added', path: '/uploads/a' };
        },
      });
    await run('backup run n', /^ok[^]*lacks 30MB that wiki-app-1/);
    await run(
      'status wiki',
      /scheduled backup: 30MB that wiki-app-1 .*uploads[^]*mount a volume for data/,
    );
  },
  'a deployment names the data that a new key or a new image leaves behind': async ({
    operator,
    up,
    run,
    schedule,
  }) => {
    const { registry, leader } = operator.cluster;
    for (const [version, path] of ['/db', '/other'].entries())
      publish(registry, {
        name: 'pg',
        tag: `${version}`,
        version,
        behaviour: 'serves',
        volumes: [path],
      });
    const here = { ...db, ...on(`node.hostname==${leader.machine.name}`) };
    await up({ db: { ...here, image: 'pg:0' } });
    await run('pull pg:1');
    assert.match(await up({ db: { ...here, image: 'pg:1' } }), /volume at \/other instead of \/db/);
    const renamed = await up({ db: { ...here, image: 'pg:1', volumes: ['rows:/db'] } }, { rows: {} });
    assert.match(renamed, /its data stays in volume wiki_db/);
    await schedule();
    await run('compose -p wiki down');
    await run('backup run n', /^failed/);
    await operator.world.pass(5_000);
    await run('status', /flotilla backup rm n/);
  },
  'all images are saved, whichever node has them': async ({ operator, up, run }) => {
    const { registry, leader } = operator.cluster;
    for (const name of ['idle', 'gone', 'arm'])
      publish(registry, { name, tag: 'latest', version: 1, behaviour: 'serves', volumes: [] });
    // The worker gets another variant than the one whose ID the leader has pinned.
    const arm = registry.get('arm:latest');
    registry.set(arm.repoDigests[0], { ...arm, id: `sha256:${'a'.repeat(64)}` });
    await up({
      db: onWorker,
      arm: { image: 'arm:latest', ...on(`node.hostname!=${leader.machine.name}`) },
      idle: { image: 'idle:latest', scale: 0 },
      gone: { image: 'gone:latest', scale: 0 },
    });
    registry.delete(registry.get('gone:latest').repoDigests[0]);
    await run('compose -p wiki backup --init --all-images', /^ok[^]*lacks the image of gone/);
    const { images } = repository.manifests.at(-1);
    assert.deepEqual(
      Object.keys(images)
        .filter((name) => images[name].snapshot)
        .sort(),
      ['arm', 'db', 'idle'],
    );
    assert.notEqual(images.arm.id, arm.id);
  },
  'a partial backup pushes out no complete one': async ({ operator, world, up, run, schedule }) => {
    await up(
      { db: { ...db, ...on('node.role==manager') }, cache: { ...onWorker, volumes: ['cache:/c'] } },
      { db: {}, cache: {} },
    );
    await schedule('--keep 1');
    await run('backup run n');
    const machine = machineWith(operator, 'wiki_cache');
    machine.cutPower();
    await world.pass(10_000);
    for (const _ of [1, 2]) await run('backup run n', /^failed[^]*was saved.*lacks volume wiki_cache/);
    const listed = () =>
      repository.snapshots.flatMap(({ name, tags }) =>
        name === 'manifest' ? tags.includes('partial') : [],
      );
    assert.deepEqual(listed(), [false, true]);
    turnOn(operator, machine, 0);
    await world.pass(10_000);
    await run('compose -p copy restore --from wiki', /^ok[^]*is newer, but partial/);
    await run('backup run n');
    assert.deepEqual(listed(), [false]);
  },
  'an append-only or damaged repository is a problem until its fix': async ({
    world,
    up,
    run,
    schedule,
  }) => {
    const status = (expected: RegExp) => world.pass(5_000).then(() => run('status wiki', expected));
    await up({ db });
    await schedule('--keep 1');
    await status(/^ok[^]*scheduled backup: .*wiki_db[^]*restore: never/);
    repository.isAppendOnly = true;
    for (const _ of [1, 2]) await run('backup run n');
    await status(/warning[^]*can't remove the old ones/);
    await schedule('--keep all');
    repository.damage = 'ciphertext verification failed';
    await run('backup run n', /^failed/);
    await status(/1 problem[^]*critical[^]*a restore may fail/);
    repository.damage = null;
    await run('backup run n');
    await run('compose -p wiki restore');
    await status(/^ok[^]*scheduled backup: none[^]*restore: .* ago/);
  },
  'damage is a problem of each schedule with that repository': async ({ world, up, run, schedule }) => {
    const status = (expected: RegExp) => world.pass(5_000).then(() => run('status wiki', expected));
    await up({ db });
    await schedule('--rehearse --max-pause 90s');
    await run("backup schedule v --cron '0 3 1 6 *' --volume wiki_db --skip-read-back");
    await run('backup run n');
    repository.damage = 'ciphertext verification failed';
    await run('backup run n', /^failed/);
    const fixes = (await status(/2 problems[^]*restore: never/)).match(/backup schedule .* --repo /g);
    await run("backup schedule v --cron '0 4 1 6 *' --volume wiki_db --skip-read-back");
    await schedule("--rehearse --cron '0 4 1 6 *'");
    await status(/schedule n is damaged[^]*schedule v is damaged/);
    await run('backup run v', /^failed/);
    repository.damage = null;
    for (const [at, name] of ['n', 'v'].entries()) {
      await status(/schedule v is damaged/);
      await run(`${fixes[at]}/new`);
      await run(`backup run ${name}`);
    }
    await status(/No problems[^]*restore: .* ago/);
  },
  'the hint for a lost dump leaves the surviving volume alone': async ({
    operator,
    world,
    up,
    run,
    schedule,
    write,
    has,
  }) => {
    const web = { ...db, ...on('node.role==manager'), volumes: ['files:/f'] };
    const healthcheck = { test: ['CMD', 'true'] };
    await up(
      { db: { ...onWorker, healthcheck }, web },
      { db: { 'x-backup': { dump: 'dump', load: 'load' } }, files: {} },
    );
    await write('wiki_db', 'a');
    await schedule();
    await run('backup run n');
    await write('wiki_files', 'newer');
    operator.cluster.discard(machineWith(operator, 'wiki_db'));
    await world.pass(15_000);
    const [hint] = /flotilla service scale.*--load /.exec(await run('why wiki_db'));
    for (const line of `${hint}load`.split(/ && |; then: /)) await run(line.replace('flotilla ', ''));
    await has('wiki_db', 'a');
    await has('wiki_files', 'newer');
  },
  'a removed volume with a schedule can be put back, also on another node': async ({
    up,
    run,
    schedule,
    write,
    has,
  }) => {
    await up({ db: onWorker });
    await schedule();
    await write('wiki_db', 'a');
    await run(putBackIn(await run('compose -p wiki down -v')));
    assert.doesNotMatch(await up({ db: onWorker }), /WARN CLUSTER_(NAME|VOLUME)/);
    await has('wiki_db', 'a');
    await run('compose -p wiki down');
    const putBack = putBackIn(await run('volume rm wiki_db'));
    assert.doesNotMatch(await run('volume ls --all-nodes'), /wiki_db/);
    await run('volume ls --kept', /wiki_db.removed.* in [67] days/);
    assert.match(
      await up({ db: { ...db, ...on('node.role==manager') } }),
      /removed files are still kept/,
    );
    await write('wiki_db', 'b');
    const undo = putBackIn(await run(putBack));
    await has('wiki_db', 'a');
    await run(undo);
    await has('wiki_db', 'b');
    await run('volume put-back wiki_db', /not a kept volume/);
  },
  'anonymous volumes and those of a global service can be put back': async ({
    operator,
    up,
    run,
    schedule,
  }) => {
    const services = {
      logs: { ...db, deploy: { mode: 'global' } },
      cache: { ...onWorker, volumes: ['/a', '/b'] },
    };
    const eachVolume = async (visit) => {
      const { queries } = operator.cluster.leader.daemon.parts;
      const slot = `${queries.services('wiki').find((one) => one.name === 'cache').id}/1`;
      let count = 0;
      for (const machine of operator.cluster.machines)
        for (const { name, labels } of await machine.engine.volumes.list()) {
          if (name !== 'wiki_db' && labels[slotLabel] !== slot) continue;
          visit(await machine.entriesOf(name), `page ${labels[targetLabel] ?? machine.name}`);
          count += 1;
        }
      assert.equal(count, 5);
    };
    operator.oracle.globalServices.add('logs');
    await up(services);
    await schedule();
    await eachVolume((entries, name) => entries.add({ name, modifiedMs: 1 }));
    const lines = (await run('compose -p wiki down -v')).match(/volume put-back [\w.-]+/g);
    assert.doesNotMatch(await run('volume ls --all-nodes'), /wiki/);
    for (const line of lines.slice(0, 2)) await run(line);
    await run(lines.at(-1), /^failed[^]*of cache, which does not exist/);
    await up(services);
    for (const line of lines.slice(2)) await run(line);
    await eachVolume((entries, name) =>
      assert.ok(
        [...entries].some((one) => one.name === name),
        name,
      ),
    );
  },
  'the standby copy outlives `down -v` while the node is down': async ({
    operator,
    world,
    up,
    run,
    write,
    has,
  }) => {
    await up({ db: onWorker }, { db: { 'x-standby': { every: '5s' } } });
    await write('wiki_db', 'a');
    await world.pass(15_000);
    const machine = machineWith(operator, 'wiki_db');
    machine.cutPower();
    await world.pass(10_000);
    await run('compose -p wiki down -v', /put-back/);
    await world.pass(10_000);
    await has(/wiki_db.standby\S+/.exec(await run('volume ls --kept'))[0], 'a');
    turnOn(operator, machine, 0);
  },
  'a move onto a nearly full disk warns, and only leaves the last space alone': async ({
    operator,
    up,
    run,
  }) => {
    await up({ db: onWorker });
    const move = `volume move wiki_db ${machineWith(operator, 'wiki_db').name === 'n2' ? 'n3' : 'n2'}`;
    const before = { ...space };
    Object.assign(space, { freeBytes: 1, roomBytes: -5 });
    await run(move, /^failed[^]*plus a reserve/);
    space.freeBytes = 2;
    await run(move, /^ok[^]*nearly full/);
    Object.assign(space, before);
  },
  'a failover is a problem with its period of lost writes': async ({
    operator,
    world,
    up,
    run,
    write,
    has,
  }) => {
    await up({ db: onWorker }, { db: { 'x-standby': { every: '1h', failover: 'auto' } } });
    await world.pass(40_000);
    const machine = machineWith(operator, 'wiki_db');
    const writtenMs = machine.process.clock.nowMs();
    await write('wiki_db', 'lost');
    await world.pass(10_000);
    machine.cutPower();
    operator.oracle.forget(() => true);
    await world.pass(330_000);
    turnOn(operator, machine, 0);
    await world.pass(20_000);
    const said = /without the writes from (.*) until about (.*) \([^]*`flotilla (volume rm (.*))`/;
    const [, from, until, fix, former] = said.exec(await run('status wiki', said));
    const [beforeMs, afterMs] = [writtenMs - Date.parse(from), Date.parse(until) - writtenMs];
    assert.ok(
      beforeMs > 0 && beforeMs < 45_000 && afterMs > 0 && afterMs < 15_000,
      `${beforeMs} ${afterMs}`,
    );
    await has('wiki_db');
    await has(former, 'lost');
    await run(fix);
    await world.pass(5_000);
    await run('status wiki', /No problems/);
  },
  'a cache that defeats a failover is named': async ({ world, up, run }) => {
    const volumes = { db: { 'x-standby': { failover: 'auto' } } };
    await run('node update --availability pause n3');
    await up({ db: onWorker, cache: { ...onWorker, volumes: ['/c'] } }, volumes, {
      expected: /not enough: if n2 is lost, cache waits for/,
    });
    await run('node update --availability active n3');
    assert.doesNotMatch(await up({ db: onWorker }, volumes), /not enough/);
    await run('status wiki', /wait for its first standby copy/);
    await world.pass(20_000);
    await run('status wiki', /do without: none/);
  },
});
