import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { compareText } from '../../src/base/compare-text.ts';
import { withoutHost, withRoute } from '../../src/spec/print/edit-routes.ts';
import { fc } from '../property.ts';

const route = { service: 'web', host: 'a.test', port: 80 };

test('a route is added and removed without touching comments, tags or other keys', () => {
  const text =
    '# Mine.\nservices:\n  web:\n    ports: !reset [] # the proxy has them\n    mem_limit: 512m\n';
  const added = withRoute(text, route);
  expect(added).toBe(`${text}    x-ingress:\n      - {host: a.test, port: 80}\n`);
  expect(withoutHost(added, 'a.test')).toBe(text);
});

test.for([
  '',
  '# Nothing yet.\n',
  'services:\n',
  'services: {web: }',
  '{"services": {"web": {"x-ingress": []}}}',
])('a route is added to %j', (text) =>
  expect(parse(withRoute(text, route))).toEqual({
    services: { web: { 'x-ingress': [{ host: 'a.test', port: 80 }] } },
  }),
);

test.for(['services: [', '- a', 'x-a: &a {}\nservices: {web: *a}'])('no route is added to %j', (text) =>
  expect(withRoute(text, route)).toBeNull(),
);

test('a route that is added again only changes its port', () => {
  const text =
    'services:\n  web:\n    x-ingress:\n      - {host: a.test, port: 1, allow: [10.0.0.0/8]}\n';
  expect(withRoute(text, route)).toBe(text.replace('port: 1', 'port: 80'));
  expect(withRoute(text, { ...route, service: 'api' })).toBeNull();
  expect(withRoute(`${text}      - {host: a.test, path: /api, port: 2}\n`, route)).toBeNull();
});

test('each host has one route, and nothing is left without hosts', async () => {
  const service = fc.constantFrom('web', 'a.b', '123', 'true');
  const routes = fc.array(
    fc.record({ service, host: fc.constantFrom('a.test', '*.b.test', '10.0.0.1'), port: fc.nat(99) }),
  );
  await fc.assert(
    fc.property(routes, (all) => {
      const text = all.reduce((before, one) => withRoute(before, one) ?? before, '');
      const found = Object.entries(parse(text)?.services ?? {}).flatMap(([name, one]) =>
        one['x-ingress'].map((each) => ({ service: name, ...each })),
      );
      expect(found.map((one) => one.host).sort(compareText)).toEqual(
        [...new Set(all.map((one) => one.host))].sort(compareText),
      );
      expect(found.reduce((before, one) => withoutHost(before, one.host), text)).toBe('');
    }),
  );
});
