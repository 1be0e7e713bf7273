import { type Bench, type Limits, line, median, mirror } from './harness.ts';
import { startDockerEngine, startFlotilla } from './swarm/products.ts';
import { type Figure, measureRound } from './swarm/round.ts';

// Real Docker Swarm and Flotilla take turns on the lab's machines. A round takes minutes, so there is one for every
// five RUNS.

function limitsOf(name: string, unit: Figure['unit']): Limits {
  if (unit === 'MB') return { bar: '<= 1.25', goal: '<= 1' };
  return name === 'deploy-fullstack' ? { bar: '<= 0.45', goal: '<= 0.3334' } : { bar: '<= 0.3334' };
}

const swarm: Bench = {
  name: 'swarm',
  needsRoot: true,
  run: async ({ runs, note }) => {
    const peer = { name: 'Docker Swarm', start: startDockerEngine, figures: [] as Figure[] };
    const ours = { name: 'Flotilla', start: startFlotilla, figures: [] as Figure[] };
    for (let round = 0; round < runs / 5; round += 1)
      for (const side of [peer, ours])
        for await (const figure of measureRound(side.start, mirror)) {
          note(`${side.name}, ${figure.name}: ${figure.value.toFixed(1)} ${figure.unit}`);
          side.figures.push(figure);
        }
    return [...new Map(ours.figures.map((one) => [one.name, one.unit]))].map(([name, unit]) => {
      const of = ({ figures }: typeof ours): number =>
        median(figures.flatMap((one) => (one.name === name ? one.value : [])));
      return line({
        name: `swarm/${name}`,
        unit,
        ours: of(ours),
        peer: of(peer),
        peerName: peer.name,
        ...limitsOf(name, unit),
      });
    });
  },
};

export const benches: readonly Bench[] = [swarm];
