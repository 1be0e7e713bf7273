import { isEqual } from '../../../base/record.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import { overridePath } from '../../../model/revisions/override.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { hasFailed, isSameContent, presentRevision, versionsOf } from '../revisions.ts';
import { problem } from '../stack-objects.ts';
import { resultOf } from '../revisions/deployment-result.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import { bytesFromBase64 } from '../../../base/base64.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';

type Warning = { readonly message: string; readonly hint: string };

/** Warns of the settings that a deployment takes back. Only `compose rollback` does that. */
export function formerSettings(
  view: View,
  { project, restores, versions }: PreparedDeployment,
): Diagnostic[] {
  const revision =
    versions && revisionsOfProject(view, project.name).find((one) => one.number === restores);
  return revision === undefined ? [] : rollbackWarnings(view, revision);
}

/** What `compose rollback` to this revision brings back, although its user may not want that. */
export function rollbackWarnings(view: View, revision: RevisionObject): Diagnostic[] {
  const present =
    presentRevision(view, revision.projectName) ?? revisionsOfProject(view, revision.projectName)[0];
  const settings = [formerVariables, formerOverride].map((find) =>
    find(view, revision, present ?? revision),
  );
  return [...badVersionWarnings(view, revision), ...settings.flatMap(asRisk)];
}

/** What any rollback to this revision says about its code. */
export function badVersionWarnings(view: View, revision: RevisionObject): Diagnostic[] {
  return asRisk(badVersion(view, revision));
}

function asRisk(warning: Warning | null): Diagnostic[] {
  if (warning === null) return [];
  return [problem({ ...warning, code: 'CLUSTER_ROLLBACK_RISK', severity: 'warning', path: 'services' })];
}

function badVersion(view: View, revision: RevisionObject): Warning | null {
  const { number, projectName } = revision;
  const hint = `\`flotilla app history -p ${projectName}\` lists the other revisions`;
  if (resultOf(revision) === 'failed') return { message: `revision ${number} has failed before`, hint };
  const next = revisionsOfProject(view, projectName).findLast(
    (one) => one.number > number && !hasFailed(one),
  );
  return next?.deployment?.restores === undefined || isSameContent(next, revision)
    ? null
    : { message: `this brings back revision ${number}, which an earlier rollback has undone`, hint };
}

function formerVariables(view: View, revision: RevisionObject, present: RevisionObject): Warning | null {
  const { number, projectName } = revision;
  const [now, then] = [sourceOfRevision(view, present), sourceOfRevision(view, revision)];
  const names = Object.entries({ ...then?.stored, ...then?.given }).flatMap(([name, value]) =>
    (now?.stored[name] ?? value) === value ? [] : name,
  );
  if (names.length === 0) return null;
  return {
    message: `these variables get their values of revision ${number} back: ${names.sort().join(', ')}`,
    hint: keepSettings(projectName, number),
  };
}

/** Names the services, hosts and volumes that the present override file has, and that change. */
function formerOverride(view: View, revision: RevisionObject, present: RevisionObject): Warning | null {
  const { number, projectName } = revision;
  const [now, then] = [present, revision].map((one) => sourceOfRevision(view, one)?.files[overridePath]);
  if (now === then) return null;
  const words = new Set(new TextDecoder().decode(bytesFromBase64(now ?? '')).split(/[^\w.*-]+/));
  const [before, after] = [versionsOf(view, present), versionsOf(view, revision)];
  const hostsOf = (versions: typeof before): string[] =>
    Object.values(versions).flatMap(({ spec }) => routesOf(spec).map((route) => route.host));
  const isChanged = (a: unknown, b: unknown): boolean => !isEqual(a ?? null, b ?? null);
  const undone = [
    ...hostsOf(before).flatMap((host) =>
      words.has(host) && !hostsOf(after).includes(host) ? `removes the domain ${host}` : [],
    ),
    ...Object.entries(before).flatMap(([name, { spec }]) =>
      words.has(name) && isChanged(spec, after[name]?.spec)
        ? `${after[name] === undefined ? 'removes' : 'changes'} service ${name}`
        : [],
    ),
    ...Object.entries(revision.volumes).flatMap(([key, volume]) =>
      words.has(key) && isChanged(volume, present.volumes[key]) ? `changes volume ${key}` : [],
    ),
  ];
  const what =
    then === undefined
      ? `revision ${number} runs without the override file`
      : `revision ${number} gets its former override file back`;
  return {
    message: undone.length === 0 ? what : `${what}, which ${[...new Set(undone)].join(', ')}`,
    hint: keepSettings(projectName, number),
  };
}

function keepSettings(projectName: string, number: number): string {
  return `for that code with the present settings: flotilla rollback -p ${projectName} ${number}`;
}
