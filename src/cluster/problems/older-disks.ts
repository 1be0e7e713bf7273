import { dataText } from '../../model/data/data-record.ts';
import { lostWritesText } from '../../model/standby/standby.ts';
import { currentData } from '../decide/locations/node-data.ts';
import { usersOf } from '../decide/locations/rescue.ts';
import { allOf } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { nodeSubject } from './nodes.ts';

const shownForMs = 24 * 60 * 60_000;

/** One problem for each application that has data on a node which has booted from an older disk. */
export function* olderData({ view, nowMs }: Facts): Iterable<Finding> {
  for (const node of allOf(view, 'node')) {
    const { olderDisk, hostname } = node;
    if (olderDisk === undefined || nowMs - olderDisk.noticedMs > shownForMs) continue;
    const period = { copiedMs: olderDisk.stateMs, lostMs: olderDisk.ranUntilMs };
    const older = currentData(view, node).filter((one) => olderDisk.data.includes(dataText(one)));
    for (const [projectName, data] of Map.groupBy(older, (one) => usersOf(view, one)[0]?.projectName))
      yield {
        kind: 'data-older',
        key: `data-older-${projectName ?? ''}`,
        severity: 'warning',
        title: 'Older data',
        // All users see the problems of nodes, unless they belong to an application.
        subject:
          projectName === undefined ? { type: 'volume', name: data[0]?.name ?? '' } : nodeSubject(node),
        projectName,
        sinceMs: olderDisk.noticedMs,
        cause:
          `${hostname} has booted from an older disk, such as a snapshot, so it has ` +
          `${data.map(dataText).join(', ')} ${lostWritesText(period)}`,
        fix:
          'if you need these writes, restore a newer backup. A newer standby copy is kept as a volume: ' +
          'see `flotilla volume ls` on the node of that copy. This warning ends after a day',
      };
  }
}

/**
 * The store itself is from an older disk. Only a person can confirm that: the containers of a worker are adopted after
 * a recovery, so a worker that could begin one could add its own services.
 */
export function* olderStore({ view, nowMs }: Facts): Iterable<Finding> {
  const afterMs = Math.max(nowMs - shownForMs, allOf(view, 'cluster')[0]?.restore?.timeMs ?? 0);
  const first = allOf(view, 'node').find(({ aheadMs = 0 }) => aheadMs > afterMs);
  if (first === undefined) return;
  yield {
    kind: 'data-older',
    severity: 'warning',
    title: 'Older store',
    subject: { type: 'store', name: 'state' },
    sinceMs: first.aheadMs,
    cause: `${first.hostname} says that it has followed a later state than the store has, and keeps its containers`,
    fix:
      'only if the manager has booted from a snapshot: stop its daemon, run `flotilla store recover --yes` there, ' +
      'and start it again, so that it adopts the newer containers. This warning ends after a day',
  };
}
