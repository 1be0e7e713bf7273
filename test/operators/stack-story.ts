import { scene } from './scene.ts';
import { get, taskOfContainer } from '../../src/cluster/state/view.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import { isUp } from '../../src/model/container.ts';
import { violationsOf } from '../differential/stories/laws.ts';
import { isQuestion } from '../differential/stories/questions.ts';
import { repository } from '../differential/stories/registry.ts';
import type { Container, Scene } from '../differential/stories/scene.ts';
import { storyOf } from '../differential/stories/story.ts';
import {
  checkoutOf,
  edited,
  emptyWorkspace,
  filesOf,
  isEdit,
  mergedFile,
} from '../differential/stories/workspace.ts';
import type { Machine } from './machine.ts';
import { files } from './memory-files.ts';
import { publish } from './registry.ts';
import { pick } from './world.ts';

type Stage = Awaited<ReturnType<typeof scene>>;

/**
 * The simulation has no builds, denied pulls, mounted files, containers of `run`, or scripts that read names or hints.
 * The service of the episode `pipeline` keeps its `build`, because its image is always pulled.
 */
const unsimulated = [
  /\.build |denied|secret|config(?!:| \{)|file\.txt|bind/,
  /^compose run|(?<!-)prune -|^(?:yes|hang|exec|note|type)|NOTED|namespace=/,
];
const restMs = 40_000;

/** The steps of a Swarm story. Each deployment is followed by a lost node or a reboot now and then. */
function stepsOf({ world }: Stage, seed: number): string[] {
  return storyOf('swarm', seed)
    .filter((step) => !unsimulated.some((one) => one.test(step)) && !isQuestion(step))
    .map((step) => step.replace(mergedFile, 'compose.yaml').replace('%', ''))
    .flatMap((step) =>
      isEdit(step) ? [step] : [step, ...pick(world.random, [[], [], [], ['lose-node']])],
    );
}

/** Plays a story of test/differential on three managers, and returns what its laws find. */
export async function findingsOnThreeNodes(seed: number): Promise<string[]> {
  const stage = await scene('manager', 'manager');
  const { world, cluster, machines } = stage;
  for (let skipped = 0; skipped < seed % 97; skipped += 1) pick(world.random, machines);
  for (const machine of machines) machine.behaviourOf = (id) => behaviourOf(variablesOf(machine, id));
  const release = (tag: string, version: string): void =>
    publish(cluster.registry, {
      name: repository,
      tag,
      version,
      behaviour: 'serves',
      volumes: [],
    } as any);
  for (const tag of ['1', '2', 'crash', 'sick']) release(tag, tag);
  const steps = stepsOf(stage, seed);
  let workspace = emptyWorkspace;
  for (const [index, step] of steps.entries()) {
    workspace = edited(workspace, step);
    release('latest', workspace.tag);
    const dir = `/srv/${workspace.cwd}`;
    for (const [name, text] of Object.entries(filesOf(checkoutOf(workspace))))
      files.set(`${dir}/${name}`, text);
    if (isEdit(step)) continue;
    const before = sceneOf(stage);
    const { code, stderr } = await play(stage, { step, dir, before });
    await world.pass(restMs);
    const ours = { code, stderr, before, after: sceneOf(stage) };
    const nothing = { containers: [], volumes: [] };
    const docker = { code: 1, stderr: '', before: nothing, after: nothing, ports: {} };
    const earlier = steps.slice(0, index);
    const found = violationsOf({ step, earlier, workspace, docker, ours });
    if (found.length > 0)
      return [
        ...found.map((one) => `${one.aspect} of ${one.service}: ${one.text}`),
        [...earlier, step].join('; '),
        stderr,
      ];
    for (const machine of machines.filter((one) => !one.isRunning)) cluster.start(machine);
    if (step === 'lose-node') await world.pass(restMs);
  }
  return [];
}

async function play(
  { world, cluster, machines, attempt }: Stage,
  { step, dir, before }: { readonly step: string; readonly dir: string; readonly before: Scene },
): Promise<{ readonly code: number; readonly stderr: string }> {
  const machine = pick(world.random, machines);
  const service = /@(\w+)/.exec(step)?.[1];
  const id = before.containers.find((one) => one.service === service && one.pid !== 0)?.id ?? 'absent';
  if (step === 'lose-node') machine.cutPower();
  else if (step === 'restart-daemon') cluster.restart(machine);
  else if (step === 'reboot')
    for (const one of machines) {
      one.cutPower();
      cluster.start(one);
    }
  else if (step.startsWith('end-process'))
    machines.find(({ engine }) => engine.containers.get(id) !== null)?.engine.exit(id, 137);
  else {
    const text = await attempt(step.replace(/@\w+/, id).replace('""', "''"), machine, dir);
    return { code: text.startsWith('ok') ? 0 : 1, stderr: text };
  }
  return { code: 0, stderr: '' };
}

function variablesOf({ engine }: Machine, id: string): Record<string, string> {
  const { containers } = engine;
  return { ...containers.spec(id)?.environment, IMAGE: containers.get(id)?.labels['version'] };
}

/** What the program of the real stories does. */
function behaviourOf({ VERSION, IMAGE, JOB }: Record<string, string>): string {
  if (`${VERSION} ${IMAGE}`.includes('crash')) return 'crashes';
  if (JOB !== undefined) return 'finishes';
  return [VERSION, IMAGE].includes('sick') ? 'sickens' : 'serves';
}

function sceneOf({ cluster, machines }: Stage): Scene {
  const view = cluster.store.log.view();
  const containersOn = (machine: Machine): Container[] =>
    machine.engine.containers.list().flatMap((info) => {
      const task = taskOfContainer(view, info.id);
      const service = get(view, 'service', task?.serviceId ?? '');
      if (task === null || service === undefined) return [];
      const variables = variablesOf(machine, info.id);
      const isWell = isUp(info) && behaviourOf(variables) === 'serves' && info.health !== 'starting';
      const volumes = machine.engine.containers.mounts(info.id).filter((one) => one.kind === 'volume');
      const { deploy } = (versionOf(service, task) ?? service).spec;
      return {
        id: info.id,
        name: info.name,
        service: service.name === 'solo' ? 'solo' : `${service.projectName}_${service.name}`,
        isTask: true,
        state: isWell ? 'serving' : isUp(info) ? 'unhealthy' : 'stopped',
        pid: info.pid ?? 0,
        startedAt: `${info.startedMs}`,
        policy: deploy?.restart_policy?.condition === 'any' ? 'always' : '',
        variables,
        data: Object.fromEntries(volumes.map((one) => [one.target, ''])),
        files: {},
        settings: {},
        networks: [],
        ports: [],
      };
    });
  return { containers: machines.flatMap(containersOn), volumes: [] };
}
