import { expect, test } from 'vitest';
import { closedPortFix, meantPortOf } from '../../src/model/ingress/closed-port.ts';

const spec = { ports: [{ target: 80, published: '8096' }] };

test.for([
  [8096, { otherPorts: [80] }, 'the port 80: web listens there, and 8096 is the published port'],
  [8080, { otherPorts: [80, 443] }, 'web listens on port 80 and 443, not on 8080'],
  [
    3000,
    { otherPorts: [9229], localPorts: [3000] },
    'make web listen on 0.0.0.0:3000: it only listens on localhost',
  ],
  [80, { localPorts: [5173] }, 'it only listens on localhost:5173'],
] as const)('the route to %i of a container with %j gets: %s', ([port, seen, expected]) => {
  expect(closedPortFix('web', { port, isOverdue: false, ...seen }, spec)).toContain(expected);
});

test('nothing is claimed if the node has reported no port', () => {
  expect(closedPortFix('web', { port: 8096, isOverdue: true }, spec)).toBeNull();
});

test('a port that the container declares is not taken for the published one', () => {
  const closed = { port: 8096, otherPorts: [80] };
  expect(meantPortOf(closed, spec)).toBe(80);
  expect(meantPortOf(closed, { ...spec, expose: ['8096/tcp'] })).toBeUndefined();
});
