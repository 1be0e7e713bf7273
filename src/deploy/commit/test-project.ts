import { isWithin } from '../../base/absolute-path.ts';
import { selectedServices } from '../../graph/selection.ts';
import { testProjectOf } from '../../model/confine/names.ts';
import { readAlone } from '../../model/data/mount-kinds.ts';
import type { Project, Service } from '../../model/project.ts';
import { isolatedProject } from './isolated-project.ts';

/** `dir`: the checkout. */
type Test = { readonly service: string; readonly dir: string; readonly hasEgress: boolean };

/** The test service and its dependencies as an isolated application. */
export function testProject(project: Project, { service, dir, hasEgress }: Test): Project {
  const chosen = selectedServices(project, { services: [service], withDependencies: true });
  const services = chosen.map(([key, one]): [string, Service] => [
    key,
    {
      ...one,
      restart: key === service ? 'no' : (one.restart ?? 'no'),
      // A read-only path of the host may still have the socket of a database.
      volumes: (one.volumes ?? []).filter((mount) => {
        const { kind, source, isWritable } = readAlone(mount);
        return kind === 'volume' || kind === 'temporary' || isWritable || isWithin(dir, source);
      }),
    },
  ]);
  return isolatedProject(
    { ...project, services: Object.fromEntries(services) },
    { name: testProjectOf(project.name), hasEgress, dir, isOwn: false },
  );
}
