import { allOf } from '../../src/cluster/state/view.ts';
import type { ServiceObject } from '../../src/model/objects.ts';
import type { Service, UpdateConfig } from '../../src/model/project.ts';
import { type Behaviour, deployment, service, World } from './world.ts';

export const check = { healthcheck: { test: ['CMD', 'true'] } };

export function web(
  image: string,
  more: Partial<Service> = {},
  config?: UpdateConfig,
): Record<string, Service> {
  const deploy = {
    resources: {},
    placement: {},
    ...more.deploy,
    ...(config === undefined ? {} : { update_config: config }),
  };
  return { web: service({ image, ...check, ...more, deploy }) };
}

export function updated(world: World): ServiceObject {
  const found = allOf(world.view, 'service').find((one) => one.name === 'web');
  if (found === undefined) throw new Error('no service');
  return found;
}

/** What happens on the node between two versions. */
export function course(
  from: Record<string, Service>,
  to: Record<string, Service>,
  behaviours: Record<string, Behaviour> = {},
): { readonly world: World; readonly log: string[] } {
  const world = new World();
  Object.assign(world.behaviours, { web: { health: 'healthy' }, ...behaviours });
  world.up(deployment(from));
  world.settle();
  const before = world.log.length;
  world.up(deployment(to));
  world.settle(2000);
  return { world, log: world.log.slice(before) };
}

export const starts = (log: readonly string[]): string[] =>
  log.filter((one) => /started|stopped/.test(one)).map((one) => one.replace('shop-web-', ''));
