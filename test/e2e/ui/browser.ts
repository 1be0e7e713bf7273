import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import type { Machine } from '../../lab/machine.ts';
import { eventually, home } from '../product/world.ts';
import { needDebian } from '../programs.ts';

/** Debian's program comes first, because its wrapper on the PATH adds flags. A snap doesn't start in the tests. */
const program = ['/usr/lib/chromium/chromium', 'chromium', 'chromium-browser', 'google-chrome']
  .map((name) =>
    spawnSync('sh', ['-c', '"$0" --version >&2 && command -v "$0"', name]).stdout.toString().trim(),
  )
  .find((path) => path !== '');
/** Tests skip themselves with `skip(skipsBrowser, noBrowser)`. In CI, a missing browser is a failure instead. */
export const skipsBrowser = program === undefined && !process.env['NEED_E2E'];
export const noBrowser = 'neither Chromium nor Chrome is installed';
export const desktop = { width: 1280, height: 800 };
const phone = { width: 390, height: 780 };

/** Chromium, which can't reach anything but the daemons of the test. `machine`: it runs there. */
export async function startBrowser(machine?: Machine): Promise<Browser> {
  if (program === undefined) throw new Error(`${noBrowser}; run: sudo apt-get install -y chromium`);
  await needDebian(
    '/usr/share/fonts/opentype/inter=fonts-inter',
    'cc=gcc',
    '/usr/include/stdio.h=libc6-dev',
  );
  const preload = buildNoNetlink();
  const executablePath = machine === undefined ? program : join(machine.dir, 'chromium');
  if (machine !== undefined) {
    const script = `#!/bin/sh\nexec ${join(machine.dir, 'shell')} env LD_PRELOAD=${preload} ${program} "$@"\n`;
    writeFileSync(executablePath, script, { mode: 0o755 });
  }
  return chromium.launch({
    executablePath,
    env: machine === undefined ? { ...process.env, LD_PRELOAD: preload } : process.env,
    args: [
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-domain-reliability',
      '--disable-gpu',
      '--no-pings',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE node1',
    ],
  });
}

/** Returns the path of the library. Several tests may build it at once. */
function buildNoNetlink(): string {
  const path = join(home, '.cache', 'no-netlink.so');
  const own = `${path}.${randomUUID()}`;
  mkdirSync(dirname(path), { recursive: true });
  execFileSync('cc', ['-shared', '-fPIC', '-o', own, join(import.meta.dirname, 'no-netlink.c')]);
  renameSync(own, path);
  return path;
}

export type Visit = {
  readonly page: Page;
  /** Uncaught errors, and what the content security policy has blocked. */
  readonly errors: readonly string[];
};

/** Opens a URL in a new profile. */
export async function visit(browser: Browser, url: string, deviceScaleFactor = 1): Promise<Visit> {
  const context = await browser.newContext({
    viewport: desktop,
    deviceScaleFactor,
    baseURL: new URL(url).origin,
    ignoreHTTPSErrors: true,
    reducedMotion: 'reduce',
  });
  const page = await context.newPage();
  page.setDefaultTimeout(60_000);
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
  page.on('console', (one) => {
    if (/Content Security Policy/i.test(one.text())) errors.push(one.text());
  });
  await page.goto(url);
  return { page, errors };
}

/**
 * What is wrong with the present view: serious findings of axe in either theme, and whether it fits on a phone.
 * With SCREENSHOTS=DIR, it also saves pictures of these three, and does the same for the dialogs of the view.
 */
export async function flawsOf(page: Page, name: string): Promise<string[]> {
  const flaws = await flawsOfView(page, name);
  if (process.env['SCREENSHOTS'] === undefined || (await page.getByRole('dialog').count()) > 0)
    return flaws;
  const buttons = page.locator('[aria-haspopup=dialog]');
  const labels = await buttons.evaluateAll((all) => all.map((one) => one.ariaLabel ?? one.textContent));
  for (const label of labels.map((one) => one.trim())) {
    const kind = label
      .toLowerCase()
      .split(' ')
      .slice(0, 2)
      .join('-')
      .replace(/[^a-z-].*/, '');
    const button = page.getByRole('button', { name: label, exact: true }).first();
    if (seenDialogs.has(kind) || !(await button.isVisible())) continue;
    seenDialogs.add(kind);
    await button.dispatchEvent('click');
    flaws.push(...(await flawsOfView(page, `dialog-${kind}`)));
    await page.keyboard.press('Escape');
  }
  return flaws;
}

const seenMenus = new WeakSet<Page>();
const seenDialogs = new Set<string>();

async function flawsOfView(page: Page, name: string): Promise<string[]> {
  const dir = process.env['SCREENSHOTS'];
  const save = async (variant: string): Promise<void> => {
    if (dir === undefined) return;
    mkdirSync(dir, { recursive: true });
    const fullPage = (await page.getByRole('dialog').count()) === 0;
    await page.screenshot({ path: join(dir, `${name}-${variant}.png`), fullPage });
  };
  await page.getByText('Loading…').first().waitFor({ state: 'detached' });
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  // The menu is the same in every view, and a dialog hides all else.
  const hasDialog = (await page.getByRole('dialog').count()) > 0;
  const scope = hasDialog
    ? 'dialog[open]'
    : seenMenus.has(page)
      ? { exclude: 'nav[aria-label=Main]' }
      : 'html';
  if (!hasDialog) seenMenus.add(page);
  const flaws = await violations(page, scope, {});
  await save('light');
  await page.emulateMedia({ colorScheme: 'dark' });
  flaws.push(
    ...(await violations(page, scope, { runOnly: ['color-contrast'] })).map((one) => `dark: ${one}`),
  );
  await save('dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(phone);
  flaws.push(...(await overflowOf(page)));
  await save('narrow');
  await page.setViewportSize(desktop);
  return flaws.map((one) => `${name}: ${one}`);
}

/** The page follows a new size within some frames, so only a width that stays is a flaw. */
async function overflowOf(page: Page): Promise<string[]> {
  const fits = `innerWidth === ${phone.width} && document.documentElement.scrollWidth <= innerWidth`;
  try {
    await eventually(() => page.evaluate<boolean>(fits), Boolean, 10_000);
    return [];
  } catch {
    const wide = await page.evaluate<string[]>(`[...document.querySelectorAll('body *')]
      .filter((one) => one.getBoundingClientRect().right > ${phone.width} && !one.closest('.table table'))
      .map((one) => one.outerHTML.slice(0, 200))`);
    return [`too wide for a phone: ${wide.slice(0, 3).join(', ')}`];
  }
}

async function violations(
  page: Page,
  scope: axe.ContextSpec,
  options: axe.RunOptions,
): Promise<string[]> {
  const all = JSON.stringify([scope, { ...options, preload: false, resultTypes: ['violations'] }]);
  const found = await page.evaluate<axe.Result[]>(`axe.run(...${all}).then((one) => one.violations)`);
  return found
    .filter((one) => one.impact === 'serious' || one.impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes[0]?.html.slice(0, 200)} ${nodes[0]?.failureSummary}`);
}

/** Clicks the button or link with exactly this name. */
export async function press(page: Page, name: string): Promise<void> {
  const scope = (await page.getByRole('dialog').count()) > 0 ? page.getByRole('dialog') : page;
  const options = { name, exact: true };
  await scope.getByRole('button', options).or(scope.getByRole('link', options)).first().click();
}

/** Waits until this text is visible. */
export async function see(page: Page, text: string | RegExp): Promise<void> {
  try {
    await page.getByText(text).filter({ visible: true }).first().waitFor();
  } catch (cause) {
    throw new Error(
      `${String(text)} is not on ${page.url()}:\n${await page.locator('body').innerText()}`,
      { cause },
    );
  }
}

/** Replaces the text of the editor. */
export async function edit(page: Page, text: string, name = 'Compose file'): Promise<void> {
  await page.getByRole('textbox', { name, exact: true }).focus();
  await page.keyboard.press('Control+a');
  await page.keyboard.insertText(text);
}

/** Calls the API with the session of the page. */
export function callFrom(page: Page, method: string, path: string, body?: unknown): Promise<string> {
  const headers = `{ 'flotilla-session': localStorage.getItem('flotilla-session') }`;
  const request = `{ method: '${method}', headers: ${headers}, body: ${JSON.stringify(JSON.stringify(body))} }`;
  return page.evaluate(`fetch('${path}', ${request}).then((one) => one.text())`);
}
