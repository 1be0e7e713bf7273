import type { ContainerSummary } from '../../api/containers.ts';
import { listedSize } from '../../base/units.ts';
import { commandText, portsText, spanText, statusText } from './human.ts';
import { goTime } from './image-rows.ts';
import { type Columns, labelsText, type Row } from './rows.ts';

/** The columns of `ps`, by Docker's field names. */
export const containerColumns: Columns = {
  ID: 'CONTAINER ID',
  Image: 'IMAGE',
  Command: 'COMMAND',
  CreatedAt: 'CREATED AT',
  RunningFor: 'CREATED',
  Status: 'STATUS',
  State: 'STATE',
  Ports: 'PORTS',
  Names: 'NAMES',
  Networks: 'NETWORKS',
  Mounts: 'MOUNTS',
  LocalVolumes: 'LOCAL VOLUMES',
  Labels: 'LABELS',
  Size: 'SIZE',
};

/** The columns of `compose ps`. */
export const composeColumns: Columns = {
  ...containerColumns,
  Name: 'NAME',
  Service: 'SERVICE',
  Project: 'PROJECT',
  Health: 'HEALTH',
  ExitCode: 'EXIT CODE',
};

/** Formats a container with all fields of `containerColumns` and `composeColumns`. */
export function containerRow(
  one: ContainerSummary,
  { nowMs, isTruncated }: { readonly nowMs: number; readonly isTruncated: boolean },
): Row {
  return {
    ID: isTruncated ? one.id.slice(0, 12) : one.id,
    Image: one.image,
    Command: commandText(one.command, !isTruncated),
    CreatedAt: goTime(one.createdMs),
    RunningFor: `${spanText(nowMs - one.createdMs)} ago`,
    Status: statusText(one, nowMs),
    State: one.state,
    Ports: portsText(one),
    Names: one.name,
    Networks: one.networks.join(','),
    Mounts: one.mounts.join(','),
    LocalVolumes: String(one.mounts.filter((mount) => !mount.startsWith('/')).length),
    Labels: labelsText(one.labels),
    Size: sizeText(one),
    Name: one.name,
    Service: one.serviceName ?? '',
    Project: one.projectName ?? '',
    Health: one.state !== 'running' || one.health === 'none' ? '' : one.health,
    ExitCode: String(one.exitCode ?? 0),
  };
}

/** `1.5MB (virtual 5.48MB)`: what it has written, and that with its image. */
function sizeText({ size }: ContainerSummary): string {
  if (size === undefined) return listedSize(0);
  const { writtenBytes, imageBytes } = size;
  return `${listedSize(writtenBytes)} (virtual ${listedSize(writtenBytes + imageBytes)})`;
}
