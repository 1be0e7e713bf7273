import { expect } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import { servicesOfProject } from '../../src/cluster/state/view.ts';
import { noFacts } from '../../src/model/data/harm-facts.ts';
import { deployment, service, World } from './world.ts';

export const on = (source, fields = {}) =>
  service({
    image: 'postgres',
    volumes: [{ type: 'volume', source, target: '/var/lib/postgresql/data' }],
    ...fields,
  });
export const web = (V, fields = {}) => service({ environment: { V }, ...fields });
/** `keys` and `keysOfB` are those of the volumes `a` and `b`. */
export const fileOf = (services, keys = {}, keysOfB = {}) =>
  deployment(services, {
    project: {
      volumes: {
        a: { name: 'shop_a', ...keys },
        b: { name: 'shop_b', ...keysOfB },
        c: { name: 'shop_c' },
      },
    },
    options: { removeOrphans: true },
  });
export const push = { commit: 'abc' };
export const settings = { redeploy: { keptImages: [] } };
export const rollback = { redeploy: { keptImages: [], restores: 1 }, restores: 1 };
export const late = 4e12;
/** The answers of the nodes: when each volume was last written, and what kind of database all of them have. */
export const written = (times, rejectedLogins = [], database?) => ({
  harmFacts: {
    ...noFacts.harmFacts,
    askedMs: late,
    rejectedLogins,
    uses: Object.entries(times).map(([key, writtenMs]) => [
      `shop_${key}`,
      { sizeBytes: 9, writtenMs, database },
    ]),
  },
});

export function worldAfter(...files) {
  const world = new World({ daemonVersion: programVersion });
  for (const one of files) {
    expect(world.up(one).isRefused).toBe(false);
    world.settle();
  }
  return world;
}
export const running = ({ view }) =>
  servicesOfProject(view, 'shop')
    .filter((one) => one.desired === 'running')
    .map(({ name, spec }) => `${name}:${spec.volumes?.[0].source ?? spec.environment.V}`)
    .sort()
    .join(' ');
