import { expect, test } from 'vitest';
import { seededRandom } from '../fakes/seeded-random.ts';
import { catalog } from './fault-catalog.ts';
import { episodeText, parseEpisode, randomEpisode } from './fault-plan.ts';

const random = seededRandom(1);
const episodes = Array.from({ length: 1000 }, () => randomEpisode(random));

test('the printed name of an episode replays it', () => {
  expect(episodes.map((one) => parseEpisode(episodeText(one)))).toEqual(episodes);
});

test('a seed reaches every fault, and pairs', () => {
  expect(new Set(episodes.flat().map(({ fault }) => fault.id)).size).toBe(catalog.length);
  expect(new Set(episodes.map((one) => one.length))).toEqual(new Set([1, 2]));
});

test('a name alone means the first node and the longest time', () => {
  expect(episodeText(parseEpisode('partition+app-errors'))).toBe('app-errors:node1+partition:node1:60');
});

test.for([
  ['blib', 'no such fault; use app-hangs'],
  ['blip:node4', 'the node must be node1 or node2 or node3'],
  ['planned-reboot:node1', 'the node must be node2 or node3'],
  ['blip:node1:long', 'write NAME:NODE:SECONDS'],
  ['blip+mtu-hole', 'a pair is two faults'],
  ['blip+backup', 'a pair is two faults'],
] as const)('%s is refused', ([text, message]) => {
  expect(() => parseEpisode(text)).toThrow(message);
});
