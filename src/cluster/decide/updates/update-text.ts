import { counted } from '../../../base/units.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import { evidenceLines, type ServiceUpdate } from '../../../model/service-update.ts';
import type { ObjectError, TaskImage } from '../../../model/task-object.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { trialLines } from './canary.ts';
import { versionChanges } from '../changed-fields.ts';
import { secretValuesOf } from '../revisions/hidden-secrets.ts';
import type { ProjectGraph } from '../facts.ts';
import { newWriters, rollbackKeysText, writtenData } from './opened-data.ts';
import { updatePolicyOf } from '../../../model/services/update-policy.ts';
import { canResume, presentUpdate } from '../update.ts';
import { presentVersion } from '../versions.ts';
import { changeText, type Reader } from '../../../model/services/field-change.ts';
import { storedNameOf } from '../../../model/services/names.ts';
import { isOfCompose, isOfStack } from '../../../model/services/service-kinds.ts';
import { undoAction } from '../revisions/code-and-settings.ts';
import { hasFailed, versionsOf } from '../revisions.ts';
import { reasonOfWait } from './waiting-update.ts';

/** What commands, `why` and `--plan` say about updates. */

/** What happens if a new container fails. `former`: the version that is replaced; null if the next one is unknown. */
export function failureOutlook(
  project: ProjectGraph,
  service: ServiceObject,
  { image, former }: { readonly image: TaskImage | undefined; readonly former: ServiceVersion | null },
): string {
  const { failureAction, maxFailureRatio } = updatePolicyOf(service.spec, false);
  const data = writtenData(service.spec, image);
  const beyond = maxFailureRatio === 0 ? '' : ` (above a max_failure_ratio of ${maxFailureRatio})`;
  if (failureAction === 'continue') return 'the update continues, and nothing is rolled back';
  if (failureAction === 'pause' || former?.specHash === service.specHash)
    return `the update pauses${beyond}, and nothing is rolled back`;
  if (failureAction === 'rollback')
    return `it is rolled back${beyond}, as the file says${data === null ? '' : `, even if it has changed ${data}`}`;
  if (data !== null)
    return `it is only rolled back if it never starts, or exits without a change to ${data}`;
  const [writer] = former === null ? [] : newWriters(project, service, former);
  if (writer !== undefined)
    return `it is not rolled back once ${writer.name} has started, which may change data that they share`;
  const mayShare = former === null && service.spec.volumes?.some((one) => one.type !== 'tmpfs') === true;
  return `it is rolled back${mayShare ? ', unless another updated service has written to what it mounts' : ''}`;
}

/** The last update, for `why`. `since`: the time since a moment, in words. */
export function updateLines(
  view: View,
  service: ServiceObject,
  { since, isViewer }: { readonly since: (ms: number | null) => string } & Pick<Reader, 'isViewer'>,
): string[] {
  const update = presentUpdate(service);
  if (update === null) return [];
  const { state, message, total, startedMs, endedMs } = update;
  const reasons = reasonsOf(service, update, {
    isViewer,
    secrets: secretValuesOf(view, service.projectName),
  });
  const what = reasons.length === 0 ? '' : `: ${reasons.join('; ')}`;
  const ago = `${since(endedMs ?? startedMs)} ago`;
  const wait = reasonOfWait(view, service);
  if (wait !== null) return [`its update is paused: ${wait}`];
  if (state === 'updating')
    return [
      `an update of ${counted(total, 'container')} has been running for ${since(startedMs)}${what}`,
      ...trialLines(service, update),
    ];
  if (message === null)
    return [`its containers were replaced ${ago}${what}`, ...trialLines(service, update)];
  if (state === 'rollback_started')
    return [`it is being rolled back to the previous version: ${message}`];
  if (state === 'rollback_completed')
    return [`it was rolled back to the previous version ${ago}: ${message}`];
  return [
    `its update failed ${ago}: ${message}; ${outcomeOf(update)}`,
    ...(what === '' || state === 'rollback_paused' ? [] : [`the reason for the update was${what}`]),
    adviceOf(view, service, update),
  ];
}

function reasonsOf(
  service: ServiceObject,
  { cause, from, to }: ServiceUpdate,
  reader: Reader,
): string[] {
  if (cause === 'command' || (cause === undefined && from.specHash === to.specHash))
    return ['requested by a command'];
  if (cause === undefined)
    return service.previous === null
      ? []
      : versionChanges(service.previous, presentVersion(service), reader);
  const { changes, count } = cause;
  if (count === 0) return ['its definition has changed'];
  const more = count > changes.length ? [`and ${count - changes.length} more`] : [];
  return [...changes.map((one) => changeText(one, reader)), ...more];
}

export function updateError(view: View, service: ServiceObject, update: ServiceUpdate): ObjectError {
  const { message } = update;
  const result = hasNewVersion(update) ? 'failed after its update' : 'was not updated';
  return {
    code: 'CLUSTER_UPDATE_FAILED',
    message: [
      `service ${service.name} ${result}: ${message ?? ''}; ${outcomeOf(update)}`,
      ...evidenceText(update),
      ...(update.heldBecause === undefined ? [] : [`  ${rollbackKeysText}`]),
    ].join('\n'),
    hint: adviceOf(view, service, update),
  };
}

function hasNewVersion({ state, kept = [] }: ServiceUpdate): boolean {
  return kept.length > 0 && !state.startsWith('rollback');
}

function outcomeOf(update: ServiceUpdate): string {
  const { state, heldBecause, kept = [] } = update;
  if (state === 'rollback_completed' && kept.length === 0)
    return 'the previous version is running again';
  if (state.startsWith('rollback')) return 'the rollback failed, too';
  const left =
    kept.length === 0
      ? 'containers that have not been replaced keep running'
      : 'the failed containers keep the new version';
  if (heldBecause !== undefined) return `it is not rolled back, because ${heldBecause}; ${left}`;
  return `${state === 'paused' ? 'the update is paused' : 'the update has continued'}; ${left}`;
}

function adviceOf(view: View, service: ServiceObject, update: ServiceUpdate): string {
  const { spec, projectName } = service;
  const project = get(view, 'project', projectName);
  // `service create` makes an application without a directory. Without `--build`, `up` would start the image
  // that has just failed.
  const up = isOfStack(spec)
    ? 'flotilla stack deploy'
    : `flotilla compose up${spec.build === undefined ? '' : ' --build'}`;
  const isAmended = revisionsOfProject(view, projectName)[0]?.kept?.isAmended === true;
  const command = project?.workingDir === '' || isAmended ? 'flotilla service update' : up;
  const isOfPush = project?.release?.commit !== undefined && project.release.state === 'failed';
  const again = isOfPush
    ? 'push or deploy a correction'
    : `correct the service and run \`${command}\` again`;
  if (!hasNewVersion(update) && update.heldBecause === undefined) return again;
  const isSlow =
    canResume(view, service, update) &&
    update.kept?.some((one) => one.reason === 'is unhealthy') === true;
  return [
    ...(isSlow
      ? ['if it only needs more time, wait: the update continues once it is healthy; otherwise, ']
      : []),
    `${again}; or, if the previous version can read the data: ${rollbackCommand(view, service)}`,
  ].join('');
}

/** The command that undoes the last update of a service. */
export function rollbackCommand(view: View, service: ServiceObject): string {
  const { projectName, name, update } = service;
  const project = get(view, 'project', projectName);
  const revision = revisionsOfProject(view, projectName).find(
    (one) => !hasFailed(one) && versionsOf(view, one)[name]?.specHash === update?.from.specHash,
  );
  return revision !== undefined && isOfCompose(service, project)
    ? undoAction(view, projectName, revision.number).command
    : `flotilla service rollback ${storedNameOf(service, project)}`;
}

/** What the failed containers of an update have printed, as lines. */
export function evidenceText({ evidence = {} }: ServiceUpdate): string[] {
  return Object.entries(evidence).flatMap((one) => evidenceLines(...one).map((line) => `  ${line}`));
}
