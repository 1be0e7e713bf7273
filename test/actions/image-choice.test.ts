import { expect, test } from 'vitest';
import { ImageChoice } from '../../src/actions/projects/image-choice.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, service } from '../cluster/world.ts';

test('a deployment without the files keeps the image that the service runs', () => {
  const web = { name: 'web', spec: service(), image: { id: 'deployed', digest: null } };
  const queries = {
    all: () => [],
    services: () => [web],
    runningImage: () => ({ id: 'of the updater', digest: null }),
  };
  const again = { ...deployment({ web: web.spec }), redeploy: { keptImages: ['web'] } };
  const choice = new ImageChoice({ queries, clock: realClock }, again, { nodeId: 'n1' });
  expect(choice.pins().web.id).toBe('of the updater');
});
