import type { Problem, Span, StatusSample, Timeline, Visit } from './fault-timeline.ts';

// The rules by which `make lab-faults` judges a timeline. test/lab/README.md explains them.

/** `unused`: the case that the rule is about has not occurred. */
export type Verdict = { readonly result: 'kept' | 'broken' | 'unused'; readonly note?: string };
export type Verdicts = Readonly<
  Record<'status' | 'health' | 'message' | 'fix' | 'recovery' | 'quiet' | 'dns', Verdict>
>;

export const limits = {
  failedShare: 0.05,
  /** The share of failed requests is measured over this time. */
  sliceMs: 10_000,
  statusMs: 30_000,
  healthMs: 15_000,
  /** For a waiting client, from the boot of its server's node. */
  reconnectMs: 10_000,
  /** For a visitor who resolves the name, and keeps the answer for its TTL. */
  dnsMs: 100_000,
  messageMs: 60_000,
  /** A heartbeat is due every minute. */
  heartbeatGapMs: 75_000,
  fixMs: 30_000,
  recoveryMs: 120_000,
} as const;

const dataNode = 'node1';

const unused: Verdict = { result: 'unused' };
const kept = (note?: string): Verdict => ({ result: 'kept', ...(note !== undefined && { note }) });
const broken = (note: string): Verdict => ({ result: 'broken', note });
const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`;

export function judge(timeline: Timeline): Verdicts {
  const outages = outagesOf(timeline);
  return {
    status: worstOf(outages.map((outage) => judgeStatus(timeline, outage))),
    health: worstOf(timeline.disabled.map((span) => judgeHealth(timeline, span))),
    message: worstOf(outages.map((outage) => judgeMessage(timeline, outage))),
    fix: judgeFix(timeline),
    recovery: judgeRecovery(timeline),
    quiet: judgeQuiet(timeline),
    dns: judgeDns(timeline),
  };
}

function worstOf(verdicts: readonly Verdict[]): Verdict {
  const first = (result: Verdict['result']) => verdicts.find((one) => one.result === result);
  return first('broken') ?? first('kept') ?? unused;
}

/** A request through a node that is off doesn't count: a balancer or a browser takes another address. */
export function countedVisits({ visits, downtimes }: Timeline): Visit[] {
  return visits
    .filter(({ node, atMs }) => !downtimes.some((one) => one.node === node && isWithin(atMs, one)))
    .sort((a, b) => a.atMs - b.atMs);
}

function isWithin(atMs: number, { fromMs, toMs }: Span): boolean {
  return atMs >= fromMs && atMs < toMs;
}

/** The failed requests of the slice that begins at `fromMs`, if they are too many. */
function excessFailures(visits: readonly Visit[], fromMs: number): Visit[] {
  const all = visits.filter(({ atMs }) => isWithin(atMs, { fromMs, toMs: fromMs + limits.sliceMs }));
  const failed = all.filter(({ error }) => error !== null);
  return failed.length > all.length * limits.failedShare ? failed : [];
}

/** An outage lasts from a failed request to the last one in an unbroken series of slices with too many failures. */
export function outagesOf(timeline: Timeline): Span[] {
  const visits = countedVisits(timeline);
  const outages: Span[] = [];
  for (const { atMs: fromMs, error } of visits) {
    if (error === null || fromMs <= (outages.at(-1)?.toMs ?? -Infinity)) continue;
    let toMs: number | null = null;
    for (let sliceMs = fromMs; ; sliceMs += limits.sliceMs) {
      const last = excessFailures(visits, sliceMs).at(-1);
      if (last === undefined) break;
      toMs = last.atMs;
    }
    if (toMs !== null) outages.push({ fromMs, toMs });
  }
  return outages;
}

/** Whether the visitor was served in the last slice before `toMs`. Without any request, it was not. */
function isServed(timeline: Timeline, toMs: number): boolean {
  const [visits, fromMs] = [countedVisits(timeline), toMs - limits.sliceMs];
  const hasRequests = visits.some(({ atMs }) => isWithin(atMs, { fromMs, toMs }));
  return hasRequests && excessFailures(visits, fromMs).length === 0;
}

export function namesCulprit({ culprits }: Timeline, problem: Problem): boolean {
  const { subject, projectName, serviceName, cause } = problem;
  const words = `${subject.name} ${projectName}_${serviceName} ${cause}`.split(/\W+/);
  return words.some((word) => culprits.includes(word));
}

function sampleText({ problems }: StatusSample): string {
  if (problems === null) return 'gives no answer';
  return problems.length === 0 ? 'is green' : `lists ${problems.map(({ id }) => id).join(', ')}`;
}

function judgeStatus(timeline: Timeline, outage: Span): Verdict {
  const isRight = ({ problems }: StatusSample): boolean =>
    problems?.some((one) => namesCulprit(timeline, one)) === true;
  // Once the fix has begun or the fault has ended, status may see the recovery a little sooner than the visitor.
  const recoveringMs = Math.min(timeline.endedMs, timeline.fix?.fromMs ?? Infinity);
  const untilMs = Math.min(outage.toMs, Math.max(recoveringMs, outage.toMs - limits.sliceMs));
  const due = timeline.samples.filter(
    ({ fromMs, toMs }) => fromMs >= outage.fromMs + limits.statusMs && toMs <= untilMs,
  );
  if (due.length === 0) return unused;
  const wrong = due.findLast((one) => !isRight(one));
  if (wrong === undefined) return kept();
  return broken(
    `${seconds(wrong.fromMs - outage.fromMs)} after the first failure, status on ${wrong.node} ` +
      `${sampleText(wrong)}; it should name ${timeline.culprits.join(' or ')}`,
  );
}

function judgeHealth({ healthChecks }: Timeline, span: Timeline['disabled'][number]): Verdict {
  const checks = healthChecks.filter(({ node, atMs }) => node === span.node && isWithin(atMs, span));
  const dueMs = span.fromMs + limits.healthMs;
  if (checks.every(({ atMs }) => atMs < dueMs)) return unused;
  const passedMs = Math.max(span.fromMs, ...checks.flatMap((one) => (one.isPassed ? one.atMs : [])));
  const after = seconds(passedMs - span.fromMs);
  return passedMs < dueMs
    ? kept(after)
    : broken(`the health path of ${span.node} still passes after ${after}`);
}

/** The requests of the unluckiest visitors who use DNS: each goes to a node that an answer still names. */
function visitsByDns({ visits, dnsAnswers }: Timeline): Visit[] {
  return visits.filter(({ node, atMs }) =>
    dnsAnswers.some(
      (one) =>
        one.nodes.includes(node) && isWithin(atMs, { fromMs: one.atMs, toMs: one.atMs + one.ttlMs }),
    ),
  );
}

function judgeDns(timeline: Timeline): Verdict {
  const { dnsAnswers, downtimes, disabled, isHarmless, isPair, closedMs } = timeline;
  if (dnsAnswers.some(({ nodes }) => nodes.length === 0))
    return broken('the name has lost its last address');
  const [span, another] = [...downtimes, ...disabled];
  // Without the node that has the data, the others can't serve the shop either.
  if (span === undefined || another !== undefined || isPair || span.node === dataNode) return unused;
  const during = dnsAnswers.filter(({ atMs }) => isWithin(atMs, span));
  if (during.length === 0) return unused;
  const dueMs = span.fromMs + (isHarmless ? 0 : limits.dnsMs);
  const failed = visitsByDns(timeline).filter(({ error }) => error !== null);
  const late = failed.find(({ atMs }) =>
    isWithin(atMs, { fromMs: dueMs, toMs: Math.min(span.toMs, closedMs) }),
  );
  if (late !== undefined)
    return broken(
      `a request through ${late.node} fails after ${seconds(late.atMs - span.fromMs)}: ${late.error}`,
    );
  // So a fault that ends before the TTL is judged, too.
  const lastNamed = during.findLast(({ nodes }) => nodes.includes(span.node));
  const avoidedMs = lastNamed === undefined ? 0 : lastNamed.atMs + lastNamed.ttlMs - span.fromMs;
  if (avoidedMs > limits.dnsMs)
    return broken(`visitors are sent to ${span.node} for ${seconds(avoidedMs)}`);
  return lastNamed === during.at(-1) ? unused : kept(lastNamed && seconds(avoidedMs));
}

/** The first alarm since the fault began. */
export function alarmMsOf({ notices, beganMs }: Timeline): number | undefined {
  return notices.find(({ event, atMs }) => event === 'problem' && atMs >= beganMs)?.atMs;
}

/** The times between two heartbeats in which a monitoring service raises the alarm. */
export function silencesOf({ heartbeatsMs, closedMs }: Timeline): Span[] {
  return heartbeatsMs
    .map((fromMs, index) => ({ fromMs, toMs: heartbeatsMs[index + 1] ?? closedMs }))
    .filter(({ fromMs, toMs }) => toMs - fromMs > limits.heartbeatGapMs);
}

function judgeMessage(timeline: Timeline, { fromMs, toMs }: Span): Verdict {
  const [dueMs, alarmMs] = [fromMs + limits.messageMs, alarmMsOf(timeline)];
  if (toMs < fromMs + limits.statusMs) return unused;
  if (alarmMs !== undefined && alarmMs <= dueMs)
    return kept(alarmMs < fromMs ? 'beforehand' : seconds(alarmMs - fromMs));
  if (toMs < dueMs) return unused;
  if (silencesOf(timeline).some((one) => one.fromMs <= dueMs && one.toMs > dueMs))
    return kept('no heartbeat');
  return broken(
    alarmMs === undefined
      ? `requests fail for ${seconds(toMs - fromMs)} without a message, and the heartbeat goes on`
      : `the first message arrives ${seconds(alarmMs - fromMs)} after the first failure`,
  );
}

/** Whether the fix has ended its problem by `atMs`. In a pair, the other fault may keep the requests failing. */
export function hasFixHelped(timeline: Timeline, atMs: number): boolean {
  const { fix, samples, isPair } = timeline;
  const last = samples.findLast(({ fromMs, toMs }) => fromMs >= (fix?.toMs ?? Infinity) && toMs <= atMs);
  const isGone = last?.problems?.every(({ id }) => id !== fix?.problemId) === true;
  return isGone && (isPair || isServed(timeline, atMs));
}

function judgeFix(timeline: Timeline): Verdict {
  const { fix, lostRows, endedMs } = timeline;
  if (fix === null) return unused;
  if (fix.error !== null) return broken(`\`${fix.command}\` fails: ${fix.error}`);
  if (lostRows.length > 0) return broken(`\`${fix.command}\` loses ${lostRows.length} confirmed rows`);
  return hasFixHelped(timeline, endedMs) ? kept() : broken(`\`${fix.command}\` does not help`);
}

/** Whether the newest run of `status` is from after the fault, and lists no problem of this fault. */
export function isClear({ samples, endedMs, oldProblemIds }: Timeline): boolean {
  const last = samples.findLast(({ fromMs }) => fromMs >= endedMs);
  return last?.problems?.every(({ id }) => oldProblemIds.includes(id)) === true;
}

export function hasRecovered(timeline: Timeline): boolean {
  return isClear(timeline) && isServed(timeline, timeline.closedMs);
}

function judgeRecovery(timeline: Timeline): Verdict {
  const { samples, endedMs, closedMs, up } = timeline;
  const [last, after] = [samples.at(-1), `${seconds(closedMs - endedMs)} after the fault`];
  if (!isClear(timeline)) return broken(`${after}, status ${last ? sampleText(last) : 'has not run'}`);
  if (up === null) return broken('`up --wait` has not run');
  if (up.error !== null) return broken(`\`up --wait\` fails: ${up.error}`);
  return hasRecovered(timeline) ? kept() : broken(`${after}, requests still fail`);
}

function judgeQuiet(timeline: Timeline): Verdict {
  const { isHarmless, notices, beganMs } = timeline;
  if (!isHarmless) return unused;
  const alarm = notices.find(({ event, atMs }) => event === 'problem' && atMs >= beganMs);
  if (alarm !== undefined) return broken(`an alarm arrives: ${alarm.text}`);
  const hasSilence = silencesOf(timeline).some(({ fromMs }) => fromMs + limits.heartbeatGapMs > beganMs);
  return hasSilence ? broken('the heartbeat stops') : kept();
}
