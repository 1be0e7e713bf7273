import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withoutStandby, withStandby } from '../../src/deploy/revisions/set-standby.ts';

const volume = (source) => ({ type: 'volume', source, target: `/${source}` });
const project = {
  name: 'shop',
  services: {
    db: { volumes: ['rows', 'later', 'shared'].map(volume) },
    web: { volumes: [{ type: 'bind', source: '/srv/shop/uploads', target: '/uploads' }] },
    proxy: { volumes: [{ type: 'bind', source: '/srv/shop/conf', target: '/conf', read_only: true }] },
  },
  volumes: {
    rows: { 'x-standby': { failover: 'auto' } },
    later: {},
    unused: {},
    shared: { external: true },
  },
};

test('all data gets the same copy, and settings that are not named stay', () => {
  const text = withStandby({ every: '5m' }, { projectName: 'shop', text: '', project });
  const copied = { 'x-standby': { failover: 'auto', every: '5m' } };
  expect(parse(text)).toEqual({ services: { web: copied }, volumes: { rows: copied, later: copied } });
  const without = withoutStandby({ projectName: 'shop', text });
  expect(parse(without)).toEqual({ volumes: { rows: {}, later: {} } });
  expect(() => withoutStandby({ projectName: 'shop', text: without })).toThrow('has no x-standby');
});
