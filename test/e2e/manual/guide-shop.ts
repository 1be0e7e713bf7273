import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { type Lab, openLab } from '../../lab/lab.ts';
import { untilStatus } from '../../lab/standby-lab.ts';
import { followText, readPage } from './follow-page.ts';
import { type Outside, startOutside } from './outside.ts';

export const timeout = 600_000;

/** The part of a page from one heading to another. Without them, it begins at the top, or runs to the end. */
export function partOf(name: string, { from, to }: { from?: string; to?: string } = {}): string {
  const page = readPage(`docs/guide/${name}.md`);
  const indexOf = (title: string): number => {
    expect(page).toContain(`# ${title}`);
    return page.indexOf(`# ${title}`);
  };
  return page.slice(from === undefined ? 0 : indexOf(from), to === undefined ? undefined : indexOf(to));
}

/** Gives the tests of a suite these servers and a laptop. The first server runs the shop of the tutorial. */
export function useShop(servers: number) {
  let lab: Lab;
  let outside: Outside;
  const follow = (page: string): Promise<string> =>
    followText(outside.adapt(`\n\n    laptop$ cd ~/shop\n\n${page}`), lab);
  beforeAll(async () => {
    lab = await openLab({ nodes: servers + 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    outside = await startOutside(lab);
    for (const name of ['shop', 'blog']) await outside.gitea.repository(name);
    await followText(outside.adapt(partOf('tutorial', { from: '2. ', to: 'Push a change' })), lab);
  }, timeout);
  afterAll(() => Promise.all([outside?.close(), lab?.close()]), 60_000);

  /** Does what a page asks of its reader: adds the keys of its YAML block to the shop's compose file. */
  function addKeysOf(page: string): void {
    const file = join(lab.machines[servers].dir, 'shop/compose.yaml');
    const document = parseDocument(readFileSync(file, 'utf8'));
    for (const [section, entries] of Object.entries(parse(/```yaml\n([^`]+)/.exec(page)[1])))
      for (const [name, value] of Object.entries(entries)) document.setIn([section, name], value);
    writeFileSync(file, document.toString());
  }

  /** Orders and uploads are there, as a visitor sees them through this node. */
  async function expectDataOn(index: number): Promise<void> {
    const visit = `laptop$ curl --resolve shop.test:443:${lab.machines[index].address} https://shop.test`;
    await follow(
      `\n\n    ${visit}/orders\n    teapot: shipped\n    ${visit}/prices\n    A teapot costs 20\n`,
    );
  }

  /** Grows to three servers, as far as the heading `to`, and cuts the power of the first one. */
  async function growAndLoseServer(to: string): Promise<void> {
    const [first, second] = lab.machines;
    await follow(partOf('backups', { to: 'Back up Flotilla' }));
    await follow(partOf('servers', { to }));
    await follow(partOf('servers', { from: 'Take a server out', to: 'When a server is lost' }));
    await first.powerOff();
    await untilStatus(second, first, 'Down');
  }

  return {
    follow,
    growAndLoseServer,
    addKeysOf,
    expectDataOn,
    machines: () => lab.machines,
    caFile: () => outside.pebble.rootFile,
  };
}
