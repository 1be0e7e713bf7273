import assert from 'node:assert/strict';
import { copyRecords } from '../../src/model/backups/records.ts';
import { backUp, restore } from './backups.ts';
import { files } from './memory-files.ts';
import { machineWith } from './volume-backups.ts';
import { db, on, wikiCases } from './wiki.ts';

export const planCases = wikiCases({
  'a restore shows its plan, and leaves newer variables alone': async ({ up, run, write, has }) => {
    await run('env set wiki KEY=leaked OLD=1');
    await run('env set wiki --for previews --inherit KEY');
    await up({ db });
    await run('compose -p wiki backup --init');
    for (const line of ['set wiki KEY=rotated', 'rm wiki OLD', 'rm wiki --for previews KEY'])
      await run(`env ${line}`);
    assert.doesNotMatch(await run('compose -p wiki restore --dry-run'), /Settings/);
    await up({ db: { ...db, environment: { V: '9' } }, web: { image: db.image } });
    await write('wiki_db', 'later');
    await run(
      'compose -p wiki restore --dry-run',
      /^ok[^]*backup: KEY[^]*wiki_db +gets the files[^]*added: OLD[^]*change: environment.V\n[^]*web +is removed/,
    );
    await run(
      'compose -p wiki restore --dry-run',
      /differ from the backup.*: wiki.yaml .*source -o DIR/,
    );
    await run('compose -p wiki restore --load cat', /has no dump/);
    await has('wiki_db', 'later');
    await run('compose -p wiki restore --data-only', /^ok[^]*wiki-web-1 +(Started|Healthy)/);
    await has('wiki_db');
    await run('compose -p wiki restore');
    await run('env ls wiki', /rotated[^]*OLD/);
    assert.doesNotMatch(await run('env ls wiki --for previews'), /KEY/);
  },
  'an application of its own only gets the data of another': async ({ up, run, write, has }) => {
    await run('env set wiki KEY=live');
    await run('env set copy KEY=sandbox');
    await up({ db });
    await write('wiki_db', 'a');
    await run('compose -p wiki backup --init');
    await run(
      'compose -p copy restore --from wiki --dry-run',
      /^ok[^]*has stored variables[^]*keys of wiki/,
    );
    await up({ db }, { db: { name: 'staged' } }, { name: 'copy' });
    await run('compose -p copy restore --from wiki', /^ok[^]*only gets the data/);
    await has('staged', 'a');
    await run('env ls copy', /sandbox/);
    for (const line of ['compose -p copy down', 'env rm copy KEY']) await run(line);
    await run('compose -p copy restore --from wiki', /^failed[^]*volumes of its own/);
    for (const verb of ['down -v', 'create', 'rm -f']) await run(`compose -f wiki.yaml -p copy ${verb}`);
    assert.doesNotMatch(
      await run('compose -p copy restore --from wiki', /^failed[^]*volumes of its own/),
      /WARN/,
    );
    await run('compose -f wiki.yaml -p copy create');
    await run('compose -p copy restore --from wiki', /^ok[^]*only gets the data/);
    assert.doesNotMatch(await run('env ls copy'), /KEY/);
  },
  'a copy is made again after the original has changed the variables that the last copy left': async ({
    up,
    run,
    write,
    has,
  }) => {
    await up({ db });
    await write('wiki_db', 'a');
    await run('compose -p wiki backup --init');
    // Version 0.3.0 kept no record of a copy, so only its variables are left.
    await run('env set copy KEY=first');
    await run('env set wiki KEY=second');
    await run('compose -p wiki backup');
    await run('compose -p copy restore --from wiki', /^ok[^]*copy has stored variables/);
    await has('copy_db', 'a');
  },
  'a proved restore outlasts `down`, but does not count for other data under the same name': async ({
    up,
    run,
    world,
    write,
  }) => {
    await up({ db });
    await write('wiki_db', 'a');
    await run('compose -p wiki backup --init');
    await run('compose -p wiki restore');
    await world.pass(5_000);
    await run('compose -p wiki down');
    await up({ db });
    await run('status wiki', /Last proved restore: .* ago/);
    await run('compose -p wiki down -v');
    await up({ other: db });
    await run('status wiki', /Last proved restore: never/);
  },
  'a plan names another password, and newer files that are kept': async ({
    up,
    run,
    schedule,
    world,
  }) => {
    const having = (password: string) => ({ db: { ...db, environment: { DB_PASSWORD: password } } });
    await up(having('live'));
    await schedule();
    await run('backup run n');
    await up(having('sandbox'), undefined, { name: 'copy' });
    await run('compose -p copy restore --from wiki --dry-run', /^ok[^]*db had a different DB_PASSWORD/);
    assert.doesNotMatch(await run('compose -p wiki restore --data-only --dry-run'), /different|newer/);
    await world.pass(5_000);
    await run('compose -p wiki down -v');
    await run('compose -p wiki restore --dry-run', /^ok[^]*newer files[^]*put-back wiki_db.removed/);
  },
  'a plan names another password in a secret': async ({ run }) => {
    const services = {
      db: { ...db, secrets: ['pw'], environment: { DB_PASSWORD_FILE: '/run/secrets/pw' } },
    };
    files.set(
      '/srv/pw.yaml',
      JSON.stringify({ services, volumes: { db: {} }, secrets: { pw: { file: '/srv/pw' } } }),
    );
    for (const name of ['wiki', 'copy']) {
      files.set('/srv/pw', name);
      await run(`compose -f /srv/pw.yaml -p ${name} up -d`);
    }
    await run('compose -p wiki backup --init');
    await run('compose -p copy restore --from wiki --dry-run', /^ok[^]*different DB_PASSWORD_FILE/);
    assert.doesNotMatch(await run('compose -p wiki restore --data-only --dry-run'), /different/);
  },
  'a restore puts data back on the node that had it': async ({ operator, up, run }) => {
    const names = ['one', 'two', 'three'];
    const each = (make) => Object.fromEntries(names.map((name) => [name, make(name)]));
    const nodes = () => names.map((name) => machineWith(operator, `wiki_${name}`).name);
    await up({ db });
    const first = machineWith(operator, 'wiki_db').name;
    for (const keys of [on(`node.hostname==${first}`), {}])
      await up(
        each((name) => ({ ...db, volumes: [`${name}:/db`], ...keys })),
        each(() => ({})),
      );
    for (const line of ['backup --init', 'down -v', 'restore']) await run(`compose -p wiki ${line}`);
    assert.deepEqual(nodes(), [first, first, first]);
  },
  'a copy that is down is made again, unless it has had a file of its own': async ({ up, run }) => {
    const copy = 'compose -p copy restore --from wiki';
    await run('env set wiki KEY=live');
    await up({ db });
    for (const line of ['compose -p wiki backup --init', copy, 'compose -p copy down', copy])
      await run(line);
    await up({ db }, undefined, { name: 'copy' });
    await run('compose -p copy down');
    await run(copy, /^failed[^]*volumes of its own/);
    await run('compose -p copy down -v');
    await run(copy);
  },
  'a copy stays isolated when it is restored again': async ({ up, run }) => {
    const copy = 'restore --from wiki';
    await up({ db });
    await run('compose -p wiki backup --init');
    for (const lines of [[copy, `${copy} --isolated`], [copy], ['down', copy], ['backup', 'restore']]) {
      for (const line of lines) await run(`compose -p copy ${line}`);
      await run('network inspect copy_default', /"Internal": true/);
    }
    await run('network create -d overlay --attachable open');
    const networks = { default: { name: 'open', external: true } };
    files.set('/srv/open.yaml', JSON.stringify({ services: { db }, volumes: { db: {} }, networks }));
    await run('compose -f /srv/open.yaml -p copy up -d', /^failed[^]*open allows outgoing/);
    for (const line of ['down -v', copy]) await run(`compose -p copy ${line}`);
    await run('network inspect copy_default', /"Internal": false/);
  },
  'a copy of version 0.3.0 is replaced as a whole': async ({ operator, up, run }) => {
    await up({ db });
    await run('compose -p wiki backup --init');
    await run('compose -p copy restore --from wiki');
    const { records } = operator.cluster.leader.daemon.parts.manager;
    const forget = () => void records.edit((table) => table.remove(copyRecords, 'copy'));
    forget();
    await run('compose -p copy down');
    await run('compose -p copy restore --from wiki', /^ok[^]*from an earlier version[^]*copy-db-1/);
    forget();
    await up({ db, web: { image: db.image } });
    await run('compose -p wiki backup');
    await run('compose -p copy restore --from wiki', /^ok[^]*copy-web-1/);
  },
  "a copy refuses the original's file until it is removed": async ({ up, run }) => {
    const volumes = { db: { name: 'pages' } };
    await up({ db }, volumes);
    await run('compose -p wiki backup --init');
    await run('compose -p copy restore --from wiki');
    await up({ db }, volumes, { name: 'copy', expected: /^failed[^]*restored copy of wiki.*pages/ });
    await up({ db }, { db: {} }, { name: 'copy' });
    await run('compose -p copy down -v');
    await up({ db }, volumes, { name: 'copy' });
  },
  'a copy stays isolated when it is deployed from a file': async ({ up, run }) => {
    await up({ db });
    await run('compose -p wiki backup --init');
    await run('compose -p copy restore --from wiki --isolated');
    await up({ db: { ...db, network_mode: 'host' } }, undefined, {
      name: 'copy',
      expected: /^failed[^]*network host/,
    });
    await up({ db }, undefined, { name: 'copy' });
    await run('network inspect copy_default', /"Internal": true[^]*copy-of/);
    await run('compose -p copy down -v');
    await up({ db }, undefined, { name: 'copy' });
    assert.doesNotMatch(await run('network inspect copy_default'), /"Internal": true|copy-of/);
  },
  'the directory that a restore has replaced is only deployed under a new name': async ({
    operator,
    up,
    run,
  }) => {
    await up({ db });
    const file = `${operator.directory}.replaced-2026-03-01-0a1b2c/wiki.yaml`;
    files.set(file, JSON.stringify({ services: { web: { image: db.image } } }));
    for (const flags of ['', ' -p wiki'])
      await run(`compose -f ${file}${flags} up -d`, /^failed[^]*from before a restore/);
    await run(`compose -f ${file} -p copy up -d`);
  },
  'a rehearsal proves the restore, and leaves nothing': async ({ world, up, run, schedule, write }) => {
    await up({ db });
    await write('wiki_db', 'a');
    await schedule('--rehearse');
    await run('backup run n', /^ok[^]*was rehearsed/);
    await world.pass(10_000);
    await run('status wiki', /^ok[^]*restore: .* ago/);
    for (const line of ['status', 'volume ls --all-nodes'])
      assert.doesNotMatch(await run(line), /rehearsal/);
  },
  'one command recovers the data of all lost nodes': async ({
    operator,
    up,
    run,
    schedule,
    write,
    has,
  }) => {
    await up({ db, cache: { ...db, volumes: ['/c'] } }, { db: { 'x-standby': {} } });
    await up({ notes: db }, { db: {} }, { name: 'copy' });
    await schedule();
    await run("backup schedule v --cron '0 3 1 6 *' --volume copy_db");
    for (const volume of ['wiki_db', 'copy_db']) await write(volume, 'a');
    for (const name of ['n', 'v']) await run(`backup run ${name}`);
    await run('backup recover -y', /no backup schedule waits/);
    await backUp(operator);
    await restore(operator, undefined, async () => {
      await operator.world.pass(20_000);
      const fixes = (await run('status', /^failed/)).match(/fix: .*/g);
      assert.equal(fixes.length, 1);
      assert.match(fixes[0], /flotilla backup recover/);
      assert.doesNotMatch(await run('why wiki_db'), /volume promote/);
      await run('backup recover -y', /^ok[^]*app is stopped/);
    });
    for (const volume of ['wiki_db', 'copy_db']) await has(volume, 'a');
    await operator.world.pass(5_000);
    await run('status', /copy +ok +1\/1[^]*wiki .* 2\/2/);
    assert.doesNotMatch(await run('backup ls'), /paused/);
  },
});
