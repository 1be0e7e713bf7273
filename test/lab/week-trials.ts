import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import type { Lab } from './lab.ts';
import { release, shopHost } from './week-shop.ts';
import type { Company } from './week.ts';

// The weekend of `make lab-week`: nobody is at work, and a visitor sends a request every second.

const waitMsMax = 300_000;

/** Keeps the answers that a host gives. */
function visit({ curl }: Company, host: string) {
  const answers: string[] = [];
  const ask = async () =>
    answers.push(await curl('-kL', '-m', '5', '-H', `Host: ${host}`, 'http://127.0.0.1/'));
  const timer = setInterval(() => void ask(), 1000);
  /** Returns the time from which several answers in a row have begun with this text. */
  const until = async (text: string): Promise<number> => {
    const from = answers.length;
    const isSteady = () =>
      answers.length >= from + 5 && answers.slice(-5).every((one) => one.startsWith(text));
    for (const endMs = Date.now() + waitMsMax; !isSteady(); await sleep(100))
      assert.ok(Date.now() < endMs, `${host} does not answer ${text}: ${answers.slice(-5).join()}`);
    return Date.now() - 4000;
  };
  return { answers, until, [Symbol.dispose]: () => clearInterval(timer) };
}

function report(what: string, ms: number, goalS: number): void {
  console.log(`${what} after ${Math.round(ms / 1000)} s (goal: ${goalS} s)`);
}

export async function badVersions(company: Company): Promise<void> {
  const { repository, run, desk } = company;
  using visitor = visit(company, shopHost);
  await company.expectRun(await repository.push(release('saturday')), 'deployed');
  for (const [flaw, goalS, lastLine] of [
    ['only-errors', 45, 'no such template'],
    ['crashes-after-10', 60, 'out of handles'],
    ['crashes-after-40', 150, 'out of handles'],
  ] as const) {
    await visitor.until('saturday');
    const commit = await repository.push(release(flaw, flaw));
    assert.match(await company.expectRun(commit, 'deployed'), /On trial for 5 minutes/);
    const deployedMs = Date.now();
    report(`${flaw}: the former version serves`, (await visitor.until('saturday')) - deployedMs, goalS);
    assert.match(
      await company.expectRun(commit, 'failed'),
      new RegExp(`failed its trial.*${lastLine}`, 's'),
    );
    const { stdout } = await desk.run(['status', 'shop']);
    console.log(stdout);
    assert.match(stdout, /has failed its trial/);
  }
  assert.equal((await run('compose -p shop history')).match(/its trial has failed/g)?.length, 3);
  const migrations = await company.rows('select version from migrations');
  assert.deepEqual(migrations.slice(-4), [
    'saturday',
    'only-errors',
    'crashes-after-10',
    'crashes-after-40',
  ]);
}

export async function hungServer(company: Company): Promise<void> {
  const { desk, run } = company;
  const [cwd, host] = [join(desk.dir, 'blog'), 'blog.localhost'];
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{"scripts": {"start": "node server.js"}}');
  writeFileSync(
    join(cwd, 'server.js'),
    `process.on('SIGTERM', () => process.exit());
    require('http').createServer(({ url }, response) => { while (url === '/hang'); response.end('blog'); })
      .listen(process.env.PORT);`,
  );
  await desk.ok(['deploy'], { cwd, env: { DOCKER_CONFIG: desk.dir }, timeoutMs: waitMsMax });
  await run(`ingress add blog ${host}`);
  using visitor = visit(company, host);
  await visitor.until('blog');
  await company.curl('-kL', '-m', '1', '-H', `Host: ${host}`, 'http://127.0.0.1/hang');
  await eventually(
    () => run('compose -p blog ps'),
    (text) => text.includes('unhealthy'),
    waitMsMax,
  );
  const unhealthyMs = Date.now();
  report('a server that hangs serves again', (await visitor.until('blog')) - unhealthyMs, 30);
  await run('compose -p blog down');
}

/** This version fails every request while it has no database. */
export async function goodVersion(company: Company, lab: Lab): Promise<void> {
  const { repository, run, desk } = company;
  using visitor = visit(company, shopHost);
  const nodeOf = (service: string) =>
    run(`service ps shop_${service} --filter desired-state=running --format {{.Node}}`);
  const used = `${await nodeOf('db')}${await nodeOf('web')}`.split('\n');
  const lost = lab.machines.find(({ name }) => name === used.find((one) => one !== desk.name));
  assert.ok(lost !== undefined);
  const faults = {
    'a stopped database': [() => run('compose -p shop stop db'), () => run('compose -p shop start db')],
    [`the loss of ${lost.name}`]: [
      () => lost.powerOff(),
      () => lost.powerOn().then(() => lost.run(['info'])),
    ],
  };
  for (const [name, [begin, end]] of Object.entries(faults)) {
    await company.expectRun(await repository.push(release(name, 'needs-database')), 'deployed');
    const from = visitor.answers.length;
    await begin();
    await sleep(50_000);
    await end();
    await visitor.until(name);
    await sleep(40_000);
    assert.match(await run('compose -p shop history'), /it is on trial/);
    await visitor.until(name);
    const failed = visitor.answers.slice(from).filter((one) => !one.startsWith(name));
    console.log(`a good version stays after ${name}, which has failed ${failed.length} requests`);
  }
}
