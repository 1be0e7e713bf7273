import { isAvailable } from '../../model/node-availability.ts';
import type { NodeObject, ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isLeaving } from '../decide/facts.ts';
import { homeOf, isPlacedByRule } from '../decide/locations/home.ts';
import { hostNeedsOf } from '../decide/locations/host-needs.ts';
import { writtenPaths } from '../decide/locations/mounts.ts';
import { nodeBindingOf } from '../decide/node-bindings.ts';
import { staysHome } from '../decide/schedule/home-tie.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { lostNodeId } from './nodes.ts';

type Lack = {
  readonly serviceName: string;
  readonly text: string;
  /** Where it would lack nothing. */
  readonly node: NodeObject;
  readonly hasData: boolean;
};

const namedMax = 3;

/** Services that run, but not where their file expects them. An upgrade alone doesn't make that a problem. */
export function* awayFromHome({ view }: Facts): Iterable<Finding> {
  if (view.tables.node.size < 2) return;
  for (const { name, homeNodeId } of allOf(view, 'project')) {
    const lacks = (homeNodeId === undefined ? [] : servicesOfProject(view, name)).flatMap(
      (one) => lackOf(view, one) ?? [],
    );
    const [first] = lacks;
    if (first === undefined) continue;
    const { node } = first;
    const more = lacks.length > namedMax ? [`and ${lacks.length - namedMax} more`] : [];
    const steps = [
      ...(isAvailable(node) ? [] : [`wait until ${node.hostname} takes containers again`]),
      ...(lacks.some((one) => one.hasData) ? [`move the data to ${node.hostname}`] : []),
      `deploy with \`flotilla compose up -d --force-recreate ${lacks.map((one) => one.serviceName).join(' ')}\``,
    ];
    yield {
      kind: 'away-from-home',
      severity: 'warning',
      title: 'On another node',
      subject: { type: 'application', name },
      projectName: name,
      cause: [...lacks.slice(0, namedMax).map((one) => one.text), ...more].join('; '),
      fix: `${steps.join(', then ')}; if a service is right where it is, give it a placement constraint`,
      ...(node.status === 'down' && { causedBy: lostNodeId(node.hostname) }),
      ...(node.status === 'ready' && !isAvailable(node) && { isPlanned: true }),
    };
  }
}

function lackOf(view: View, service: ServiceObject): Lack | null {
  const needs = isPlacedByRule(service.spec) ? null : hostNeedsOf(view, service);
  if (needs === null || (needs.uses.length === 0 && needs.watcher === undefined)) return null;
  if (needs.partners.some((one) => isPlacedByRule(one.spec))) return null;
  // What it has written to a directory of the system is its data, and is where it runs.
  const written = writtenPaths(service.spec).map((one) => one.source);
  const uses = needs.uses.filter((one) => !written.includes(one));
  const home = get(view, 'node', uses.length === 0 ? '' : (homeOf(view, service.projectName) ?? ''));
  const watched =
    needs.watcher === undefined ? [] : runningTasks(view, needs.watcher).map((one) => one.nodeId);
  for (const task of runningTasks(view, service).filter((one) => staysHome(service, one.slot))) {
    const place = `${service.name} runs on ${get(view, 'node', task.nodeId ?? '')?.hostname}`;
    const common = { serviceName: service.name, hasData: nodeBindingOf(view, service, task) !== null };
    if (home !== undefined && home.id !== task.nodeId)
      return {
        ...common,
        node: home,
        text: `${place}, without ${uses.join(' and ')} of ${home.hostname}`,
      };
    const node = get(view, 'node', watched.includes(task.nodeId) ? '' : (watched[0] ?? ''));
    // Readers choose containers by their labels, so a database without any is not missed.
    if (node !== undefined && (!common.hasData || Object.keys(service.spec.labels ?? {}).length > 0))
      return {
        ...common,
        node,
        text: `${place}, where ${needs.watcher?.name} on ${node.hostname} can't see it through Docker's socket`,
      };
  }
  return null;
}

function runningTasks(view: View, service: ServiceObject): TaskObject[] {
  return tasksOfService(view, service.id).filter(
    (one) => !isLeaving(one) && one.desired === 'running' && !one.isDone,
  );
}
