import { forwardPort } from '../../../lab/forward-port.ts';
import { see, startBrowser, visit } from '../../ui/browser.ts';
import type { Site } from './site.ts';

/** The Overview of the manager's web UI, in Chromium. */
export async function openOverview({ manager, ok }: Site) {
  const browser = await startBrowser();
  const forward = await forwardPort(manager, 7380);
  return {
    /** The text of its cards of problems, and the tones of their badges. */
    read: async (): Promise<{ cards: string; tones: string[] }> => {
      const link = (await ok('ui --no-open')).trim().replace(':7380', `:${forward.port}`);
      const { page } = await visit(browser, link);
      try {
        await see(page, /^\d+ containers?$/);
        const more = page.getByRole('button', { name: /other problem/ });
        if (await more.isVisible()) await more.click();
        const cards = page.locator('.failing');
        const tones = await cards.evaluateAll((all) => all.map((one) => one.classList[2]));
        return { cards: (await cards.allInnerTexts()).join('\n'), tones };
      } finally {
        await page.context().close();
      }
    },
    close: async () => {
      await browser.close();
      forward.close();
    },
  };
}
