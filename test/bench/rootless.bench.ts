import { startLaptop } from '../e2e/rootless/laptop.ts';
import { type Bench, inTurn, line, mirror } from './harness.ts';
import { image } from './pair.ts';

const services = Array.from(
  { length: 10 },
  (_, index) => `  s${index}: {image: ${image}, command: [sleep, "100000"]}\n`,
);

/** Prints the microseconds of `up`, without those for entering the machine. The variable would cost a process. */
const cycle = `cd ten; unset FLOTILLA_NODEJS
  began=$(date +%s%6N); flotilla compose up -d >&2; echo $(($(date +%s%6N) - began))
  flotilla compose down -t 0 >&2`;

export const benches: readonly Bench[] = [
  {
    name: 'rootless/up10',
    needsRoot: true,
    run: async ({ runs }) => {
      const laptop = await startLaptop(mirror);
      try {
        laptop.write('ten/compose.yaml', `services:\n${services.join('')}`);
        await laptop.ok('flotilla rootless enable');
        const ours = async () => Number(await laptop.ok(cycle)) / 1000;
        const ofRoot = async () => Number(await laptop.asRoot(cycle)) / 1000;
        // The one-time costs of the first application are not measured.
        await inTurn(1, ours, ofRoot);
        const ms = await inTurn(runs, ours, ofRoot);
        return [
          line({
            name: 'rootless/up10',
            unit: 'ms',
            ...ms,
            peerName: 'Flotilla as root',
            bar: '<= 1.3',
          }),
        ];
      } finally {
        await laptop.close();
      }
    },
  },
];
