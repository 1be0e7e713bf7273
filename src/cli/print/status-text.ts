import type { ClusterStatus } from '../../api/status.ts';
import { counted, humanDuration } from '../../base/units.ts';
import { type Protection, riskText, lossText } from '../../model/backups/protection.ts';
import { causeText, type ClusterProblem, subjectText } from '../../model/problems/problem.ts';
import { mountLines } from './mount-table.ts';
import { plainLine } from './plain-text.ts';
import { formatTable } from './table.ts';

/** Fits the commands in a piece of advice to the user's shell. */
export type FitAdvice = (advice: string) => string;

/** A table of the applications, and a paragraph for each problem. */
export function statusText(status: ClusterStatus, nowMs: number, fit: FitAdvice = String): string {
  const { applications, problems, nodes, silences = [], waits = [] } = status;
  const rows = applications.map((application) => {
    const { name, running, desired, urls } = application;
    const own = problems.filter((one) => one.projectName === name);
    const sites = urls.filter((url) => !urls.some((above) => url.startsWith(`${above}/`)));
    return [name, stateOf(application, own), `${running}/${desired}`, sites.join(', ')];
  });
  const table = formatTable(['APPLICATION', 'STATE', 'CONTAINERS', 'URLS'], rows).replace(/ +$/gm, '');
  const isDown = (hostname: string): boolean =>
    problems.some((one) => one.kind === 'node-down' && one.subject.name === hostname);
  const silent = nodes.flatMap(({ hostname, usage }) =>
    usage === null && !isDown(hostname) ? hostname : [],
  );
  const notes = [
    ...(status.protection === undefined ? [] : protectionLines(status.protection, nowMs, fit)),
    ...(silent.length === 0
      ? []
      : [`Unknown: the disk and memory of ${silent.join(', ')}, for lack of an answer.`]),
    ...applications.flatMap(({ name, trialEndsMs }) =>
      trialEndsMs === undefined
        ? []
        : `The new version of ${name} is on trial, which ends in ${spanOf(trialEndsMs - nowMs)}.`,
    ),
    ...waits.map(
      (one) => `Pending: ${one.projectName === null ? '' : `in ${one.projectName}, `}${one.text}.`,
    ),
    ...silences.map(
      (one) => `The ${one.type} ${one.name} is silenced for ${spanOf(one.untilMs - nowMs)}.`,
    ),
  ];
  return [
    rows.length === 0 ? 'No applications.\n' : table,
    ...(problems.length === 0 ? ['No problems.\n'] : problemTexts(problems, nowMs, fit)),
    ...serverErrorTexts(status).map(fit),
    ...(status.mounts === undefined ? [] : [`${mountLines(status.mounts).join('\n')}\n`]),
    ...(notes.length === 0 ? [] : [notes.map((line) => `${plainLine(line)}\n`).join('')]),
  ].join('\n');
}

function serverErrorTexts({
  serverErrors,
  problems,
  applications: [application],
}: ClusterStatus): string[] {
  if (serverErrors === undefined || problems.some((one) => one.kind === 'route-failing')) return [];
  return [
    `! ${counted(serverErrors, 'request')} got a server error (5xx) in the last five minutes.\n` +
      `    To see why: flotilla logs -p ${application?.name} --tail 50\n`,
  ];
}

function protectionLines(protection: Protection, nowMs: number, fit: FitAdvice): string[] {
  const { hasData = true, unsaved, warnings = [], provedMs, risks } = protection;
  const loss = lossText(protection, nowMs);
  const ofBackups = [
    `Data without a scheduled backup: ${unsaved.join(', ') || 'none'}`,
    ...(warnings.length === 0 ? [] : ['Warnings of the last backup:']),
    ...warnings.map((one) => `    ${one}`),
    `Last proved restore: ${provedMs === null ? 'never' : `${spanOf(nowMs - provedMs)} ago`}`,
    ...(loss === null ? [] : [`A restore now would lose: ${loss}`]),
  ];
  return [
    ...(hasData || provedMs !== null || unsaved.length + warnings.length > 0 ? ofBackups : []),
    ...(hasData || risks.length > 0
      ? [`Nodes that it can't do without:${risks.length === 0 ? ' none' : ''}`]
      : []),
    ...risks.map((one) => `    ${fit(riskText(one))}`),
  ];
}

/** A problem counts as one with those that follow from it. */
function stateOf(
  {
    running,
    desired,
    ready = running,
    isInMaintenance,
    isUnknown,
  }: ClusterStatus['applications'][number],
  problems: readonly ClusterProblem[],
): string {
  const ids = new Set<string | undefined>(problems.map((one) => one.id));
  const count = problems.filter((one) => !ids.has(one.causedBy)).length;
  const notes = [
    ...(isInMaintenance === true ? ['maintenance'] : []),
    ...(count > 0 ? [counted(count, 'problem')] : []),
  ];
  if (notes.length > 0) return notes.join(', ');
  if (isUnknown === true) return 'unknown';
  return desired === 0 ? 'idle' : ready < desired ? 'starting' : 'ok';
}

/** A paragraph for each. A problem does not repeat the fix of its cause. */
export function problemTexts(
  problems: readonly ClusterProblem[],
  nowMs: number,
  fit: FitAdvice = String,
): string[] {
  const byId = new Map<string | undefined, ClusterProblem>(problems.map((one) => [one.id, one]));
  return problems.map((problem) => {
    const { severity, sinceMs, fix } = problem;
    const cause = byId.get(problem.causedBy);
    const mark = severity === 'critical' ? '✘' : '!';
    const silenced = problem.silencedUntilMs === undefined ? '' : ', silenced';
    return [
      `${mark} ${subjectText(problem)} (${severity}, for ${spanOf(nowMs - sinceMs)}${silenced})`,
      `    ${causeText(problem)}`,
      ...(fix === cause?.fix ? [] : [`    fix: ${fit(fix)}`]),
      ...(cause === undefined ? [] : [`    follows from the problem of ${subjectText(cause)}`]),
    ]
      .map((line) => `${plainLine(line)}\n`)
      .join('');
  });
}

export function spanOf(ms: number): string {
  return humanDuration(Math.max(0, ms) / 1000).toLowerCase();
}
