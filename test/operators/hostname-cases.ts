import assert from 'node:assert/strict';
import type { Operator } from './operator.ts';
import { machineWith } from './volume-backups.ts';
import { db, wikiCases } from './wiki.ts';

function hostnameOf({ cluster }: Operator, container: string): string {
  const names = [...cluster.machines].flatMap(({ engine }) =>
    engine.containers
      .list()
      .flatMap(({ id, name, state }) =>
        name === container && state === 'running' ? engine.containers.spec(id)?.hostname : [],
      ),
  );
  assert.equal(names.length, 1, `${container} runs once`);
  return names[0];
}

export const hostnameCases = wikiCases({
  'a host name stays with its data': async ({ operator, world, up, run }) => {
    const services = { db, cache: { ...db, volumes: ['/c'] }, web: { image: db.image } };
    const deploy = () => up(services, { db: { 'x-standby': { every: '1m' } } });
    const names = () => ['wiki-db-1', 'wiki-cache-1'].map((one) => hostnameOf(operator, one));
    await deploy();
    const [first, ofWeb] = [names(), hostnameOf(operator, 'wiki-web-1')];
    const other = [...operator.cluster.machines].find((one) => one !== machineWith(operator, 'wiki_db'));
    for (const lines of [
      ['compose -f wiki.yaml -p wiki up -d --force-recreate'],
      [`volume move wiki_db ${other.name}`],
      ['volume promote --yes wiki_db'],
      ['service scale wiki_db=0 wiki_cache=0', 'service scale wiki_db=1 wiki_cache=1'],
      ['compose -p wiki backup --init', 'compose -p wiki down -v', 'compose -p wiki restore'],
      ['compose -p wiki down', 'compose -f wiki.yaml -p wiki up -d'],
    ]) {
      if (lines[0].includes('promote')) await world.pass(70_000);
      for (const line of lines) await run(line);
      assert.deepEqual(names(), first, lines.join());
    }
    assert.notEqual(hostnameOf(operator, 'wiki-web-1'), ofWeb);
  },
  "the host name of a container with Docker's socket is its ID": async ({ operator, up, run }) => {
    await up({ db: { ...db, volumes: [...db.volumes, '/var/run/docker.sock:/var/run/docker.sock'] } });
    for (const line of ['backup --init', 'up -d --force-recreate', 'restore']) {
      await run(`compose -f wiki.yaml -p wiki ${line}`);
      await run(`inspect --format {{.Name}} ${hostnameOf(operator, 'wiki-db-1')}`, /^ok[^]*wiki-db-1/);
    }
  },
  'data that is not restored keeps its host name': async ({ operator, up, run }) => {
    const services = { db, queue: { ...db, volumes: ['queue:/db'] } };
    for (const name of ['wiki', 'copy'])
      await up(services, { db: {}, queue: { 'x-backup': false } }, { name });
    const own = hostnameOf(operator, 'copy-queue-1');
    for (const line of ['wiki backup --init', 'copy restore --from wiki'])
      await run(`compose -p ${line}`);
    assert.equal(hostnameOf(operator, 'copy-queue-1'), own);
  },
  'restored files bring their host name, and those that are put back do': async ({
    operator,
    up,
    run,
    write,
  }) => {
    for (const name of ['wiki', 'copy']) await up({ db }, { db: {} }, { name });
    await write('copy_db', 'a');
    const [saved, own] = ['wiki-db-1', 'copy-db-1'].map((one) => hostnameOf(operator, one));
    for (const [backup, restore] of [
      ['volume backup --init wiki_db', 'volume restore --from wiki_db copy_db'],
      ['compose -p wiki backup', 'compose -p copy restore --from wiki'],
    ]) {
      await run(backup);
      const [kept] = /copy_db\.replaced-[\w-]+/.exec(await run(restore));
      assert.equal(hostnameOf(operator, 'copy-db-1'), saved);
      await run(`volume put-back ${kept}`);
      assert.equal(hostnameOf(operator, 'copy-db-1'), own);
    }
  },
});
