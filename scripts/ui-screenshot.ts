// Starts examples/fullstack in a daemon of its own, and saves a picture of its page as docs/ui.png.
import { join } from 'node:path';
import { home, makeWorld } from '../test/e2e/product/world.ts';
import { see, startBrowser, visit } from '../test/e2e/ui/browser.ts';

const world = await makeWorld();
const browser = await startBrowser();
try {
  const options = {
    cwd: join(home, 'examples', 'fullstack'),
    env: { WEB_PORT: '20000' },
    timeoutMs: 400_000,
  };
  await world.ok(['compose', 'up', '-d', '--wait', '--scale', 'api=3', '--scale', 'worker=2'], options);
  const { page } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim(), 1.5);
  await see(page, 'Overview');
  await page.setViewportSize({ width: 1280, height: 860 });
  await page.goto('/applications/fullstack');
  await see(page, 'depends on api');
  await page.screenshot({ path: join(home, 'docs', 'ui.png') });
} finally {
  await browser.close();
  await world.close();
}
