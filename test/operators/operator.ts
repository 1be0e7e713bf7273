import { allOf } from '../../src/cluster/state/view.ts';
import type { Random } from '../../src/base/random.ts';
import { type Application, type Service } from './application.ts';
import type { Backup } from './backups.ts';
import type { Cluster } from './cluster.ts';
import { type Outcome, runCommand } from './command.ts';
import { files } from './memory-files.ts';
import type { Oracle, Write } from './oracle.ts';
import { epochMs } from './process.ts';
import { pick, type World } from './world.ts';

/** What the steps act on. */
export type Operator = {
  readonly world: World;
  readonly cluster: Cluster;
  readonly app: Application;
  readonly oracle: Oracle;
  /** The numbers of the current step. */
  random: Random;
  /** Where the compose file is, on every manager. */
  directory: string;
  backup: Backup | null;
  /** The services that run as the file says, as far as the operator was told. */
  readonly deployed: Set<Service>;
};

const commandMsMax = 60_000;

type Options = {
  /** The command may take this much longer than others. */
  readonly waitsMs?: number | undefined;
  readonly onLine?: ((line: string) => void) | undefined;
  /** The command loses its connection after this time. */
  readonly interruptMs?: number | undefined;
  /** The operator presses Ctrl-C after this time, and waits for the outcome. */
  readonly ctrlCMs?: number | undefined;
};

/** Runs a command on any manager, once there is a leader. */
export async function flotilla(
  operator: Operator,
  line: string,
  options: Options = {},
): Promise<Outcome> {
  const { world, cluster, random, directory: cwd } = operator;
  await world.pass(5_000, () => cluster.leader !== null && cluster.store.hasQuorum);
  const managers = [...cluster.store.members].filter((one) => one.isRunning);
  if (managers.length === 0) return 'lost';
  // As in Swarm, a command waits while no node is allowed to run a container.
  const mayWait = lacksWorker(operator) || [...cluster.machines].some((one) => cluster.isDrained(one));
  const msMax = options.interruptMs ?? (mayWait ? 8_000 : commandMsMax + (options.waitsMs ?? 0));
  const onLine = (text: string): void => {
    read(operator, text);
    options.onLine?.(text);
  };
  const outcome = await runCommand(cluster, {
    machine: pick(random, managers),
    cwd,
    line,
    msMax,
    onLine,
    onInterrupt: (listener) => {
      if (options.ctrlCMs === undefined) return () => undefined;
      const press = world.scheduler.after(options.ctrlCMs, () => {
        world.note('  Ctrl-C');
        listener();
      });
      return () => world.scheduler.cancel(press);
    },
  });
  const isLed = cluster.leader !== null && cluster.inTouchMs(cluster.leader.machine) > msMax / 2;
  if (outcome === 'waiting' && isLed && msMax >= commandMsMax)
    world.fail('stuck', `flotilla ${line} still waits after a minute`);
  return outcome;
}

function read(operator: Operator, line: string): void {
  const { world, cluster, oracle } = operator;
  if (/error|^warn/i.test(line)) world.note(`  ${line}`);
  else world.detail(`| ${line}`);
  operator.directory =
    /error CLUSTER_DATA_LEFT_BEHIND: .* has its data in (\/srv\/\w+)/.exec(line)?.[1] ??
    operator.directory;
  // As in Compose, `down` in one directory and `up` in another one is allowed on a single machine, but not silently.
  const [, service] =
    /^WARN CLUSTER_DATA_LEFT_BEHIND: service (\w+) had its data in \/srv\//.exec(line) ?? [];
  if (
    service === undefined ||
    [...cluster.machines].some((one) => one.runningContainers.some((it) => it.service === service))
  )
    return;
  const isMeant = ({ by, into }: Write): boolean =>
    by.service === service && into.source.startsWith('./');
  if (cluster.machines.size === 1) oracle.forget(isMeant);
  // A container that was about to start still does so in the former directory.
  const nowMs = epochMs + world.nowMs;
  const starting = allOf(cluster.store.log.view(), 'task').filter((one) => one.desired === 'running');
  const isAboutToStart = ({ by, entry }: Write): boolean =>
    entry.modifiedMs >= nowMs &&
    (entry.modifiedMs < nowMs + 100 || starting.some((one) => one.containerId === by.id));
  oracle.giveUp((write) => isMeant(write) && isAboutToStart(write));
}

export function lacksWorker({ app, cluster }: Operator): boolean {
  return (
    app.services.some((one) => one.isOnWorkers) && cluster.machines.size === cluster.store.members.size
  );
}

/** Deploys the file as it is. If that is refused because the data is in another directory, deploys it from there. */
export async function deploy(operator: Operator, given?: string): Promise<Outcome> {
  const { app, oracle, random, directory } = operator;
  files.set(`${directory}/stack.yaml`, app.text());
  const line =
    given ??
    pick(random, [
      'stack deploy --detach=false -c stack.yaml app',
      'stack deploy -c stack.yaml app',
      `compose -p app -f stack.yaml up -d${hasMovedTag(operator) ? ' --pull always' : ''}`,
    ]);
  // Data at a path that the file no longer has is given up.
  oracle.forget(({ by, into }) => {
    const path = app.services.find((one) => one.name === by.service)?.path;
    return into.source !== '' && !into.source.endsWith(`${by.service}${path}`);
  });
  const outcome = await change(operator, line, app.services);
  if (operator.directory === directory) return outcome;
  files.set(`${operator.directory}/stack.yaml`, app.text());
  return change(operator, line, app.services);
}

/** The version that each service got last. */
const versions = new WeakMap<Service, number>();

/** Unlike `stack deploy`, a plain `up` doesn't ask the registry. It must keep the deployed image, from any manager. */
function hasMovedTag({ app, deployed }: Operator): boolean {
  return app.services.some(
    (one) => one.isLatest && (!deployed.has(one) || versions.get(one) !== one.version),
  );
}

/** Runs a command that makes these services match the file, and checks its exit code. */
export async function change(
  operator: Operator,
  line: string,
  services: readonly Service[],
): Promise<Outcome> {
  const { cluster, app, oracle, deployed } = operator;
  for (const service of app.services) {
    if (service.kind === 'step') oracle.allowRerun(service);
    if (service.failureAction === 'rollback') oracle.allowRollback(service);
  }
  for (const service of services) deployed.delete(service);
  const outcome = await flotilla(operator, line);
  if (outcome !== 'ok') return outcome;
  for (const service of services) deployed.add(service);
  for (const service of services) versions.set(service, service.version);
  // A container that crashes was started, which is all that some commands promise.
  const lasting = services.filter((one) => one.kind === 'server' && one.behaviour !== 'crashes');
  oracle.checkRunning(cluster, lasting, app.epoch);
  return outcome;
}
