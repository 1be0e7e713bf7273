import { previewRecords } from '../../model/git-previews.ts';
import {
  failureIdOf,
  type Notice,
  type Outbox,
  type Receiver,
} from '../../model/problems/notifications.ts';
import { type ClusterProblem, subjectText } from '../../model/problems/problem.ts';
import { recordOf } from '../state/records.ts';
import type { View } from '../state/view.ts';
import { routedServices } from '../view/ingress.ts';
import {
  decideReleases,
  isFailedTrial,
  isLeftByFailure,
  onlyRepeatsResult,
  outputOfTrial,
} from './releases.ts';
import { calmMsMax, type Sightings } from './sightings.ts';
import { runningTrial } from '../decide/releases/running-trial.ts';

export type Round = {
  readonly view: View;
  readonly problems: readonly ClusterProblem[];
  readonly nowMs: number;
  /** The times of `sightings` are by this clock, which is never set. It is 0 when the leader begins to watch. */
  readonly watchedMs: number;
  readonly sightings: Sightings;
};

type Told = Outbox['told'][number];

/** A problem is reported once it has lasted this long, which a restart or a normal update does not. */
const holdMs = 30_000;
/** Visitors feel the problems of a route, which usually appear only after requests have failed for a while. */
const visitorsHoldMs = 20_000;
/** How long an alarm waits for the verdict of a trial. */
const trialHoldMs = 60_000;
/** What is due within this time goes out in the same message. */
const togetherMs = 10_000;
/** A problem that returns within this time after its end is flapping. */
const flappingMs = 60 * 60_000;
/** These keep an outbox far below the size limit of the store. What is left over waits for its turn. */
const toldMax = 300;
const messagesMax = 20;
const noticesMax = 20;
const textLengthMax = 400;

/** The outbox of a receiver, with one more message if there is news. `id` is for that message. */
export function decideOutbox(
  round: Round,
  { name, receiver, outbox, id }: { name: string; receiver: Receiver; outbox: Outbox; id: string },
): Outbox {
  if (receiver.type === 'heartbeat' || outbox.messages.length >= messagesMax) return outbox;
  const { nowMs } = round;
  const wanted = round.problems.filter(
    (one) => isWanted(round.view, receiver, one) && one.id !== failureIdOf(name),
  );
  const told = new Map(
    outbox.told
      .filter((one) => nowMs - (one.endedMs ?? nowMs) < flappingMs)
      .map((one) => [one.notice.id, one]),
  );
  const ended = endedProblems(round, [...told.values()]);
  for (const one of ended) told.set(one.notice.id, { ...one, endedMs: nowMs });
  const begun = begunProblems(round, { wanted, told, withReleases: receiver.withReleases });
  for (const notice of begun) {
    const known = told.get(notice.id);
    told.set(notice.id, {
      notice,
      count: known === undefined ? 1 : known.count + Number(known.endedMs !== undefined),
    });
  }
  const releases = receiver.withReleases ? decideReleases(round, receiver, outbox.revisions) : null;
  const notices = [...begun, ...ended.map((one) => resolved(one.notice)), ...(releases?.notices ?? [])];
  const message = {
    id,
    timeMs: nowMs,
    notices: notices.slice(0, noticesMax),
    omitted: Math.max(0, notices.length - noticesMax),
  };
  const { revisions: _, ...rest } = outbox;
  return {
    ...rest,
    ...(releases === null ? {} : { revisions: releases.revisions }),
    told: [...told.values()],
    messages: notices.length === 0 ? outbox.messages : [...outbox.messages, message],
  };
}

function isWanted(view: View, { projects, severity }: Receiver, problem: ClusterProblem): boolean {
  if (problem.isPlanned === true || problem.silencedUntilMs !== undefined) return false;
  // Only a receiver that names a preview is told about it.
  const isOwn =
    (projects.length === 0 && recordOf(view, previewRecords, problem.projectName ?? '') === null) ||
    projects.includes(problem.projectName ?? '') ||
    (problem.kind === 'proxy-failed' &&
      routedServices(view).some((one) => projects.includes(one.projectName)));
  // A receiver that fails may be losing critical alarms.
  const isUrgent = problem.severity === 'critical' || problem.kind === 'delivery-failed';
  return isOwn && (severity === 'warning' || isUrgent);
}

/** New problems, and those that have become critical. What follows from another one is only named with that. */
function begunProblems(
  { view, sightings, watchedMs, nowMs }: Round,
  {
    wanted,
    told,
    withReleases,
  }: {
    readonly wanted: readonly ClusterProblem[];
    readonly told: ReadonlyMap<string | undefined, Told>;
    readonly withReleases: boolean;
  },
): Notice[] {
  // A failed deployment is one message. What it has left broken goes out with its result.
  const isOfRelease = (problem: ClusterProblem): boolean =>
    withReleases && isLeftByFailure(view, problem);
  const openNotice = (id: string | undefined): Notice | undefined =>
    told.get(id)?.endedMs === undefined ? told.get(id)?.notice : undefined;
  const lastedMsOf = (id: string): number => watchedMs - (sightings.get(id)?.firstMs ?? watchedMs);
  const ids = new Set<string | undefined>(wanted.map((one) => one.id));
  const news = wanted.filter((problem) => {
    const { id, kind, subject, severity, sinceMs, cause, causedBy } = problem;
    if (problem.causeEndedMs !== undefined) return false;
    if (ids.has(causedBy) || openNotice(causedBy) !== undefined) return false;
    if (severity === 'warning' && onlyRepeatsResult(problem) && isOfRelease(problem)) return false;
    if (awaitsTrial(view, problem, nowMs) && lastedMsOf(id) < trialHoldMs) return false;
    const known = openNotice(id);
    if (known === undefined || (known.severity === 'warning' && severity === 'critical')) return true;
    // Each push that fails is news, although the problem of the last one is still open.
    if (kind === 'git-run-failed') return cause !== known.text;
    if (kind === 'release-failed') return sinceMs > known.sinceMs;
    // The end of a flapping problem is reported late, and another fault may have begun by then.
    const hasOtherFix = subject.type === 'route' && noticeOf(problem, []).fix !== known.fix;
    const returnedMs = Math.min(sinceMs, nowMs - lastedMsOf(id));
    return (kind !== known.kind || hasOtherFix) && returnedMs > known.sinceMs + holdMs;
  });
  const effects = Map.groupBy(wanted, (one) => one.causedBy);
  const effectsOf = (id: string): ClusterProblem[] =>
    (effects.get(id) ?? []).flatMap((one) => [one, ...effectsOf(one.id)]);
  const leftMsOf = (problem: ClusterProblem): number =>
    isOfRelease(problem) || isFailedTrial(problem)
      ? 0
      : (problem.subject.type === 'route' ? visitorsHoldMs : holdMs) - lastedMsOf(problem.id);
  let room = toldMax - told.size;
  // A cause that is found late must not delay the news of its effects.
  return dueTogether(news, (one) => Math.min(...[one, ...effectsOf(one.id)].map(leftMsOf)))
    .filter(({ id }) => told.has(id) || room-- > 0)
    .map((one) => ({ ...noticeOf(one, effectsOf(one.id)), ...outputOfTrial(view, one) }));
}

/** Whether a trial is about to judge the containers of this problem. Its verdict is then the one message. */
function awaitsTrial(
  view: View,
  { kind, revision, projectName }: ClusterProblem,
  nowMs: number,
): boolean {
  const isOfVersion = revision !== undefined && (kind === 'crash-loop' || kind === 'unhealthy');
  return isOfVersion && runningTrial(view, projectName ?? '', nowMs) !== null;
}

/** Each time that a problem returns, it has to stay away four times as long before it counts as resolved. */
function endedProblems({ problems, sightings, watchedMs }: Round, told: readonly Told[]): Told[] {
  const present = new Set<string | undefined>(problems.map((one) => one.id));
  // A node that is down reports nothing, so nothing is known about its other problems.
  const lost = new Set(problems.filter((one) => one.kind === 'node-down').map(subjectText));
  const gone = told.filter(
    ({ notice, endedMs }) =>
      endedMs === undefined && !present.has(notice.id) && !lost.has(notice.subject),
  );
  return dueTogether(gone, ({ notice, count }) => {
    const calmMs = Math.min(calmMsMax, holdMs * 4 ** (count - 1));
    return calmMs - (watchedMs - (sightings.get(notice.id ?? '')?.lastMs ?? 0));
  });
}

/** Nothing, unless one of them is due. */
function dueTogether<T>(all: readonly T[], leftMsOf: (one: T) => number): T[] {
  return all.some((one) => leftMsOf(one) <= 0) ? all.filter((one) => leftMsOf(one) <= togetherMs) : [];
}

function noticeOf(problem: ClusterProblem, effects: readonly ClusterProblem[]): Notice {
  const { id, kind, severity, projectName, sinceMs, cause, fix } = problem;
  return {
    event: 'problem',
    id,
    kind,
    severity,
    subject: subjectText(problem),
    projectName,
    sinceMs,
    text: cause.slice(0, textLengthMax),
    // Half a command could do harm.
    fix: fix.length <= textLengthMax ? fix : '`flotilla status` shows the steps',
    ...(effects.length === 0
      ? {}
      : { affects: { count: effects.length, subjects: effects.slice(0, 5).map(subjectText) } }),
  };
}

function resolved({ fix: _fix, affects: _affects, output: _output, ...notice }: Notice): Notice {
  return { ...notice, event: 'resolved' };
}
