import type { Protection } from '../../../model/backups/protection.ts';
import { lastBackupRecords } from '../../../model/backups/records.ts';
import { dataText, type NodeData } from '../../../model/data/data-record.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import { writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { hasEnded } from '../../state/node-use.ts';
import { recordOf, recordsOf } from '../../state/records.ts';
import {
  allOf,
  servicesOfProject,
  tasksOfService,
  type View,
  volumesOfProject,
} from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { nodeBindingOf } from '../node-bindings.ts';
import { unmetConstraint } from '../schedule/filters.ts';
import { otherNodeFor } from '../schedule/schedule.ts';
import { copyOf, standbysOf } from '../standby/groups.ts';
import { boundPaths, isOverlapping } from './mounts.ts';
import { currentData } from './node-data.ts';
import { locationsOf } from './record.ts';
import { isWithin } from '../../../base/absolute-path.ts';
import { volumesOf } from './groups.ts';
import { projectPathsOf } from './path-volumes.ts';
import { usersOf } from './rescue.ts';
import { unsavedOf } from './unsaved.ts';
import { backupRecords } from '../../../model/schedules/schedules.ts';
import { frequencyOf } from '../../schedules/frequent-runs.ts';

type Risk = Pick<Protection['risks'][number], 'cause' | 'remedy'> & { readonly isLasting?: boolean };

/** How well an application would survive the loss of its data, or of a node. */
export function protectionOf(view: View, projectName: string): Protection {
  const nodes = allOf(view, 'node');
  const services = servicesOfProject(view, projectName).filter((one) => one.run === undefined);
  const owned = volumesOfProject(view, projectName).map((one) => one.name);
  const data = new Map(
    nodes.map((node) => [
      node,
      currentData(view, node).filter(
        (one) =>
          (one.kind === 'volume' && owned.includes(one.name)) ||
          usersOf(view, one).some((user) => services.includes(user)),
      ),
    ]),
  );
  const risks = nodes.flatMap((node) => {
    const hasStandby = standbysOf(view).some(
      ({ volume, isDeclared }) =>
        isDeclared && volume.projectName === projectName && volume.nodeId === node.id,
    );
    const alone = services.filter((service) => {
      const tasks = liveTasksOf(view, service);
      return tasks.length > 0 && tasks.every((one) => one.nodeId === node.id);
    });
    return risksOn(view, node, { alone, data: data.get(node) ?? [] }).map(
      ({ isLasting = false, ...risk }) => ({
        ...risk,
        node: node.hostname,
        defeatsFailover: hasStandby && isLasting,
      }),
    );
  });
  const all = [...data.values()].flat();
  const hasData = all.length > 0 || owned.length > 0;
  const provedMs = hasData ? provedMsOf(view, projectName, all) : null;
  // Who runs an application without data on one machine knows that it needs that machine.
  const isObvious = !hasData && nodes.length === 1;
  return {
    hasData,
    ...unsavedOf(view, projectName, all),
    ...(hasData && lastBackupOf(view, projectName)),
    provedMs,
    risks: isObvious ? [] : risks,
  };
}

/** How recent the last backup of an application with a schedule is, and how often it gets one. */
function lastBackupOf(view: View, projectName: string): Pick<Protection, 'savedMs' | 'frequency'> {
  const last = recordOf(view, lastBackupRecords, `application/${projectName}`)?.value;
  const schedules = recordsOf(view, backupRecords).filter(
    ({ value }) => value.plan.source.kind === 'application' && value.plan.source.name === projectName,
  );
  if (last === undefined || schedules.length === 0) return {};
  const [frequency] = schedules
    .flatMap(({ key, value }) => (value.pausedMs === undefined ? (frequencyOf(view, key) ?? []) : []))
    .toSorted((a, b) => a.intervalMs - b.intervalMs);
  return { savedMs: last.beganMs ?? last.timeMs, ...(frequency && { frequency }) };
}

/** A restore proves nothing about a later application with the same name, which has other services and data. */
function provedMsOf(view: View, projectName: string, data: readonly NodeData[]): number | null {
  const provedMs = recordOf(view, lastBackupRecords, `proved/${projectName}`)?.value.timeMs;
  if (provedMs === undefined) return null;
  const has = (name: string): boolean => data.some((one) => one.name === name);
  const beginnings = [
    ...servicesOfProject(view, projectName).map((one) => one.createdMs),
    ...volumesOfProject(view, projectName).flatMap((one) => (has(one.name) ? one.createdMs : [])),
    ...locationsOf(view, projectName).flatMap((one) => (has(one.source) ? one.sinceMs : [])),
  ];
  return beginnings.some((beganMs) => beganMs <= provedMs) ? provedMs : null;
}

/** `alone`: the services that only run on this node. */
function risksOn(
  view: View,
  node: NodeObject,
  { alone, data }: { readonly alone: readonly ServiceObject[]; readonly data: readonly NodeData[] },
): Risk[] {
  const others = allOf(view, 'node').filter((one) => one !== node);
  if (alone.length === 0) return [];
  if (others.length === 0)
    return [
      {
        cause: 'all services are down',
        remedy: 'add two managers, and keep data in volumes with x-standby',
      },
    ];
  const risks = alone.flatMap((service): Risk[] => {
    const { id, name, spec } = service;
    const standby = standbysOf(view).find((one) => one.isDeclared && one.group.serviceIds.includes(id));
    const copied = standby === undefined ? [] : volumesOf(view, standby.group).map((one) => one.name);
    const ties = data.filter(
      (one) =>
        (standby === undefined ||
          (one.kind === 'path' && !copied.some((path) => isWithin(path, one.name)))) &&
        usersOf(view, one).includes(service) &&
        (one.kind !== 'path' || needsPath(service, one.name)),
    );
    const forData = ties.length > 0 ? ', and keep its data in volumes with x-standby' : '';
    if (
      others.every(
        (one) => unmetConstraint(spec.deploy?.placement?.constraints ?? [], one) !== undefined,
      )
    )
      return [
        {
          cause: `no other node may run ${name}`,
          remedy: `let a second node meet its constraints${forData}`,
          isLasting: true,
        },
      ];
    if (ties.length === 0 && standby !== undefined && copyOf(view, standby) === null)
      return [
        { cause: `${name} waits for ${standby.volume.name}`, remedy: 'wait for its first standby copy' },
      ];
    if (ties.length === 0 && standby?.policy.failover === 'manual')
      return [
        {
          cause: `${name} waits until you promote ${standby.volume.name}`,
          remedy: 'set failover: auto in x-standby, which gives up the last writes without asking',
        },
      ];
    if (ties.length === 0) return crowdingOf(view, service);
    const isCopiable = (one: NodeData): boolean =>
      projectPathsOf(view, service).some((path) => isWithin(path.name, one.name));
    return ties.map((one) => ({
      cause: `${name} waits for ${dataText(one)}`,
      remedy:
        one.kind === 'volume' || isCopiable(one)
          ? `keep a standby copy: flotilla volume standby -p ${service.projectName}`
          : 'use a named volume with x-standby',
      isLasting: true,
    }));
  });
  const hasQuorum =
    node.role !== 'manager' || others.filter((one) => one.role === 'manager').length >= 2;
  return hasQuorum
    ? risks
    : [...risks, { cause: 'no leader is left to replace its containers', remedy: 'run three managers' }];
}

/** A node remembers a path that a service has written to, also once the files travel with the deployment. */
function needsPath(service: ServiceObject, path: string): boolean {
  return (
    writesBorrowedVolumes(service.spec) ||
    boundPaths(service).some((one) => isOverlapping(one.source, path))
  );
}

/** In: a service whose containers are all on one node. That is a risk if the scheduler could part them. */
function crowdingOf(view: View, service: ServiceObject): Risk[] {
  const tasks = liveTasksOf(view, service).filter((one) => one.desired === 'running');
  const replicas = new Set(tasks.map((one) => one.slot)).size;
  const movable = tasks.findLast((one) => nodeBindingOf(view, service, one) === null);
  if (replicas < 2 || movable === undefined || otherNodeFor(view, service, movable) === null) return [];
  return [
    {
      cause: `all ${replicas} replicas of ${service.name} are down until they have started elsewhere`,
      remedy: `run \`flotilla service rebalance ${service.projectName}_${service.name}\``,
    },
  ];
}

function liveTasksOf(view: View, { id }: ServiceObject): TaskObject[] {
  return tasksOfService(view, id).filter((one) => !isLeaving(one) && !hasEnded(one));
}
