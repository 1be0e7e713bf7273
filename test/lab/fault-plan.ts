import type { Random } from '../../src/base/random.ts';
import { catalog, type JudgedFault, layers } from './fault-catalog.ts';
import { pick } from './fault-list.ts';

/** `seconds` is null for a fault that lasts until it is judged. */
export type PlannedFault = {
  readonly fault: JudgedFault;
  readonly node: string;
  readonly seconds: number | null;
};

/** One fault or two, in the order in which they begin. */
export type Episode = readonly PlannedFault[];

const nodes = ['node1', 'node2', 'node3'];

function nodesOf({ isWithoutData }: JudgedFault): readonly string[] {
  return isWithoutData === true ? nodes.slice(1) : nodes;
}

/** Every third episode is a pair: a lasting fault of the application or of a disk, and one of a later layer. */
export function randomEpisode(random: Random): Episode {
  const plan = (fault: JudgedFault): PlannedFault => ({
    fault,
    node: pick(random, nodesOf(fault)),
    seconds: fault.seconds === 'untilJudged' ? null : pick(random, fault.seconds),
  });
  if (random.float() >= 1 / 3) return [plan(pick(random, catalog))];
  const first = pick(
    random,
    catalog.filter(
      ({ layer, seconds }) => ['application', 'disk'].includes(layer) && seconds === 'untilJudged',
    ),
  );
  const later = catalog.filter(
    (one) => one.layer !== 'harmless' && one.isUnpaired !== true && rankOf(one) > rankOf(first),
  );
  return [plan(first), plan(pick(random, later))];
}

function rankOf({ layer }: JudgedFault): number {
  return layers.indexOf(layer);
}

/** The text that `parseEpisode` reads. */
export function episodeText(episode: Episode): string {
  return episode
    .map(({ fault, node, seconds }) =>
      [fault.id, node, ...(seconds === null ? [] : [seconds])].join(':'),
    )
    .join('+');
}

/** In: `NAME[:NODE[:SECONDS]]`, or two of them with a `+`. By default, the first node and the longest time. */
export function parseEpisode(text: string): Episode {
  const episode = text.split('+').map(parseFault);
  const used = new Set(episode.map(({ fault }) => fault.layer));
  if (episode.length > 2 || used.size < episode.length || (used.has('harmless') && used.size > 1))
    throw new Error(
      `${text}: a pair is two faults, of the application, a disk, the network or a node, not both alike`,
    );
  return episode.sort((a, b) => rankOf(a.fault) - rankOf(b.fault));
}

function parseFault(text: string): PlannedFault {
  const [id, name, time, ...rest] = text.split(':');
  const fault = catalog.find((one) => one.id === id);
  if (fault === undefined)
    throw new Error(`${text}: no such fault; use ${catalog.map((one) => one.id).join(', ')}`);
  const node = nodesOf(fault).find((one) => one === (name ?? one));
  if (node === undefined) throw new Error(`${text}: the node must be ${nodesOf(fault).join(' or ')}`);
  if (rest.length > 0 || !/^\d+(\.\d+)?$/.test(time ?? '0'))
    throw new Error(`${text}: write NAME:NODE:SECONDS, such as blip:node2:5`);
  const longest = fault.seconds === 'untilJudged' ? null : Math.max(...fault.seconds);
  return { fault, node, seconds: time === undefined ? longest : Number(time) };
}
