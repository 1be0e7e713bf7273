import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { Feature } from '../../../model/node-features.ts';
import { clusterGap } from '../../../model/node-version.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import type { Project } from '../../../model/project.ts';
import {
  givenDelayOf,
  labelOf,
  pathStandbyProblem,
  policyOf,
  rebootMsMax,
  standbyKey,
  standbyLabel,
  type StandbyPolicy,
  standbyProblem,
} from '../../../model/standby/policy.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
import { put } from '../draft.ts';
import { problem, type Resolved } from '../stack-objects.ts';
import { pathsOf, projectDirsOf, readMounts } from '../../../model/data/mount-kinds.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';

/**
 * Gives the volumes of a deployment the label for `x-standby`, or takes it away. Unlike the rest of its definition,
 * that can change while a volume exists. In: the volumes by key, and the changes that create them.
 */
export function withStandby(view: View, project: Project, volumes: Resolved): Resolved {
  const [changes, diagnostics] = [[...volumes.changes], [...volumes.diagnostics]];
  for (const [key, id] of volumes.ids) {
    const definition = project.volumes?.[key] ?? {};
    const note = (message: string, hint: string, severity?: Diagnostic['severity']): void => {
      diagnostics.push(noteAt(`volumes.${key}`, [`volume ${key}: ${message}`, hint], severity));
    };
    const at = changes.findIndex((one) => one.kind === 'put' && one.object.id === id);
    const change = changes[at];
    const volume = change?.kind === 'put' ? change.object : get(view, 'volume', id);
    const mistake = standbyProblem(definition);
    if (mistake !== null) note(mistake.message, mistake.hint, 'error');
    if (mistake !== null || volume?.kind !== 'volume' || definition.external === true) continue;
    const wanted = labelOf(definition);
    const { [standbyLabel]: present, ...others } = volume.labels;
    if (wanted === present) continue;
    if (volume.projectName !== project.name) {
      if (wanted !== undefined)
        note(
          `${standbyKey} has no effect, because the volume belongs to another application`,
          'set it there',
        );
      continue;
    }
    const next = {
      ...volume,
      labels: wanted === undefined ? others : { ...others, [standbyLabel]: wanted },
    };
    changes.splice(at < 0 ? changes.length : at, 1, put(next));
    const limit = limitOf(view, next);
    if (limit !== null) note(...limit);
  }
  return { ids: volumes.ids, changes, diagnostics };
}

/** Warns if `x-standby` gives a service no copy, or a risky failover. Earlier releases ignored that key. */
export function checkPathStandby(view: View, deployment: PreparedDeployment): Diagnostic[] {
  const declaring = Object.entries(deployment.project.services).filter(
    ([, spec]) => spec[standbyKey] !== undefined && pathsOf(spec).length > 0,
  );
  const mounts = declaring.length === 0 ? [] : readMounts(deployment.project, projectDirsOf(deployment));
  return declaring.flatMap(([name, spec]) => {
    const hasData = mounts.some((one) => one.serviceName === name && one.kind === 'project-data');
    const { message = '', hint = '' } = hasData
      ? (pathStandbyProblem(spec) ?? {})
      : {
          message: 'it has no data in the project',
          hint: `use a path such as ./data, or a volume with ${standbyKey}`,
        };
    const warning = (text: string, fix: string): Diagnostic => noteAt(`services.${name}`, [text, fix]);
    if (message !== '') return warning(`service ${name} gets no standby copy: ${message}`, hint);
    const refusal = givenDelayOf(spec) === undefined ? null : versionLimitOf(view, 'pathFailoverTimes');
    if (refusal !== null) return noteAt(`services.${name}`, refusal, 'error');
    const policy = policyOf({ labels: { [standbyLabel]: labelOf(spec) ?? '' } });
    const former = servicesOfProject(view, deployment.project.name).find((one) => one.name === name);
    const isNew = former === undefined || labelOf(former.spec) !== labelOf(spec);
    const limit =
      versionLimitOf(view, 'pathStandby') ??
      (isNew && policy !== null ? failoverLimitOf(view, policy) : null);
    return limit === null ? [] : warning(`service ${name}: ${limit[0]}`, limit[1]);
  });
}

function noteAt(
  path: string,
  [message, hint]: readonly [string, string],
  severity: Diagnostic['severity'] = 'warning',
): Diagnostic {
  const code = severity === 'error' ? 'CLUSTER_KEY_REFUSED' : 'CLUSTER_STANDBY_LIMITED';
  return problem({ severity, code, message, hint, path });
}

/** A message and a hint for a volume whose label has changed. */
function limitOf(view: View, volume: VolumeObject): readonly [string, string] | null {
  const policy = policyOf(volume);
  const nodes = allOf(view, 'node');
  if (policy === null)
    return nodes.length < 2
      ? null
      : [
          `it no longer has ${standbyKey}, so its standby copy is removed ` +
            'after a check that the volume still has its data',
          'to get a new copy, add the key again',
        ];
  if (nodes.length < 2)
    return ['there is no other node for its standby copy', 'copies begin when a second node has joined'];
  return versionLimitOf(view, 'standby') ?? failoverLimitOf(view, policy);
}

function versionLimitOf(view: View, feature: Feature): readonly [string, string] | null {
  const gap = clusterGap(allOf(view, 'node'), feature);
  return gap && [`${gap.message}. ${gap.until}`, gap.hint];
}

function failoverLimitOf(
  view: View,
  { failover, failoverAfterMs }: StandbyPolicy,
): readonly [string, string] | null {
  const gap = failoverAfterMs === rebootMsMax ? null : versionLimitOf(view, 'failoverTimes');
  if (gap !== null) return gap;
  const nodes = allOf(view, 'node');
  return failover === 'auto' &&
    nodes.length > 1 &&
    nodes.filter((one) => one.role === 'manager').length < 3
    ? [
        'with `failover: auto`, its containers stop while the cluster has no leader, ' +
          'and the cluster has fewer than three managers',
        'add managers with `flotilla node promote NODE`, or use `failover: manual`',
      ]
    : null;
}
