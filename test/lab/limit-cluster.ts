import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import { admit } from './admit.ts';
import { type Lab, openLab } from './lab.ts';
import type { LimitCase } from './limit-cases.ts';
import type { Machine } from './machine.ts';

/** `problem`: what the command printed, if it did not end as expected. */
export type Attempted = {
  readonly command: string;
  readonly wallMs: number;
  readonly problem: string | null;
};

/** Three managers, and an application with a container on each that must not notice the others. */
export type LimitCluster = {
  readonly lab: Lab;
  /** The leader and term on each manager, and the containers of the other application with their start times. */
  readonly state: () => Promise<string>;
  /** The longest turn of each daemon's event loop since the last call, in ms of CPU time. */
  readonly longestTurnsMs: () => readonly number[];
  /** Deploys a case; unless that has to be refused, inspects, updates and removes it. */
  readonly attempt: (name: string, one: LimitCase) => AsyncIterable<Attempted>;
};

const bystander =
  'services: {web: {image: busybox, command: [sleep, "9999"], scale: 3, stop_grace_period: 0s}}';

export async function openLimitCluster(mirror: string | null): Promise<LimitCluster> {
  const lab = await openLab({ nodes: 3, mirror });
  const [first, ...others] = lab.machines;
  try {
    if (first === undefined) throw new Error('no machine');
    const env = {
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${join(import.meta.dirname, 'turn-probe.ts')}`,
    };
    await Promise.all(lab.machines.map((one) => one.ok(['info'], { env })));
    await first.ok(['swarm', 'init']);
    for (const one of others) await admit(first, one, 'manager');
    await eventually(
      () => first.ok(['node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}']),
      (text) => text.match(/Ready (Leader|Reachable)/g)?.length === 3,
    );
    await first.ok(['compose', '-p', 'other', '-f', '-', 'up', '-d'], { input: bystander });
  } catch (error) {
    await lab.close();
    throw error;
  }
  return {
    lab,
    state: async () => (await Promise.all(lab.machines.map(stateOf))).join('\n'),
    longestTurnsMs: () => lab.machines.map(longestTurnMs),
    attempt: (name, one) => attempt(first, name.toLowerCase(), one),
  };
}

async function stateOf(machine: Machine): Promise<string> {
  const { leadership } = JSON.parse(await machine.ok(['store', 'status', '--format', 'json']));
  const format = '{{.ID}} {{.Node}} {{.DesiredState}}';
  const tasks = await machine.ok(['service', 'ps', '--format', format, 'other_web']);
  return `${machine.name}: ${JSON.stringify(leadership)}\n${tasks}`;
}

function longestTurnMs({ dir }: Machine): number {
  const file = join(dir, 'turns');
  const turns = readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n').map(Number);
  writeFileSync(file, '');
  return Math.max(...turns);
}

async function* attempt(machine: Machine, name: string, one: LimitCase): AsyncGenerator<Attempted> {
  const cwd = join(machine.dir, name);
  mkdirSync(cwd);
  const write = (version: number): void => {
    for (const [file, content] of Object.entries(one.files(version)))
      writeFileSync(join(cwd, file), content);
  };
  const run = async (command: string, failure?: RegExp): Promise<Attempted> => {
    const { code, stdout, stderr, wallMs } = await machine.run(command.split(' '), {
      cwd,
      timeoutMs: 200_000,
    });
    const isExpected = failure === undefined ? code === 0 : code !== 0 && failure.test(stdout + stderr);
    return { command, wallMs, problem: isExpected ? null : `exit code ${code}: ${stderr.slice(-500)}` };
  };
  const up = (): Promise<Attempted> =>
    run('compose up -d', one.refusal ?? (one.isUnplaced && /CLUSTER_NO_NODE/));
  write(1);
  yield await up();
  if (one.refusal !== undefined) return yield await run(`stack ps ${name}`, /nothing found in stack/);
  const service = `${name}_${one.serviceName ?? 'one'}`;
  for (const command of [
    'compose ps',
    'service ls',
    `stack ps ${name}`,
    `service inspect ${service}`,
    `why ${service}`,
    'compose logs',
  ])
    yield await run(command);
  if (one.isUnplaced !== true) yield await run(`inspect ${name}-one-1`);
  write(2);
  yield await run('compose up --plan', new RegExp(`${name}-\\w+-1`));
  yield await up();
  for (const command of ['compose history', 'compose down -v']) yield await run(command);
}
