import { expect, onTestFinished, test } from 'vitest';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { edit, noBrowser, press, see, skipsBrowser, startBrowser, visit } from './browser.ts';

let world: World;
useWorld((made) => (world = made));

test('a user signs in with the link, and deploys an application from the editor', async ({ skip }) => {
  skip(skipsBrowser, noBrowser);
  const browser = await startBrowser();
  onTestFinished(() => browser.close());
  const { page, errors } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim());
  await press(page, 'New application');
  await page.getByLabel('Name').fill('shop');
  await page.keyboard.press('Enter');
  await edit(page, 'services: {web: {image: busybox, command: sleep 600, stop_grace_period: 0s}}');
  await press(page, 'Review the plan');
  await press(page, 'Deploy');
  await see(page, 'See the application');
  expect((await world.ok(['ps', '--format', '{{.Names}}'])).stdout).toBe('shop-web-1\n');
  expect(errors).toEqual([]);
  await world.ok(['compose', '-p', 'shop', 'down']);
});
