import assert from 'node:assert/strict';
import { leaseMsMax } from '../../src/model/standby/lease.ts';
import { rebootMsMax } from '../../src/model/standby/policy.ts';
import { flotilla } from './operator.ts';
import { bringBack, lose } from './standbys.ts';
import { machineWith } from './volume-backups.ts';
import { db, on, wikiCases } from './wiki.ts';

// Promotions beside a machine that still runs the old container. The oracle notices a second writer.

const services = { db: { ...db, ...on('node.role==worker') } };
const promotion = 'volume promote --yes wiki_db';

export const writerCases = wikiCases({
  'a promotion ends if a writer is cut off before it has stopped': async ({ operator, world, up }) => {
    await up(services, { db: { 'x-standby': { every: '1h' } } });
    await world.pass(15_000);
    const machine = machineWith(operator, 'wiki_db');
    const onLine = (line: string): void => {
      if (line.includes('Stopping'))
        Object.assign(machine.outage, {
          inUntilMs: world.nowMs + 20_000,
          outUntilMs: world.nowMs + 20_000,
        });
    };
    assert.equal(await flotilla(operator, promotion, { onLine }), 'failed');
    assert.equal(machineWith(operator, 'wiki_db'), machine);
    await world.pass(30_000);
  },
  'a promotion warns of a writer on a node that is not down yet': async ({
    operator,
    world,
    up,
    run,
  }) => {
    await up(services, { db: { 'x-standby': { every: '1h' } } });
    await world.pass(15_000);
    const machine = machineWith(operator, 'wiki_db');
    lose(operator, machine, 'power');
    await run(promotion, /^ok[^]*Make sure that it is switched off/);
    await bringBack(operator, machine, 'power');
  },
  'a promotion ends if the node returns while it waits': async ({ operator, world, up, run }) => {
    await up(services, { db: { 'x-standby': { every: '1h', failover: 'auto' } } });
    await world.pass(15_000);
    const machine = machineWith(operator, 'wiki_db');
    lose(operator, machine, 'network');
    await world.pass(15_000);
    world.scheduler.after(15_000, () => void bringBack(operator, machine, 'network'));
    await run(promotion, /^failed[^]*Waiting[^]*has returned with the newer data/);
    await world.pass(30_000);
    assert.equal(machineWith(operator, 'wiki_db'), machine);
  },
  ...Object.fromEntries(
    (['daemon', 'network'] as const).map((loss) => [
      `a shorter delay that a node without its ${loss} has missed makes no second writer`,
      async ({ operator, world, up }) => {
        const standby = (delay: string) => ({
          db: { 'x-standby': { failover: 'auto', failover_after: delay } },
        });
        await up(services, standby('5m'));
        await world.pass(15_000);
        const machine = machineWith(operator, 'wiki_db');
        lose(operator, machine, loss);
        await up(services, standby('1m'), { expected: /./ });
        operator.oracle.giveUp(() => true);
        await world.pass(140_000, () => machineWith(operator, 'wiki_db') !== machine);
        assert.notEqual(machineWith(operator, 'wiki_db'), machine);
        await world.pass(15_000);
        await bringBack(operator, machine, loss);
      },
    ]),
  ),
  'a script that promotes two volumes in turn promotes once': async ({
    operator,
    world,
    up,
    run,
    write,
    has,
  }) => {
    const files = { ...services.db, volumes: ['files:/db'] };
    const standby = { 'x-standby': { every: '5s' } };
    await up({ ...services, files }, { db: standby, files: standby });
    const machine = machineWith(operator, 'wiki_db');
    if (machineWith(operator, 'wiki_files') !== machine)
      await run(`volume move wiki_files ${machine.name}`);
    await write('wiki_files', 'one');
    await world.pass(20_000);
    lose(operator, machine, 'power');
    await world.pass(10_000);
    await run(promotion, /^ok[^]*promoted with it: wiki_files/);
    await bringBack(operator, machine, 'power');
    await world.pass(60_000);
    await write('wiki_files', 'two');
    await run('volume promote --yes wiki_files', /^ok[^]*has already taken over/);
    await has('wiki_files', 'one', 'two');
  },
  'a drain names the standby copies of its node': async ({ world, up, run }) => {
    await up(services, { db: { 'x-standby': { every: '1h' } } });
    await world.pass(15_000);
    const [, node] = /wiki_db .* (n\d), /.exec(await run('volume ls --all-nodes'));
    await run(`node update --availability drain ${node}`, /has the standby copy of .*wiki_db/);
    await run(`node update --availability active ${node}`);
  },
  'a path fails over by itself, and status names the lost writes': async ({
    operator,
    world,
    up,
    run,
  }) => {
    const path = `${operator.directory}/pgdata`;
    const holder = () =>
      [...operator.cluster.machines].find(
        (one) => one.isRunning && one.runningContainers.some(({ service }) => service === 'pg'),
      );
    const pg = { ...db, volumes: ['./pgdata:/db'], 'x-standby': { every: '1h', failover: 'auto' } };
    await up({ pg }, {});
    const other = [...operator.cluster.machines].at(-1);
    await run(`volume move ./pgdata ${other.name}`);
    await world.pass(15_000);
    lose(operator, other, 'power');
    operator.oracle.giveUp(() => true);
    await world.pass(rebootMsMax + 60_000, () => holder() !== undefined);
    assert.ok(holder()?.binds.has(path));
    await bringBack(operator, other, 'power');
    await world.pass(60_000);
    assert.notEqual(holder(), other);
    await run('status', new RegExp(`pgdata on ${other.name} has these writes`));
    await run(`volume move ./pgdata ${other.name}`);
    await world.pass(15_000);
    assert.doesNotMatch(await run('status', /has taken over/), /pgdata on \S+ has these writes/);
    await run('volume accept-loss ./pgdata');
    await world.pass(15_000);
    assert.doesNotMatch(await run('status', /./), /has taken over/);
  },
  'a promotion waits for the lease of a writer whose daemon has died': async ({
    operator,
    world,
    up,
  }) => {
    await up(services, { db: { 'x-standby': { every: '1h', failover: 'auto' } } });
    await world.pass(15_000);
    const machine = machineWith(operator, 'wiki_db');
    lose(operator, machine, 'daemon');
    const lostMs = world.nowMs;
    operator.oracle.forget(({ into }) => into.source === 'wiki_db');
    let promotedMs = 0;
    const onLine = (line: string): void => {
      if (line.includes('Promoted')) promotedMs = world.nowMs;
    };
    assert.equal(await flotilla(operator, promotion, { waitsMs: leaseMsMax, onLine }), 'ok');
    assert.ok(promotedMs >= lostMs + leaseMsMax);
    await bringBack(operator, machine, 'daemon');
  },
});
