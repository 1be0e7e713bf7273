import { firstOf } from '../../base/units.ts';
import type {
  Plan,
  PlannedFiles,
  PlannedObject,
  PlannedService,
  PlannedStep,
} from '../../model/plan.ts';
import { ExitWith, type Output } from '../context.ts';
import { mountLines } from './mount-table.ts';
import { plainText } from './plain-text.ts';

/** Prints a plan. Throws ExitWith(2) if it has changes, so that scripts can tell. */
export async function printPlan(
  out: Output,
  plan: Plan,
  { isJson }: { readonly isJson: boolean },
): Promise<void> {
  await out.write(isJson ? `${JSON.stringify(plan)}\n` : planText(plan));
  if (hasChanges(plan)) throw new ExitWith(2);
}

function hasChanges({ objects, services, jobs = [], sent = [] }: Plan): boolean {
  return objects.length + services.length + jobs.length > 0 || sent.some((one) => !one.isCopy);
}

export function planText(
  plan: Plan,
  flag: string = '--plan',
  none: string = 'Nothing would change.',
): string {
  const running =
    plan.runningRevision === undefined
      ? []
      : [`The deployment of revision ${plan.runningRevision} is still running.`];
  if (!hasChanges(plan))
    return running.length === 0 ? `${none}\n` : `${running.join()} These files add nothing to it.\n`;
  const paragraphs = [
    running,
    [
      ...plan.images.map(({ name, action }) => `+ image ${name}: ${imageActions[action]}`),
      ...plan.objects.map(objectLine),
    ],
    ...plan.services.map(serviceLines),
    ...(plan.jobs ?? []).map(({ name, action, reasons }) => [
      `${marks[action]} job ${name}: ${action}`,
      ...reasons.map((reason) => `    ${reason}`),
    ]),
    plan.unchanged.length === 0 ? [] : [`= unchanged: ${plan.unchanged.join(', ')}`],
    mountLines(plan.mounts),
    plan.sent === undefined ? [] : ['Sent from this machine:', ...plan.sent.map(sentLine)],
    plan.variables === undefined ? [] : [`Stored variables in use: ${plan.variables.join(', ')}`],
    plan.steps.length === 0 ? [] : ['In this order:', ...plan.steps.map(stepLine)],
    (plan.warnings ?? []).map((one) => `warning: ${one}`),
  ];
  const text = paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((line) => `${plainText(line)}\n`).join(''))
    .join('\n');
  return `${text}\nNothing was changed. To apply these changes, run the command without ${flag}.\n`;
}

const imageActions = {
  pull: 'pulled first; if it turns out to be a new one, more containers may be replaced',
  build: 'built first',
} as const;

const marks = {
  create: '+',
  recreate: '~',
  restart: '~',
  start: '~',
  stop: '~',
  remove: '-',
  adjust: '~',
} as const;

const sentNamesMax = 20;

function sentLine({ path, names }: PlannedFiles): string {
  return names[0] === '' ? `    ${path}` : `    ${path}: ${firstOf(names, sentNamesMax)}`;
}

function objectLine({ kind, name, action }: PlannedObject): string {
  return `${marks[action]} ${kind} ${name}: ${action}`;
}

function serviceLines(service: PlannedService): string[] {
  const byAction = Map.groupBy(service.containers, (one) => one.action);
  const [first] = byAction.keys();
  const actions = [...byAction].map(
    ([action, containers]) => `${action} ${containers.map((one) => one.name).join(', ')}`,
  );
  return [
    `${first === undefined || byAction.size > 1 ? '~' : marks[first]} service ${service.name}: ` +
      `${actions.join('; ')}`,
    ...service.reasons.map((reason) => `    ${reason}`),
    ...(service.order === null ? [] : [`    ${service.order.order}: ${service.order.reason}`]),
    ...(service.canary === undefined ? [] : [`    canary: ${service.canary}`]),
    ...(service.onFailure === undefined ? [] : [`    if it fails: ${service.onFailure}`]),
    ...(service.connections === null ? [] : [`    connections: ${service.connections}`]),
    ...(service.data ?? []).map((place) => `    data: ${place}`),
    ...(service.obstacle === undefined ? [] : [`    would fail: ${service.obstacle}`]),
  ];
}

function stepLine({ action, container, to }: PlannedStep, index: number): string {
  return `${String(index + 1).padStart(4)}. ${action} ${container}${to === undefined ? '' : ` to ${to}`}`;
}
