import { test } from 'vitest';
import { followText, labOfTest } from '../manual/follow-page.ts';
import { skipWithout } from './release.ts';
import { releasedPage } from './released-manual.ts';

skipWithout('4316e418');

test.for([
  { page: 'docs/guide/getting-started.md', nodes: 1 },
  { page: 'docs/updates.md', nodes: 1 },
  { page: 'docs/builds.md', nodes: 1 },
])(
  'the commands of $page of 0.7.0 print what that page shows',
  { timeout: 300_000 },
  async ({ page, nodes }) => {
    // Messages name a service in words now. The code and the place of the error stay.
    const text = releasedPage('4316e418', page).replace('key in services.web', 'key in service web');
    await followText(text, await labOfTest(nodes));
  },
);
