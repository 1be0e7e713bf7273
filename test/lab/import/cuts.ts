import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../e2e/product/world.ts';
import { importDocker, inside, type Scene, type Site, writeFiles } from './site.ts';

const mounts = {
  named: ', "data:/var/lib/postgresql/data"',
  anonymous: '',
  path: ', "./db:/var/lib/postgresql/data"',
};
const databases = Object.keys(mounts);

// Both engines mount ./out. A server holds a lock there as long as it runs, and the writer notes each confirmed row.
const compose = `services:
${Object.entries(mounts)
  .map(
    ([name, mount]) => `  ${name}:
    image: postgres:15
    restart: always
    environment: {POSTGRES_PASSWORD: example}
    command: [sh, -c, 'exec 9>/out/${name}.lock; flock -n 9 || echo ${name} >>/out/twice; exec docker-entrypoint.sh postgres']
    volumes: ["./out:/out"${mount}]`,
  )
  .join('\n')}
  writer:
    image: postgres:15
    restart: always
    init: true
    environment: {PGPASSWORD: example, PGUSER: postgres, PGCONNECT_TIMEOUT: 2}
    volumes: ["./out:/out"]
    command: [sh, /out/write.sh]
volumes: {data: {}}
`;
const write = `for db in ${databases.join(' ')}; do
  while sleep 0.5; do
    printf '%s\\n' 'create table if not exists rows (id uuid);' \\
      'insert into rows values (gen_random_uuid()) returning id \\watch 0.05' | psql -h $db -qAt >>/out/$db
  done &
done
wait`;

/** The lines that begin the steps. */
const steps = {
  shop: [
    /shop_data +Copying/,
    /Catching up/,
    /Docker's shop +Stopping/,
    /Docker's shop +Stopped/,
    /Container .* Created/,
    /Fetching/,
    /Replacing/,
    /Replaced/,
    /shop +Restored/,
    /Container .* Started/,
  ],
  '--undo shop': [
    /Copying/,
    /Container .* Stopping/,
    /Returning/,
    /Returned/,
    /Container .* Remov/,
    /Docker's shop +Starting/,
    /Docker's shop +Started/,
  ],
};

type Fault = (site: Site, ended: Promise<unknown>) => Promise<void>;

const faults: Record<string, Fault> = {
  power: async ({ machine, docker }) => {
    await machine.powerOff();
    await machine.powerOn();
    // Docker comes first, and has every chance to revive its containers.
    await docker.boot();
  },
  'ctrl-c': async ({ machine }, ended) => {
    machine.shell(`kill -INT "$(cat ${machine.dir}/command.pid)" || true`);
    await ended;
  },
};

export const cuts: Record<string, Scene> = Object.fromEntries(
  Object.entries(faults).map(([name, fault]) => [
    name,
    { run: (site: Site) => cutEachStep(site, fault) },
  ]),
);

async function cutEachStep(site: Site, fault: Fault): Promise<void> {
  const out = Object.fromEntries([...databases, 'twice'].map((name) => [`out/${name}`, '']));
  const cwd = writeFiles(site, 'shop', { 'compose.yaml': compose, 'out/write.sh': write, ...out });
  await site.docker.ok(['compose', 'up', '-d'], { cwd });
  let { isMoved } = await verify(site);
  for (const [words, lines] of Object.entries(steps))
    for (const line of lines) {
      if (isMoved === (words === 'shop')) {
        await importDocker(site, isMoved ? '--undo shop' : 'shop');
        await verify(site);
      }
      await interrupt(site, { words, line, fault });
      const found = await verify(site);
      ({ isMoved } = found);
      console.log(
        `  ${words}, at ${line.source}: in ${isMoved ? 'Flotilla' : 'Docker'}, with all ${found.count} rows`,
      );
      // Each round leaves former files on both sides.
      site.machine.shell(`rm -rf ${site.machine.dir}/docker/data/volumes/*/_data.replaced-*`);
    }
}

async function interrupt(
  site: Site,
  { words, line, fault }: { words: string; line: RegExp; fault: Fault },
): Promise<void> {
  const child = site.machine.start([
    'sh',
    '-c',
    `echo $$ >command.pid; exec flotilla import-docker ${words} 2>&1`,
  ]);
  const ended = new Promise((resolve) => child.on('close', resolve));
  let printed = '';
  await Promise.race([
    ended,
    new Promise((resolve) =>
      child.stdout?.on('data', (chunk) => line.test((printed += chunk)) && resolve(null)),
    ),
  ]);
  assert.match(printed, line);
  await fault(site, ended);
  if (process.env['VERBOSE']) console.log(printed);
}

/** Without any help, one engine takes writes again, and has every confirmed row. */
async function verify(site: Site): Promise<{ isMoved: boolean; count: number }> {
  const { machine, docker } = site;
  const read = (name: string): string => readFileSync(join(machine.dir, 'shop/out', name), 'utf8');
  const confirmed = (name: string): string[] => read(name).match(/^[\w-]{36}$/gm) ?? [];
  const list = await eventually(
    () => machine.ok(['import-docker']),
    (text) => /possible|moved/.test(text),
    180_000,
  );
  const isMoved = list.includes('moved');
  const [owner, other] = isMoved ? [machine, docker] : [docker, machine];
  let count = 0;
  for (const name of databases) {
    const { length } = confirmed(name);
    const rows = await eventually(
      async () => confirmed(name),
      (now) => now.length > length + 2,
      180_000,
    );
    const stored = new Set(
      (await inside(owner, `shop-${name}`, 'psql -U postgres -Atc "table rows"')).split('\n'),
    );
    assert.deepEqual(
      rows.filter((one) => !stored.has(one)),
      [],
      `${name} has lost rows`,
    );
    count += rows.length;
  }
  assert.equal(await other.ok(['ps', '-q']), '', 'both engines have running containers');
  assert.equal(read('twice'), '', 'a database has run twice');
  const policy = await docker.ok(['inspect', '-f', '{{.HostConfig.RestartPolicy.Name}}', 'shop-path-1']);
  assert.equal(policy.trim(), isMoved ? 'no' : 'always');
  return { isMoved, count };
}
