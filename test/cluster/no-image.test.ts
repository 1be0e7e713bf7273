import { expect, test } from 'vitest';
import { refuse } from '../../src/cluster/lower/refuse.ts';

// The loader refuses such a file, but the API takes definitions that no loader has seen.
test.for([{}, { image: '' }])('the service %j is refused, because it has no image', (web) => {
  expect(refuse({ name: 'app', services: { web } }, ['web'])).toMatchObject([
    { code: 'CLUSTER_KEY_REFUSED', path: 'services.web.image' },
  ]);
});
