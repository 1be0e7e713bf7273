import { counted, humanSize } from '../../base/units.ts';
import { recreateService, removeContainer } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import type { DiskUser, UnusedData } from '../../model/problems/node-report.ts';
import { diskShortageOf } from '../../model/problems/shortages.ts';
import { isStandalone } from '../../model/standalone.ts';
import { get, tasksOfNode, type View } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { nodeSubject, reportsOf } from './nodes.ts';
import { aboutService } from './services.ts';

export function* fillingDisks(facts: Facts): Iterable<Finding> {
  for (const [node, { usage, diskUser, unusedData }] of reportsOf(facts)) {
    const shortage = diskShortageOf(usage);
    if (shortage === null) continue;
    const { diskPath, diskBytes, diskFreeBytes, diskInodes, diskFreeInodes } = usage;
    const isOfInodes = shortage.of === 'inodes';
    const left = isOfInodes
      ? `${diskFreeInodes} of ${diskInodes} inodes`
      : `${humanSize(diskFreeBytes)} of ${humanSize(diskBytes)}`;
    const user = unusedData ?? diskUser;
    const amount = isOfInodes ? counted(user?.fileCount ?? 0, 'file') : humanSize(user?.sizeBytes ?? 0);
    yield {
      kind: 'disk-filling',
      severity: shortage.severity,
      title: 'Disk is filling',
      subject: nodeSubject(node),
      cause: `${diskPath} on ${node.hostname} has ${left} left`,
      fix:
        user === undefined
          ? `on ${node.hostname}, \`sudo du -x ${isOfInodes ? '--inodes' : '-h'} -d 3 / | sort -h | tail\` shows ` +
            "the largest directories, and `flotilla system df` shows Flotilla's share"
          : 'name' in user
            ? diskFix(facts.view, { nodeId: node.id, user, amount })
            : unusedFix(user, { hostname: node.hostname, amount }),
    };
  }
}

function unusedFix(
  { kind }: UnusedData,
  { hostname, amount }: { readonly hostname: string; readonly amount: string },
): string {
  return kind === 'cache'
    ? `the build cache has ${amount}: on ${hostname}, \`flotilla builder prune -af\` removes what no build is using`
    : `images that no container uses have ${amount}: on ${hostname}, \`flotilla image prune -af\` removes them`;
}

function diskFix(
  view: View,
  {
    nodeId,
    user,
    amount,
  }: { readonly nodeId: string; readonly user: DiskUser; readonly amount: string },
): Finding['fix'] {
  const { kind, name, containerId } = user;
  if (kind === 'volume')
    return `volume ${name} has ${amount}: delete what you don't need from it, or enlarge the disk`;
  if (kind === 'log')
    return `the log of ${name} has ${amount}: lower \`max-size\` or \`max-file\` in its logging options`;
  const task = tasksOfNode(view, nodeId).find((one) => one.containerId === containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  const isOfService =
    service !== undefined && !isStandalone(service.projectName) && service.run === undefined;
  const removal = isOfService
    ? recreateService(service.projectName, service.name, aboutService(view, service).subject.name)
    : removeContainer(name);
  const offer = advice`\`${removal}\` ${isOfService ? 'replaces' : 'removes'} the container`;
  return advice`${name} has written ${amount} outside of its volumes; if you don't need that data, ${offer}`;
}

export function* lowMemories(facts: Facts): Iterable<Finding> {
  for (const [node, { lowMemory }] of reportsOf(facts)) {
    if (lowMemory === undefined) continue;
    const { freeBytes, totalBytes, containerName, usedBytes } = lowMemory;
    yield {
      kind: 'memory-low',
      severity: 'warning',
      title: 'Little memory',
      subject: nodeSubject(node),
      cause: `${node.hostname} has ${humanSize(freeBytes)} of ${humanSize(totalBytes)} of memory left`,
      fix: `${containerName} uses the most, ${humanSize(usedBytes)}: limit its memory, or give the node more`,
    };
  }
}
