import { keptPathRecords } from '../../model/backups/records.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import { acceptLostWrites, removeLostWrites } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import type { WithheldTask } from '../../model/problems/node-report.ts';
import { lostWritesText } from '../../model/standby/standby.ts';
import { pathVolumesNamed } from '../decide/locations/path-volumes.ts';
import { volumeNamed } from '../decide/node-bindings.ts';
import { standbysOf } from '../decide/standby/groups.ts';
import { recordsOf } from '../state/records.ts';
import { allOf, get } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { reportsOf } from './nodes.ts';
import { aboutService } from './services.ts';

const reasons: Readonly<Record<WithheldTask['reason'], string>> = {
  data: 'another node may have taken over its data',
  secrets: 'the node does not have its secrets',
  paused: 'it was waiting for a dependency, a backup or a move',
};

export function* withheldContainers(facts: Facts): Iterable<Finding> {
  const { view } = facts;
  for (const [node, { withheld = [] }] of reportsOf(facts))
    for (const { taskId, reason } of withheld) {
      const task = get(view, 'task', taskId);
      const service = get(view, 'service', task?.serviceId ?? '');
      if (task?.nodeId === node.id && service !== undefined)
        yield {
          ...aboutService(view, service),
          kind: 'waits-for-leader',
          key: `leader-${task.slot}`,
          severity: 'critical',
          title: 'Waits for a leader',
          cause:
            `${task.containerName} stays stopped until ${node.hostname} reaches a leader, ` +
            `because ${reasons[reason]}`,
          fix:
            'start the missing managers, or repair the network; ' +
            'if they are lost for good: `flotilla store recover --help`',
        };
    }
}

/** A failover is listed as long as the volume with the lost writes exists; for a path, until the loss is accepted. */
export function* failovers({ view }: Facts): Iterable<Finding> {
  for (const { name, labels, nodeId, desired, createdMs } of allOf(view, 'volume')) {
    const { [copyLabels.of]: original = '', [copyLabels.lostMs]: lostMs } = labels;
    const from = get(view, 'node', nodeId ?? '')?.hostname;
    if (lostMs === undefined || desired !== 'present' || from === undefined) continue;
    const period = { copiedMs: Number(labels[copyLabels.copiedMs]), lostMs: Number(lostMs) };
    const removal = removeLostWrites(name);
    const where = `volume ${name} on ${from} has these writes (docs/standby.md shows how to read them)`;
    yield {
      ...aboutFailover(original, from, period),
      key: name,
      projectName: volumeNamed(view, original)?.projectName ?? undefined,
      sinceMs: createdMs,
      fix: advice`${where}; once you no longer need them: \`${removal}\``,
    };
  }
  for (const { volume, record } of standbysOf(view)) {
    const { lostWrites } = record;
    const from = get(view, 'node', lostWrites?.nodeId ?? '')?.hostname;
    if (lostWrites === undefined || from === undefined) continue;
    const { paths, nodeId, lostMs } = lostWrites;
    const acceptance = acceptLostWrites(volume.name);
    // Data that returns to the node sets the files with these writes aside.
    const kept = recordsOf(view, keptPathRecords)
      .filter(({ value, createdMs }) => value.nodeId === nodeId && createdMs > lostMs)
      .sort((a, b) => a.createdMs - b.createdMs);
    for (const path of paths) {
      const place = kept.find(({ value }) => value.path === path)?.value.name ?? path;
      const isLive = place === path && pathVolumesNamed(view, path).some((one) => one.nodeId === nodeId);
      const where = isLive
        ? `${path} on ${from} has the present data again`
        : `${place} on ${from} has these writes`;
      yield {
        ...aboutFailover(path, from, lostWrites),
        key: `${path} ${lostMs}`,
        projectName: volume.projectName ?? undefined,
        sinceMs: lostMs,
        fix: advice`${where}; to end this report: \`${acceptance}\``,
      };
    }
  }
}

function aboutFailover(
  name: string,
  from: string,
  period: Parameters<typeof lostWritesText>[0],
): Pick<Finding, 'kind' | 'severity' | 'title' | 'subject' | 'cause'> {
  return {
    kind: 'failed-over',
    severity: 'warning',
    title: 'Failed over',
    subject: { type: 'volume', name },
    cause: `the standby copy of volume ${name} has taken over from ${from}, ${lostWritesText(period)}`,
  };
}
