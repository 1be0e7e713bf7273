import type { Step } from '../steps.ts';
import type { Outcome, Reference } from './reference.ts';
import type { Container, Scene } from './scene.ts';
import { checkoutOf, type Workspace } from './workspace.ts';

/** One step on both engines, with all that is needed to judge it. */
export type Turn = {
  readonly step: Step;
  readonly earlier: readonly Step[];
  readonly workspace: Workspace;
  readonly docker: NonNullable<Reference[number]>;
  readonly ours: Outcome;
  /** Flotilla's outcome of the dry run of this step, if that came right before. */
  readonly rehearsal?: Outcome | undefined;
};

/** `aspect` is `exit`, `state`, `law 3` or the like. `service` is empty if it concerns none. */
export type Finding = { readonly aspect: string; readonly service: string; readonly text: string };

/** Swarm keeps the containers of former tasks, and replaces failing ones all the time, so only working tasks count. */
export function containersOf({ containers }: Scene, service: string): Container[] {
  return containers.filter(
    (one) =>
      one.service === service && (!one.isTask || one.state === 'serving' || one.state === 'paused'),
  );
}

export function servicesIn(...scenes: Scene[]): string[] {
  return [...new Set(scenes.flatMap(({ containers }) => containers.map((one) => one.service)))].sort();
}

export function serves(scene: Scene, service: string): boolean {
  return containersOf(scene, service).some((one) => one.state === 'serving');
}

/** `compose up`, `service update`, `kill` … */
export function verbOf(step: Step): string {
  const plain = step.replace(/^(?:hang-up|yes) |--profile tools |--dry-run |--env-file typo.env /g, '');
  return (
    /^(?:interrupt |ask )?(?:(?:compose|stack|service|secret|config|volume|network|image) )?\S+/.exec(
      plain,
    )?.[0] ?? ''
  );
}

/** Whether the step gives containers another version. Under `watch`, a written file does. */
export function isDeployment({ step }: Turn): boolean {
  return /^(?:compose (?:up|run|create|scale|watch)|stack deploy|service (?:update|rollback)|write)$/.test(
    verbOf(step),
  );
}

/** Whether a command has set the number of this service's containers, and its file has none. */
export function wasScaled({ earlier, workspace }: Turn, service: string): boolean {
  const name = service.replace(/^[^_]+_/, '');
  const pattern = new RegExp(`service scale .*${service}=|--replicas \\d ${service}`);
  return (
    earlier.some((one) => pattern.test(one)) &&
    checkoutOf(workspace).model.services[name]?.deploy?.replicas === undefined
  );
}

/** What the present file says about a service such as `app_web`. */
export function definitionOf({ workspace }: Turn, service: string): any {
  return checkoutOf(workspace).model.services[service.replace(/^[^_]+_|\/run$/g, '')] ?? {};
}

/** Whether Docker has failed to start a container, because the one whose network it shares was down at that moment. */
export function hasMissedNetwork({ stderr }: Outcome): boolean {
  return /namespace path: lstat|network namespace of (?:a non running container|container: .* is restarting)/.test(
    stderr,
  );
}

/** The exit code of a command that the player has killed. */
export const timedOut = 137;
