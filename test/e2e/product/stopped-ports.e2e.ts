import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeWorld, type Ran, type World } from './world.ts';

let world: World;
const port = 20_000;
beforeAll(async () => {
  world = await makeWorld();
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

test(
  "a stopped application releases its port to another one, and can't get it back while that is running",
  { timeout: 120_000 },
  async () => {
    const project = (name: string, hostIp: string): string =>
      world.project({
        'compose.yaml': `
name: ${name}
services:
  web: {image: busybox, init: true, command: sh -c "echo ${name} > /tmp/index.html; exec httpd -f -p 80 -h /tmp", ports: ["${hostIp}${port}:80"], healthcheck: {test: wget -q -O /dev/null http://127.0.0.1, interval: 100ms}}
`,
      });
    const compose = (cwd: string, ...args: string[]): Promise<Ran> =>
      world.run(['compose', ...args], { cwd });
    const answer = async (): Promise<string> =>
      (await (await fetch(`http://127.0.0.1:${port}/`)).text()).trim();
    const [a, b] = [project('one', ''), project('two', '127.0.0.1:')];
    expect((await compose(a, 'up', '-d', '--wait')).code).toBe(0);
    expect(await answer()).toBe('one');
    await compose(a, 'stop', '-t', '0');
    const second = await compose(b, 'up', '-d', '--wait');
    expect(second.code, second.stderr).toBe(0);
    expect(await answer()).toBe('two');
    for (const [args, holder] of [
      [['start'], 'two-web-1'],
      [['up', '-d'], 'service web of application two'],
    ] as const) {
      const refused = await compose(a, ...args);
      expect([args[0], refused.code, refused.stderr]).toEqual([
        args[0],
        1,
        expect.stringMatching(new RegExp(`port ${port}/tcp is published by ${holder}`)),
      ]);
      expect(await answer()).toBe('two');
    }
    await compose(b, 'down', '-t', '0');
    expect((await compose(a, 'up', '-d', '--wait')).code).toBe(0);
    expect(await answer()).toBe('one');
  },
);
