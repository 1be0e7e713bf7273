import { expect, test } from 'vitest';
import { ImageChoice } from '../../src/actions/projects/image-choice.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { viewWith } from '../fakes/view-with.ts';
import { requestKey } from '../../src/model/standalone.ts';

test('a deployment without the files keeps the image that the service runs', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [deployed] = world.view.tables.service.values();
  const image = { id: 'of the updater', digest: null, chosenMs: 2 };
  const copy = { ...deployed, spec: { ...deployed.spec, [requestKey]: {} }, image, specHash: 'copy' };
  const spared = { specHash: deployed.specHash, slots: { 1: { specHash: 'copy', forceCount: 0 } } };
  const web = { ...deployed, image: { id: 'deployed', digest: null }, versions: [copy], spared };
  const view = viewWith(web, { ...world.task('shop-web-1'), specHash: 'copy' });
  const queries = { all: () => [], services: () => [web], view };
  const again = { ...deployment({ web: web.spec }), redeploy: { keptImages: ['web'] } };
  const choice = new ImageChoice({ queries, clock: realClock }, again, { nodeId: 'n1' });
  expect(choice.pins().web.id).toBe('of the updater');
});
