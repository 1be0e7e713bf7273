import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { callFrom, press, see, skipsBrowser, visit } from './browser.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { browser, input, lab, look, manager, page, second, url, useMachines } from './use-machines.ts';

// What each role can see and do on the page. The tests build on each other.
useMachines();
beforeAll(async () => {
  if (skipsBrowser) return;
  await startSwarm(lab.machines);
  await manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], { input });
}, 400_000);

const tokenFor = async (permission: string, ...flags: string[]) =>
  (await manager.ok(['swarm', 'access-token', '-q', '--permission', permission, ...flags])).trim();

test('a viewer sees everything, changes nothing, and is signed out when the token is revoked', async () => {
  const viewer = (await visit(browser, `${url}/applications/app`)).page;
  await viewer.getByLabel('Access token').fill(await tokenFor('read'));
  await look('sign-in-network', viewer);
  await press(viewer, 'Sign in with a token');
  await see(viewer, 'View only');
  await see(viewer, '3/3');
  await look('viewer', viewer);
  const changing = /Stop|Restart|Remove|Replace|Scale|Roll back|Drain|Add a node|New |Editor|Terminal/;
  for (const [path, text] of [
    ['/applications/app/history', 'Differences'],
    ['/applications/app/services/web/logs', 'hello'],
    ['/cluster', 'app-web-1'],
  ] as const) {
    await viewer.goto(path);
    await see(viewer, text);
    expect(await viewer.locator('button, a').filter({ hasText: changing }).allInnerTexts()).toEqual([]);
  }
  expect(await callFrom(viewer, 'POST', '/v1/projects/app/stop', {})).toContain('DAEMON_NOT_PERMITTED');
  expect(await callFrom(viewer, 'GET', '/v1/projects/app/source')).toContain('DAEMON_NOT_PERMITTED');
  expect(await callFrom(viewer, 'POST', '/v1/ui/links')).toContain('DAEMON_NOT_PERMITTED');
  const exec = `wss://node1:8443/v1/containers/app-web-1/exec?body={"argv":["true"]}`;
  const answer = await viewer.evaluate(`new Promise((resolve) => {
    new WebSocket('${exec}', ['flotilla', localStorage['flotilla-session']]).onmessage = (one) => resolve(one.data.text());
  })`);
  expect(answer).toContain('DAEMON_NOT_PERMITTED');
  await tokenFor('read', '--rotate');
  await see(viewer, 'Your session has ended');
  await viewer.context().close();
});

test('the link of a user with a token has the permission of that token', async () => {
  const link = await manager.ok(['ui', '--no-open'], {
    env: { FLOTILLA_ACCESS_TOKEN: await tokenFor('read') },
  });
  const viewer = (await visit(browser, link.trim())).page;
  await see(viewer, 'View only');
  await viewer.context().close();
});

test('users of an OpenID provider get the permission of their group, or none', async () => {
  const signInAs = async (name: string): Promise<Page> => {
    const user = (await visit(browser, `${url}/cluster`)).page;
    await press(user, 'Continue with single sign-on');
    await user.locator('[name=login]').fill(name);
    await user.locator('[name=password]').fill('any');
    await press(user, 'Sign-in');
    await press(user, 'Continue');
    return user;
  };
  const ops = await signInAs('ops');
  await see(ops, 'ops@example.com');
  await see(ops, 'Can deploy');
  expect(ops.url()).toBe(`${url}/cluster`);
  expect(await callFrom(ops, 'GET', '/v1/projects/app/source')).toContain('image: busybox');
  expect(await callFrom(ops, 'POST', '/v1/swarm/join-tokens', { role: 'worker' })).toContain(
    'DAEMON_NOT_PERMITTED',
  );
  await ops.context().close();
  const shop = await signInAs('shop');
  await see(shop, 'Can deploy');
  expect(await callFrom(shop, 'GET', '/v1/services')).toBe('[]');
  expect(await callFrom(shop, 'POST', '/v1/projects/app/stop', {})).toContain(
    'no access to the project app',
  );
  await shop.context().close();
  const stranger = await signInAs('sales');
  await see(stranger, 'sales@example.com is in no group');
  await stranger.goto('/auth/oidc/callback?code=1&state=2');
  await see(stranger, /Signing in with \S+ has failed/);
  await stranger.context().close();
});

test('an admin creates a user, who only sees what their role permits, and reads the audit log', async () => {
  await page.goto('/users');
  await press(page, 'New user');
  await page.getByLabel('Name').fill('eve');
  await page.getByLabel('Role').selectOption('viewer');
  await page.getByLabel('Applications, separated').fill('app');
  await press(page, 'Create');
  const token = await page.getByText(/^FLTKU-1-/).innerText();
  await see(page, `eve signs in with this token at ${url}`);
  await look('users');
  const viewer = (await visit(browser, `${url}/applications/app`)).page;
  await viewer.getByLabel('Access token').fill(`  export FLOTILLA_ACCESS_TOKEN=${token} `);
  await press(viewer, 'Sign in with a token');
  await see(viewer, '3/3');
  expect(await viewer.getByRole('link', { name: /^\s*(Users|Audit log)$/ }).count()).toBe(0);
  expect(await callFrom(viewer, 'GET', '/v1/projects/app/services/web')).toContain('"VERSION":"***"');
  await press(page, 'Remove user eve');
  await press(page, 'Remove');
  await see(viewer, 'Your session has ended');
  await viewer.context().close();
  await press(page, 'Audit log');
  await page.getByRole('row', { name: /remove user/ }).waitFor();
  await page.getByLabel('Outcome').selectOption('refused');
  await page.getByRole('row', { name: /oidc:shop@example.com.*stop project/ }).waitFor();
  await look('audit');
});

test('the same listener serves the API to the bearer of a token on another machine', async () => {
  const curl = (header: string) =>
    second.shell(`curl -sS --cacert ${join(manager.dir, 'ui.crt')} -H '${header}' ${url}/v1/nodes`);
  expect(JSON.parse(curl(`Authorization: Bearer ${await tokenFor('read')}`))).toHaveLength(3);
  expect(curl('Accept: */*')).toContain('DAEMON_NOT_SIGNED_IN');
});

test('a viewer sees neither files nor values', async () => {
  const shop = `services: {web: {image: busybox, network_mode: none, command: [sleep, "600"], volumes: ["data:/data"]}}
volumes: {data: {}}`;
  await manager.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d'], { input: shop });
  const body = { name: 'vera', role: 'viewer', projects: ['shop'], lifetimeMs: 3_600_000 };
  const { token } = JSON.parse(await callFrom(page, 'POST', '/v1/users', body));
  expect(token).toMatch(/^FLTKU-/);
  const link = await manager.ok(['ui', '--no-open'], { env: { FLOTILLA_ACCESS_TOKEN: token } });
  const viewer = (await visit(browser, link.trim())).page;
  await press(viewer, 'shop');
  await see(viewer, '1/1');
  expect(await viewer.locator('.tabs a').allInnerTexts()).toEqual(['Services', 'Logs', 'Deployments']);
  await press(viewer, 'Volumes');
  await see(viewer, 'shop_data');
  expect(await viewer.getByRole('link', { name: 'shop_data' }).count()).toBe(0);
  for (const path of ['volumes/shop_data/files', 'volumes/shop_data/content', 'projects/shop/variables'])
    expect(await callFrom(viewer, 'GET', `/v1/${path}`)).toContain('DAEMON_NOT_PERMITTED');
});
