import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { needDebian } from '../programs.ts';
import { flawsOf, press, see, noBrowser, skipsBrowser, startBrowser, visit } from './browser.ts';

export let world: World;
export let browser: Browser;
export let page: Page;
export const port = 20_000;
let errors: readonly string[] = [];
const flaws: string[] = [];

/** Gives the tests of a file a daemon, and a page that is signed in to it. */
export function usePage(): void {
  useWorld((made) => (world = made));
  beforeEach(({ skip }) => skip(skipsBrowser, noBrowser));
  beforeAll(async () => {
    if (skipsBrowser) return;
    await needDebian('restic=restic', 'git=git', 'curl=curl');
    const file = join(world.dir, 'config.json');
    const ingress = { address: '127.0.0.1', httpPort: port, httpsPort: port + 1 };
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ingress }));
    // The next command starts it with these ports.
    await world.killDaemon();
    browser = await startBrowser();
    ({ page, errors } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim()));
    await see(page, 'Nothing is running yet');
  }, 400_000);
  afterAll(async () => {
    await browser?.close();
  });
  afterEach(async () => {
    // A test that has failed must not leave a dialog in the way of the next one.
    await page?.keyboard.press('Escape');
    expect([...errors, ...flaws.splice(0)]).toEqual([]);
  });
}

export const look = async (name: string) => void flaws.push(...(await flawsOf(page, name)));
export const field = (name: string) =>
  page
    .getByRole('dialog')
    .or(page.locator('form.card'))
    .getByLabel(new RegExp(`^${name}`));
export const row = (text: string | RegExp) => page.getByRole('row').filter({ hasText: text });

export async function fill(values: Record<string, string>): Promise<void> {
  for (const [name, value] of Object.entries(values)) await field(name).first().fill(value);
}

/** A dialog with fields closes when its change has succeeded. */
export async function submit(verb: string): Promise<void> {
  await press(page, verb);
  const dialog = page.getByRole('dialog');
  await dialog.waitFor({ state: 'detached', timeout: 120_000 }).catch(async (cause) => {
    throw new Error(await dialog.innerText(), { cause });
  });
}

export async function deploy(): Promise<void> {
  await press(page, 'Review the plan');
  await press(page, 'Deploy');
  await see(page, 'See the application');
}

export async function open(tab: string, part: string): Promise<void> {
  await press(page, tab);
  await page.getByRole('navigation', { name: tab }).getByRole('link', { name: part }).click();
}
