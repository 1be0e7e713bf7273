import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { print, timed } from '../demo-print.ts';
import { installDocker } from '../docker.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { s3Command, s3Login, s3Port } from '../s3-server.ts';
import { startSwarm } from '../start-swarm.ts';
import { patiently } from './application.ts';
import { companyFiles } from './company-files.ts';

type Engine = Pick<Machine, 'ok'>;

const projects = ['shop', 'edge'];
const rarely = ['--cron', '0 0 29 2 *'];

/**
 * A company comes from Docker, grows to two machines, schedules backups to an S3 server, and loses both machines. It
 * returns on one new machine, and then on another one with Ctrl-C at each step. VERBOSE=1 shows all output.
 */
export async function playCompany(lab: Lab): Promise<void> {
  const [first, second, heir, impatient, storage] = lab.machines;
  const env = {
    ...s3Login,
    RESTIC_REPOSITORY: `s3:http://${storage.address}:${s3Port}/backups`,
    RESTIC_PASSWORD: 'example',
  };
  const company = new Company(env);
  const step = (name: string, action: () => Promise<unknown>) => timed(() => action().then(() => name));
  const s3Dir = join(storage.dir, 's3');
  const s3 = storage.start(await s3Command(s3Dir, storage.address), { cwd: s3Dir });
  for (const output of [s3.stdout, s3.stderr]) output.resume();
  for (const machine of [first, second, heir, impatient]) mountDisks(machine);
  for (const [path, text] of Object.entries(companyFiles)) {
    mkdirSync(dirname(first.pathOnHost(path)), { recursive: true });
    writeFileSync(first.pathOnHost(path), text);
  }

  const docker = await installDocker(first);
  await step('started', async () => {
    await docker.ok(['network', 'create', 'proxy']);
    for (const name of projects)
      await docker.ok(['compose', '--project-directory', `/srv/${name}`, 'up', '-d', '--wait']);
    await company.write(first, 'docker', docker);
  });
  await step('imported', async () => {
    await company.run(first, 'import-docker shop edge');
    await company.run(first, 'import-docker --finish shop edge');
    await startSwarm([first, second]);
    await company.verify(first);
  });
  await step('saved', async () => {
    for (const name of projects)
      await company.run(first, `backup schedule ${name} --application ${name} --init`, ...rarely);
    await company.run(first, 'backup schedule state --store-snapshot', ...rarely);
    // Redis has this word only in its memory.
    await company.write(first, 'flotilla');
    await company.run(first, 'backup run shop');
    // Only the newer backup of the shared uploads has this one.
    first.shell('echo late >/srv/uploads/late');
    for (const name of ['edge', 'state']) await company.run(first, `backup run ${name}`);
    await Promise.all([first.powerOff(), second.powerOff()]);
  });
  await step('recovered', async () => {
    for (const line of ['store restore', 'swarm init', 'backup recover --yes'])
      await company.run(heir, line);
    await company.verifyRecovery(heir);
    await heir.powerOff();
  });
  await step('recovered with Ctrl-C at each step', async () => {
    for (const line of ['store restore', 'swarm init']) await company.run(impatient, line);
    await company.recoverWithInterruptions(impatient);
    await company.verifyRecovery(impatient);
  });
  await step('deployed and saved again', async () => {
    for (const name of projects) {
      await company.run(impatient, `compose --project-directory /srv/${name} up --wait`);
      await company.run(impatient, `backup run ${name}`);
    }
    await company.verifyRecovery(impatient);
  });
}

/** Its own /srv, with a new disk for the database. */
function mountDisks(machine: Machine): void {
  machine.shell(`set -e; cd ${machine.dir}; mkdir srv; mount --bind srv /srv; mkdir -p /srv/shop/pgdata
    truncate -s 1G pgdata; mkfs.ext4 -q pgdata; mount -o loop pgdata /srv/shop/pgdata`);
}

/** What reads the words of each container with data. */
const readers = {
  'shop-db-1': 'psql -U postgres -Atc "table words"',
  'shop-cache-1': 'redis-cli smembers words',
  'shop-web-1': `node -e "fetch('http://127.0.0.1:3000').then((one) => one.text()).then(console.log)"`,
  'edge-proxy-1': 'ls /uploads',
};

class Company {
  readonly #env: Record<string, string>;
  readonly #words: string[] = [];

  constructor(env: Record<string, string>) {
    this.#env = env;
  }

  async run(machine: Machine, line: string, ...more: string[]): Promise<string> {
    const ran = await machine.run([...line.split(' '), ...more], { env: this.#env, timeoutMs: 600_000 });
    const text = `$ flotilla ${line}\n${ran.stderr}${ran.stdout}`;
    if (process.env['VERBOSE']) print(text);
    assert.equal(ran.code, 0, text);
    return text;
  }

  async write(machine: Machine, word: string, engine: Engine = machine): Promise<void> {
    const sql = `create table if not exists words (word text); insert into words values ('${word}')`;
    await engine.ok(['exec', 'shop-db-1', 'psql', '-U', 'postgres', '-c', sql]);
    await engine.ok(['exec', 'shop-cache-1', 'redis-cli', 'sadd', 'words', word]);
    await patiently(async () => visit(machine, 'shop.test', `/${word} -X PUT`));
    this.#words.push(word);
  }

  /** Every site answers, and every word is everywhere. */
  async verify(machine: Machine): Promise<void> {
    await patiently(async () => {
      assert.equal(visit(machine, 'www.test'), 'welcome');
      for (const host of ['shop.test', 'files.test']) this.#requireWords(host, visit(machine, host));
      for (const [name, script] of Object.entries(readers))
        this.#requireWords(name, await machine.ok(['exec', name, 'sh', '-c', script]));
    }, 60_000);
  }

  async verifyRecovery(machine: Machine): Promise<void> {
    await this.verify(machine);
    machine.shell('mountpoint /srv/shop/pgdata && test -f /srv/shop/pgdata/15/PG_VERSION');
    assert.equal(visit(machine, 'files.test', '/late'), 'late\n');
    // Both projects still have the same directory.
    await machine.ok(['exec', 'shop-web-1', 'sh', '-c', 'echo new >/uploads/probe']);
    assert.equal(visit(machine, 'files.test', '/probe'), 'new\n');
    machine.shell('rm /srv/uploads/probe');
    assert.doesNotMatch(await this.run(machine, 'backup ls'), /paused/);
    await patiently(async () => assert.match(await this.run(machine, 'status'), /No problems/), 30_000);
  }

  /** Repeats `backup recover`, and presses Ctrl-C at the first line that no run before has printed. */
  async recoverWithInterruptions(machine: Machine): Promise<void> {
    const seen = new Set<string>();
    while (/paused/.test(await machine.ok(['backup', 'ls']))) {
      const { stdout } = await machine.run(['status']);
      assert.match(stdout, /backup recover/);
      const script = 'echo $$ >command.pid; exec flotilla backup recover --yes 2>&1';
      const child = machine.start(['sh', '-c', script]);
      const ended = once(child, 'close');
      const lines: string[] = [];
      let isInterrupted = false;
      for await (const line of createInterface(child.stdout)) {
        lines.push(line);
        // IDs and times differ between runs, and the lines of a plan come at once.
        const step = line.replace(/(?<=Plan):.*|\S*\d\S*/g, '').trim();
        if (isInterrupted || seen.has(step) || !/^\s*[A-Z]/.test(line)) continue;
        seen.add(step);
        isInterrupted = true;
        machine.shell(`kill -INT "$(cat ${machine.dir}/command.pid)" || true`);
        print(`           Ctrl-C at: ${line.trim()}`);
      }
      const [code] = await ended;
      if (process.env['VERBOSE']) print(lines.join('\n'));
      assert.ok(code === 0 || (isInterrupted && code === 130), `exit code ${code}\n${lines.join('\n')}`);
      await this.#requireNothingEmpty(machine);
    }
  }

  async #requireNothingEmpty(machine: Machine): Promise<void> {
    await patiently(async () => {
      const running = (await machine.ok(['ps', '--format', '{{.Names}}'])).split('\n');
      for (const [name, script] of Object.entries(readers))
        if (running.includes(name))
          this.#requireWords(name, await machine.ok(['exec', name, 'sh', '-c', script]));
    }, 30_000);
  }

  #requireWords(place: string, text: string): void {
    for (const word of this.#words) assert.ok(text.includes(word), `${place} lacks "${word}": ${text}`);
  }
}

function visit(machine: Machine, host: string, request = '/'): string {
  return machine.shell(`curl -fsS -m 10 -H 'Host: ${host}' http://${machine.address}:8080${request}`);
}
