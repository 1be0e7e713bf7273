import { summarizeRevisions, deploymentDetails } from '../../../src/cluster/decide/rollback.ts';
import { isUp } from '../../../src/model/container.ts';
import type { Notification } from '../../../src/model/problems/notifications.ts';
import { outsideDatabase } from './outside.ts';
import { requests } from './proxy.ts';
import { serviceOf, type Stage } from './stage.ts';
import { goodVersion, type TrialStory } from './story.ts';

// The end of each story: a version on trial. A bad one has to be taken back, and a good one has to stay.

const route = { 'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }] };
/** After the end of a fault. */
const watchedMs = 65_000;

/** Returns what runs in the end. */
export async function playTrial(
  stage: Stage,
  story: TrialStory,
  messages: () => readonly Notification[],
): Promise<string> {
  const { world } = stage;
  const { flaw, afterMs, fault, hasNewKey } = story;
  const environment = {
    KEY: '${KEY}',
    ...(story.hasOutsideDatabase && {
      DATABASE_URL: outsideDatabase.url,
      REDIS_URL: 'redis://long-gone.shop.test',
    }),
  };
  const more = { web: { ...route, environment } };
  const deploy = async (web: object, flag: string): Promise<number> => {
    const version = stage.write({ ...goodVersion, web: { ...goodVersion.web, ...web } }, more);
    const { outcome, output } = await stage.run(`compose -f compose.yaml up ${flag}`);
    if (outcome !== 'ok') world.fail('trial', `a deployment has failed: ${output}`);
    return version;
  };
  world.note(`trial: ${JSON.stringify(story)}`);
  const former = await deploy({}, '--atomic');
  const site = new Site(stage, story, former + 1);
  await world.pass(4_000);
  if (hasNewKey) await stage.run('env set shop KEY=key9');
  const programs = { crashes: { crashesAfterMs: afterMs }, hangs: { unhealthyAfterMs: afterMs } };
  await deploy(programs[flaw] ?? {}, '--trial 5m');
  const [beganMs, { number }] = [world.nowMs, newestOf(stage)];
  messages();
  // A short outage outside the cluster leaves no trace, so the version has to serve three requests before it.
  await world.pass(Math.max(story.faultAfterMs, story.hasOutsideDatabase ? 4_000 : 0));
  await site.cause(fault);
  const versionOf = (): string =>
    [...new Set(site.containers('web').map((one) => one.labels['version']))].join();
  const isBack = (): boolean => versionOf() === `${former}`;
  const isToReturn = flaw !== 'none' && fault !== 'newer deployment';
  const limitMs = { crashes: 3 * afterMs + 30_000, hangs: afterMs + 35_000, errors: 45_000 }[flaw];
  const isDisturbed = fault === 'stopped database' || fault === 'maintenance';
  const untilMs = isToReturn
    ? (isDisturbed ? world.nowMs + 35_000 : beganMs) + limitMs
    : world.nowMs + watchedMs;
  while (world.nowMs < untilMs && !isBack() && world.failure === null) await world.pass(1_000);
  if (world.failure !== null) return '';
  const hasFailed = summarizeRevisions(stage.leader.daemon.parts.queries.view(), 'shop').some(
    (one) => one.number >= number && one.result === 'failed',
  );
  if (isToReturn ? !isBack() : isBack() || (flaw === 'none' && hasFailed))
    world.fail('trial', `web runs version ${versionOf()} after ${JSON.stringify(story)}`);
  if (outsideDatabase.connections > 10)
    world.fail('trial', `${outsideDatabase.connections} connections to the outside database`);
  world.count(isToReturn ? 'taken back' : 'stayed');
  if (!isToReturn || world.failure !== null) return 'stays';
  await world.pass(12_000);
  expectOneEnding(stage, number, messages());
  const servers = [...new Set(stage.servers())];
  if (
    servers.some(
      (one) => (hasNewKey && !one.endsWith('key9')) || !new RegExp(`^db|:${former} `).test(one),
    )
  )
    world.fail(
      'trial',
      `the former code with the present settings should run, but not ${servers.join()}`,
    );
  return servers.join();
}

function newestOf(stage: Stage) {
  return summarizeRevisions(stage.leader.daemon.parts.queries.view(), 'shop')[0];
}

/** The history and one message have the evidence and the last lines. */
function expectOneEnding(stage: Stage, number: number, messages: readonly Notification[]): void {
  const alarms = messages.flatMap((one) => one.notices).filter((one) => one.event === 'problem');
  const history = deploymentDetails(stage.store.log.view(), 'shop', number).log.join('\n');
  const wanted = new RegExp(`revision ${number} has failed its trial: .*last words of web`, 's');
  if (alarms.length !== 1 || ![history, JSON.stringify(alarms)].every((text) => wanted.test(text)))
    stage.world.fail('one ending', `after a trial: ${JSON.stringify(alarms)}\n${history}`);
}

/** A visitor who asks every second, and web servers that suffer while their database is away. */
class Site {
  readonly #stage: Stage;
  readonly #story: TrialStory;
  readonly #version: number;
  #hasBadClient = false;
  #hasFault = false;
  /** The processes that have lost the database, and never connect again. */
  readonly #broken = new Set<string>();

  constructor(stage: Stage, story: TrialStory, version: number) {
    [this.#stage, this.#story, this.#version] = [stage, story, version];
    requests.length = 0;
    Object.assign(outsideDatabase, { isDown: false, connections: 0 });
    this.#tick();
  }

  containers(service: string) {
    return [...this.#stage.machines].flatMap((machine) =>
      machine.engine.containers
        .list()
        .flatMap((one) => (isUp(one) && serviceOf(one.labels) === service ? { ...one, machine } : [])),
    );
  }

  async cause(fault: TrialStory['fault']): Promise<void> {
    const stage = this.#stage;
    const [[db], [web]] = [this.containers('db'), this.containers('web')];
    const during = async (begin: () => unknown, end: () => unknown): Promise<void> => {
      this.#hasFault = true;
      await begin();
      const { faultMs, hasOutsideDatabase, withoutDatabase } = this.#story;
      // Nothing tells a bad version from one that hangs for good after an outage that the leader has missed.
      await stage.world.pass(
        Math.max(faultMs, hasOutsideDatabase && withoutDatabase === 'hangs' ? 15_000 : 0),
      );
      await end();
    };
    const run = (line: string) => async () => {
      const { outcome, output } = await stage.run(line);
      if (outcome !== 'ok' && this.#story.flaw === 'none')
        stage.world.fail('trial', `${line}: ${output}`);
    };
    const faults: Record<typeof fault, () => unknown> = {
      none: () => undefined,
      'stopped database': () =>
        this.#story.hasOutsideDatabase
          ? during(
              () => (outsideDatabase.isDown = true),
              () => (outsideDatabase.isDown = false),
            )
          : during(run('compose -p shop stop db'), run('compose -p shop start db')),
      'crashed database': () =>
        during(
          () => db.machine.engine.exit(db.id, 137),
          () => undefined,
        ),
      'lost node': () =>
        during(
          () => db.machine.cutPower(),
          () => stage.start(db.machine),
        ),
      maintenance: () => during(run('ingress maintenance on shop'), run('ingress maintenance off shop')),
      'new leader': () => stage.restart(stage.store.leader),
      'one crash': () => web.machine.engine.exit(web.id, 1),
      'bad client': () => (this.#hasBadClient = true),
      'newer deployment': async () => {
        await stage.run('env set shop KEY=key8');
        await stage.run('compose -p shop up -d');
      },
    };
    await faults[fault]();
  }

  #tick(): void {
    const stage = this.#stage;
    const { flaw, withoutDatabase } = this.#story;
    const isAlone = outsideDatabase.isDown || (this.#hasFault && this.containers('db').length === 0);
    for (const { machine, id, pid } of isAlone ? this.containers('web') : []) {
      if (withoutDatabase === 'crashes') machine.engine.exit(id, 1);
      else if (withoutDatabase === 'hangs') machine.engine.setHealth(id, 'unhealthy');
      else this.#broken.add(`${id} ${pid}`);
    }
    const web = this.containers('web').find((one) => one.health === 'healthy');
    const timeMs = stage.leader?.daemon.parts.clock.nowMs();
    if (web !== undefined && timeMs !== undefined) {
      const isBad = flaw === 'errors' && web.labels['version'] === `${this.#version}`;
      for (const { machine, id } of isBad ? this.containers('web') : [])
        machine.engine.writeLog(id, 'stderr', 'last words of web: no such column');
      const status = isBad || this.#broken.has(`${web.id} ${web.pid}`) ? 500 : 200;
      requests.push({ timeMs, client: 'visitor', path: '/', status });
      for (const path of this.#hasBadClient ? ['/export', '/export', '/export'] : [])
        requests.push({ timeMs, client: 'robot', path, status: 500 });
    }
    stage.world.scheduler.after(1_000, () => this.#tick());
  }
}
