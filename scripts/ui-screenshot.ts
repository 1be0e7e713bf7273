// Starts examples/fullstack in a daemon of its own, and saves a picture of its page as docs/ui.png.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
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
  // Five minutes of visitors who come and go, for the graphs.
  for (
    const endMs = Date.now() + 300_000;
    Date.now() < endMs;
    await sleep(250 + 200 * Math.sin(Date.now() / 30_000))
  )
    await (await fetch('http://127.0.0.1:20000/api/notes')).arrayBuffer();
  const { page } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim(), 1.5);
  await see(page, 'Overview');
  await page.setViewportSize({ width: 1280, height: 1000 });
  await page.goto('/applications/fullstack');
  await see(page, 'depends on api');
  await see(page, 'deployment of revision 1');
  await page.screenshot({ path: join(home, 'docs', 'ui.png') });
} finally {
  await browser.close();
  await world.close();
}
