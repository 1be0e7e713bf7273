// node agents.ts MANAGER COUNT TOKEN…: lets simulated agents join a cluster, and prints their `Counts` as a line of JSON
// ten times a second. Their addresses are in 198.19.0.0/16, which has to be local.
import { askToJoin } from '../../../src/membership/join.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { type Counts, SimulatedAgent } from './simulated-agent.ts';

const [manager = '', count = '0', ...tokens] = process.argv.slice(2);
const joinsAtOnce = 20;
const counts: Counts = {
  sessions: 0,
  term: 0,
  inTerm: 0,
  tasks: 0,
  running: 0,
  ended: 0,
  mismatches: 0,
  receivedBytes: 0,
};
const agents: SimulatedAgent[] = [];
const numbers = Array.from({ length: Number(count) }, (_, index) => index).values();

async function joinInTurn(): Promise<void> {
  for (const number of numbers) {
    const hostname = `agent${number}`;
    const address = `198.19.${Math.floor(number / 250)}.${(number % 250) + 1}:2377`;
    const membership = await askToJoin({
      token: tokens[number % tokens.length] ?? '',
      managers: [manager],
      hostname,
      listenAddress: address,
      advertiseAddress: address,
      hostSubnets: [],
      clock: realClock,
    });
    agents.push(new SimulatedAgent(membership, { hostname, counts, readsAll: number % 100 === 0 }));
  }
}

setInterval(() => process.stdout.write(`${JSON.stringify(counts)}\n`), 100);
await Promise.all(Array.from({ length: joinsAtOnce }, joinInTurn));
