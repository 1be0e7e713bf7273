import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { type Ran, runProcess } from '../run-process.ts';
import { recovered } from './fault-app.ts';
import type { Target } from './fault-catalog.ts';
import type { Episode, PlannedFault } from './fault-plan.ts';
import * as rules from './fault-rules.ts';
import type { Shop } from './fault-shop.ts';
import { boot, succeed } from './fault-steps.ts';
import type { CommandRun, StatusSample, Timeline } from './fault-timeline.ts';
import { sampleStatus, type Watch } from './fault-watch.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

export type Site = {
  readonly lab: Lab;
  readonly shop: Shop;
  readonly watch: Watch;
  readonly hasTrials: boolean;
};

const { limits } = rules;
const samplePauseMs = 4_000;
/** The visitor's timeout: only after this time is the result of each request known. */
const answerMs = 5_000;
/** How long a fault may take to show, and a harmless event to cause an alarm. */
const noticeMs = 40_000;
const faultMsMax = 240_000;

/** Plays the faults of one episode, acts as the cluster's operator, and records the timeline. */
export class EpisodeRun {
  /** What went wrong apart from the rules: a failed step, lost rows, missing or surplus containers. */
  readonly failures: string[] = [];
  readonly #site: Site;
  readonly #episode: Episode;
  readonly #samples: StatusSample[] = [];
  readonly #downtimes = new Map<string, Timeline['downtimes'][number]>();
  readonly #disabled = new Map<PlannedFault, Timeline['disabled'][number]>();
  #facts: Pick<Timeline, 'beganMs' | 'endedMs' | 'oldProblemIds' | 'fix' | 'up' | 'lostRows'> = {
    beganMs: Date.now(),
    endedMs: Infinity,
    oldProblemIds: [],
    fix: null,
    up: null,
    lostRows: [],
  };
  #isOver = false;

  constructor(site: Site, episode: Episode) {
    this.#site = site;
    this.#episode = episode;
  }

  async play(): Promise<Timeline> {
    await this.#attempt('webhook', () => this.#site.watch.renewWebhook());
    await this.#attempt('trial', () => this.#beginTrial());
    await this.#forEach('prepare');
    const { problems } = await sampleStatus(this.#operatorNode());
    this.#record({ beganMs: Date.now(), oldProblemIds: problems?.map(({ id }) => id) ?? [] });
    const sampling = this.#keepSampling();
    await this.#causeFaults();
    await this.#recover();
    this.#isOver = true;
    await sampling;
    const timeline = this.#timeline();
    await this.#attempt('containers', () => recovered(this.#site.lab));
    await this.#forEach('check');
    await this.#attempt('trial', () => this.#checkTrial());
    await this.#attempt('rows', () => this.#checkRows());
    return { ...timeline, lostRows: this.#facts.lostRows };
  }

  /** Puts a good version on trial, unless the fault is one of the application itself. */
  async #beginTrial(): Promise<void> {
    const { shop, hasTrials } = this.#site;
    if (!hasTrials || this.#episode.some(({ fault }) => fault.layer === 'application')) return;
    await succeed(shop.up(this.#operatorNode(), { number: shop.version.number + 1 }, '--trial', '15m'));
  }

  async #checkTrial(): Promise<void> {
    const history = await this.#operatorNode().ok(['compose', '-p', 'shop', 'history']);
    if (history.includes('its trial has failed'))
      throw new Error(`a good version was taken back:\n${history}`);
  }

  async #forEach(step: 'prepare' | 'check'): Promise<void> {
    for (const one of this.#episode)
      await this.#attempt(`${step} ${one.fault.id}`, () => one.fault[step]?.(this.#targetOf(one)));
  }

  async #causeFaults(): Promise<void> {
    for (const one of this.#episode) await this.#begin(one);
    const activeMs = Date.now();
    const lastFirst = this.#episode.toReversed();
    const timed = lastFirst.filter(({ seconds }) => seconds !== null);
    for (const one of timed.sort((a, b) => (a.seconds ?? 0) - (b.seconds ?? 0))) {
      await sleep(Math.max(0, activeMs + (one.seconds ?? 0) * 1000 - Date.now()));
      if (timed.length === lastFirst.length) this.#record({ endedMs: Date.now() });
      await this.#end(one);
    }
    const lasting = lastFirst.filter(({ seconds }) => seconds === null);
    if (lasting.length === 0) return;
    await this.#until((now) => Date.now() > activeMs + noticeMs && !isUndecided(now), faultMsMax);
    // In a pair, the operator repairs the node first, as `status` lists it first.
    if (lastFirst.length > 1 && this.#offeredFix() !== undefined) {
      for (const one of lasting.splice(0, lasting.length - 1)) await this.#end(one);
      await this.#until(
        ({ samples }) => samples.at(-1)?.problems?.every((one) => one.projectName !== null) === true,
        limits.recoveryMs,
      );
    }
    await this.#attempt('fix', () => this.#runFix());
    this.#record({ endedMs: Date.now() });
    for (const one of lasting) await this.#end(one);
  }

  async #begin(planned: PlannedFault): Promise<void> {
    const target = this.#targetOf(planned);
    // A request that was sent just before also dies with the node.
    for (const { name: node } of planned.fault.switchesOff?.(target) ?? [])
      this.#downtimes.set(node, { node, fromMs: Date.now() - answerMs, toMs: Number.MAX_SAFE_INTEGER });
    if (planned.fault.isDisabling === true)
      this.#disabled.set(planned, {
        node: planned.node,
        fromMs: Date.now(),
        toMs: Number.MAX_SAFE_INTEGER,
      });
    await this.#attempt(`beginning of ${planned.fault.id}`, () => planned.fault.begin(target));
  }

  async #end(planned: PlannedFault): Promise<void> {
    const target = this.#targetOf(planned);
    const disabled = this.#disabled.get(planned);
    if (disabled !== undefined) this.#disabled.set(planned, { ...disabled, toMs: Date.now() });
    await this.#attempt(`end of ${planned.fault.id}`, () => planned.fault.end(target));
    for (const machine of planned.fault.switchesOff?.(target) ?? []) {
      const { name } = machine;
      // The proxy starts a moment after the daemon, and a balancer waits for it. A longer wait counts as an outage.
      const health = `curl -s -m 1 -o /dev/null -w '%{http_code}' 127.0.0.1/.well-known/flotilla/health || true`;
      await eventually(
        () => machine.shell(health),
        (code) => code === '200',
        10_000,
      ).catch(() => undefined);
      const downtime = this.#downtimes.get(name);
      if (downtime !== undefined) this.#downtimes.set(name, { ...downtime, toMs: Date.now() });
    }
  }

  /** The first command that `status` offers for the fault. No fault loses a node for good, so none is removed. */
  #offeredFix(): { readonly problemId: string; readonly command: string } | undefined {
    const now = this.#timeline();
    return this.#samples
      .at(-1)
      ?.problems?.flatMap((problem) =>
        rules.namesCulprit(now, problem) &&
        !problem.actions?.some((one) => one.operation === 'removeNode')
          ? (problem.actions ?? []).map(({ command }) => ({ problemId: problem.id, command }))
          : [],
      )[0];
  }

  async #runFix(): Promise<void> {
    const offered = this.#offeredFix();
    if (offered === undefined) return;
    const [{ command, problemId }, machine] = [offered, this.#operatorNode()];
    // The operator has a terminal, and confirms what the command asks.
    const options = { cwd: this.#site.shop.dir, input: 'y\n', timeoutMs: 180_000 };
    const run = await timeCommand(command, () =>
      runProcess(() => machine.start(['script', '-qec', command, '/dev/null'], options), options),
    );
    this.#record({ fix: { ...run, problemId } });
    await this.#until((one) => rules.hasFixHelped(one, Date.now()), limits.fixMs);
  }

  /** The operator deploys as soon as `status` is green. */
  async #recover(): Promise<void> {
    const { lab, shop } = this.#site;
    // A daemon may have failed to start under the other fault of a pair. systemd would try again.
    for (const machine of lab.machines) await this.#attempt('start', () => boot(machine));
    const overMs = Date.now();
    const isLate = (): boolean => Date.now() > overMs + limits.recoveryMs;
    await this.#until(
      (now) => isLate() || (rules.isClear(now) && (now.samples.at(-1)?.fromMs ?? 0) >= overMs),
    );
    this.#record({
      up: await timeCommand('up --wait', () => shop.up(this.#operatorNode(), {}, '--wait')),
    });
    const watchedMs = overMs + (this.#timeline().isHarmless ? noticeMs : limits.sliceMs);
    await this.#until((now) => isLate() || (now.closedMs > watchedMs && rules.hasRecovered(now)));
  }

  async #checkRows(): Promise<void> {
    const confirmed = this.#site.watch.visits.flatMap(({ row }) => row ?? []);
    // A write to a full disk can leave half a row before the next one.
    const lines = (await this.#site.shop.rows(this.#operatorNode())).split('\n');
    const stored = new Set(lines.map((line) => line.slice(-36)));
    const lostRows = confirmed.filter((row) => !stored.has(row) && !reportedRows.has(row));
    for (const row of lostRows) reportedRows.add(row);
    this.#record({ lostRows });
    if (lostRows.length > 0) throw new Error(`${lostRows.length} confirmed rows are lost`);
  }

  async #keepSampling(): Promise<void> {
    while (!this.#isOver) {
      const machine = this.#operatorNode();
      if (this.#isUp(machine)) {
        const sample = await sampleStatus(machine);
        if (!this.#isOver) this.#samples.push(sample);
      }
      if (!this.#isOver) await sleep(samplePauseMs);
    }
  }

  /** The operator uses the nodes in turn, and avoids the faulty ones if that is possible. */
  #operatorNode(): Machine {
    const workers = this.#episode.flatMap((one) => one.fault.demotes?.(this.#targetOf(one)) ?? []);
    const machines = this.#site.lab.machines.filter((one) => !workers.includes(one));
    const faulty = this.#episode.flatMap((one) => one.fault.culprits(this.#targetOf(one)));
    const up = machines.filter((one) => this.#isUp(one));
    const sound = up.filter(({ name }) => !faulty.includes(name));
    const choice = [sound, up].find((list) => list.length > 0) ?? machines;
    return choice[this.#samples.length % choice.length] as Machine;
  }

  /** A command would start the daemon of a node that is shutting down. */
  #isUp({ name, isOn }: Machine): boolean {
    return isOn && (this.#downtimes.get(name)?.toMs ?? 0) <= Date.now();
  }

  #targetOf({ node }: PlannedFault): Target {
    const { lab, shop } = this.#site;
    const index = lab.machines.findIndex(({ name }) => name === node);
    const after = (steps: number) => lab.machines[(index + steps) % lab.machines.length] as Machine;
    return { lab, shop, machine: after(0), other: after(1), third: after(2) };
  }

  #timeline(): Timeline {
    const { visits, healthChecks, dnsAnswers, notices, heartbeatsMs } = this.#site.watch;
    // A fault of the application always harms visitors, so naming the other fault of its pair is not enough.
    const ofApplication = this.#episode.filter(({ fault }) => fault.layer === 'application');
    const causes = ofApplication.length > 0 ? ofApplication : this.#episode;
    return {
      ...this.#facts,
      closedMs: Date.now(),
      isHarmless: this.#episode.every(({ fault }) => fault.layer === 'harmless'),
      isPair: this.#episode.length > 1,
      culprits: causes.flatMap((one) => one.fault.culprits(this.#targetOf(one))),
      downtimes: [...this.#downtimes.values()],
      visits: visits.filter(({ atMs }) => atMs >= this.#facts.beganMs),
      disabled: [...this.#disabled.values()],
      healthChecks: healthChecks.filter(({ atMs }) => atMs >= this.#facts.beganMs),
      dnsAnswers: dnsAnswers.filter(({ atMs, ttlMs }) => atMs + ttlMs >= this.#facts.beganMs),
      samples: [...this.#samples],
      notices: [...notices],
      heartbeatsMs: [...heartbeatsMs],
    };
  }

  #record(facts: Partial<Timeline>): void {
    this.#facts = { ...this.#facts, ...facts };
  }

  async #until(isDone: (now: Timeline) => boolean, waitMsMax = Infinity): Promise<void> {
    const endMs = Date.now() + waitMsMax;
    while (!isDone(this.#timeline()) && Date.now() < endMs) await sleep(1000);
  }

  async #attempt(name: string, step: () => unknown): Promise<void> {
    try {
      await step();
    } catch (error) {
      this.failures.push(`${name}: ${String(error)}`);
    }
  }
}

/** Each lost row counts for one episode. */
const reportedRows = new Set<string>();

/** Whether requests are failing, and the rules on `status` and messages need more time for a verdict. */
function isUndecided(now: Timeline): boolean {
  const outage = rules.outagesOf(now).at(-1);
  if (outage === undefined || outage.toMs < now.closedMs - limits.sliceMs - answerMs) return false;
  if (rules.alarmMsOf(now) !== undefined) {
    const { status, message } = rules.judge(now);
    return status.result === 'unused' || message.result === 'unused';
  }
  const dueMs = outage.fromMs + limits.messageMs;
  const isHeartbeatKnown =
    now.heartbeatsMs.some((atMs) => atMs > dueMs) || rules.silencesOf(now).at(-1)?.toMs === now.closedMs;
  return outage.toMs < dueMs || !isHeartbeatKnown;
}

async function timeCommand(command: string, run: () => Promise<Ran>): Promise<CommandRun> {
  const fromMs = Date.now();
  const { code, stdout, stderr } = await run();
  const lastLines = (stderr || stdout).trim().split(/\r?\n/).slice(-3).join(' ');
  const error = code === 0 ? null : `exit code ${code}: ${lastLines}`;
  return { fromMs, toMs: Date.now(), command, error };
}
