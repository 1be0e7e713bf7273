import { isWithin } from '../../../base/absolute-path.ts';
import { backupKey, isLeftOut } from '../../../model/backups/backup-key.ts';
import {
  type MountKind,
  pathOf,
  projectDirsOf,
  readAlone,
  readMounts,
} from '../../../model/data/mount-kinds.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isDeployedMount } from '../../lower/project-files.ts';
import { isTemplate } from '../../lower/templates.ts';
import { allOf, deployedServices, get, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import type { Tie } from '../schedule/types.ts';
import { nodesToRecover, recoveryAdvice } from './rescue.ts';

/** A path that containers read where it is on their node. `isSaved`: backups are to have it. */
export type ReadOnlyPath = {
  readonly path: string;
  /** null: the container has no node. */
  readonly nodeId: string | null;
  readonly owner: { readonly serviceName: string; readonly slot: number };
  readonly isSaved: boolean;
};

const kindsWithFiles: readonly MountKind[] = [
  'source',
  'project-data',
  'files-elsewhere',
  'data-elsewhere',
];

/** Each path once for each node, without those in a path that a service writes to. */
export function readOnlyPathsOf(view: View, projectName: string): ReadOnlyPath[] {
  const services = deployedServices(view, projectName);
  const mounts = readMounts(
    { services: Object.fromEntries(services.map((one) => [one.name, one.spec])) },
    projectDirsOf(get(view, 'project', projectName) ?? { workingDir: '' }),
  ).filter((one) => kindsWithFiles.includes(one.kind) && !isTemplate(one.source));
  const written = mounts.filter((one) => one.isWritable);
  const leftOut = services.flatMap(({ spec }) =>
    (spec.volumes ?? []).flatMap((one) => (isLeftOut(one) ? (pathOf(one) ?? []) : [])),
  );
  const found = new Map<string, ReadOnlyPath>();
  for (const { serviceName, index, kind, source: path } of mounts) {
    const service = services.find((one) => one.name === serviceName);
    const mount = service?.spec.volumes?.[index];
    if (service === undefined || mount === undefined || isDeployedMount(service.refs, mount)) continue;
    if (written.some((one) => isWithin(one.source, path))) continue;
    const isWanted = kind === 'source' || kind === 'project-data' || mount[backupKey] === true;
    const isSaved = isWanted && !leftOut.some((one) => isWithin(path, one));
    for (const { nodeId, slot } of tasksOfService(view, service.id).filter((one) => !isLeaving(one)))
      if (found.get(`${nodeId} ${path}`)?.isSaved !== true)
        found.set(`${nodeId} ${path}`, { path, nodeId, owner: { serviceName, slot }, isSaved });
  }
  return [...found.values()];
}

/** The new machines lack what a service has read on the former ones. `backup recover` brings that back, or names it. */
export function recoveryTies(view: View, { spec, refs, run }: ServiceObject): Tie[] {
  if (run !== undefined || allOf(view, 'cluster')[0]?.restore === undefined) return [];
  const read = (spec.volumes ?? [])
    .filter((one) => !isDeployedMount(refs, one))
    .map(readAlone)
    .find(({ kind, isWritable }) => kind === 'path' && !isWritable);
  if (read === undefined || nodesToRecover(view).length === 0) return [];
  return [
    { nodeIds: [], reason: `its files in ${read.source} were on a former node; ${recoveryAdvice}` },
  ];
}
