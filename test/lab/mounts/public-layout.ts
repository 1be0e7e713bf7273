import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parse } from 'yaml';
import { isWithin } from '../../../src/base/absolute-path.ts';
import { loadProject } from '../../../src/deploy/load-project.ts';
import type { Mount as FileMount } from '../../../src/model/project.ts';
import { withFlaw } from './compose-file.ts';
import { type Layout, type Mount, projectDir, repositoryDir, type Way } from './layout.ts';
import type { Code } from './model.ts';

export const composeNames = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'];

/**
 * The layout of somebody's project. Its compose file keeps all keys, but each image, command and health check gives way
 * to a probe. Mounts of the host itself stay in the file, and the judge neither reads nor writes them.
 */
export async function publicLayoutOf(
  given: string,
  ways: readonly Way[],
  startsAsCluster: boolean,
): Promise<Layout> {
  const top = realpathSync(given);
  const nameIn = (dir: string) => composeNames.find((one) => existsSync(join(dir, one)));
  // A project with files above its compose file has that file in `deploy`.
  const dir = nameIn(top) === undefined ? join(top, 'deploy') : top;
  const name = nameIn(dir);
  if (name === undefined) throw new Error(`${top} has no compose file`);
  const loading = loadProject({ cwd: dir, env: {}, file: [name], projectName: 'app' }, { services: [] });
  let step = await loading.next();
  while (step.done !== true) step = await loading.next();
  const { services, volumes = {} } = step.value.deployment.project;
  const awaited = (condition: string): string[] =>
    Object.values(services).flatMap(({ depends_on: needs = {} }) =>
      Object.keys(needs).filter((one) => needs[one].condition === condition),
    );
  const finishing = awaited('service_completed_successfully');
  const running = Object.keys(services).filter((one) => !finishing.includes(one));
  const file = parse(readFileSync(join(dir, name), 'utf8'), { merge: true, maxAliasCount: -1 });
  const probe = (service: string, code: Code): object => {
    const { build: _build, pull_policy: _policy, ...keys } = file.services[service] ?? {};
    const hasCheck = keys.healthcheck !== undefined || awaited('service_healthy').includes(service);
    // A signal only ends the first process of a container if that handles it.
    const waiting = `trap exit TERM INT QUIT; sleep 1d & wait`;
    const { environment = {} } = keys;
    const added = { CODE: code.version, PASSWORD: '${PASSWORD:-none}' };
    const probing = {
      ...keys,
      environment: Array.isArray(environment)
        ? [...environment, ...Object.entries(added).map((one) => one.join('='))]
        : { ...environment, ...added },
      image: 'busybox:latest',
      entrypoint: [],
      // Names of users come with the image.
      ...(/^[a-z]/.test(keys.user ?? '') && !keys.user.startsWith('root') && { user: '1000' }),
      command: finishing.includes(service) ? ['true'] : ['sh', '-c', waiting],
      ...(hasCheck && { healthcheck: { test: ['CMD', 'true'], interval: '5s' } }),
    };
    return withFlaw(probing, service, code.flaw);
  };
  return {
    // Nobody types the files of such a project into the editor.
    ways: ways.filter((one) => one !== 'editor'),
    mounts: running.flatMap((service) =>
      (services[service].volumes ?? []).flatMap((one) => judged(one, { service, dir, top })),
    ),
    services: running,
    composeFile: (code) => {
      const probes = Object.keys(file.services).map((one) => [one, probe(one, code)]);
      return JSON.stringify({ ...file, services: Object.fromEntries(probes) }, null, 2);
    },
    hasGit: true,
    startsAsCluster,
    publicDir: { path: top, copyAt: dir === top ? projectDir : repositoryDir },
    startedByHand: running.filter(
      (one) => !['always', 'unless-stopped'].includes(services[one].restart),
    ),
    externalVolumes: Object.values(volumes).flatMap((one) => (one.external === true ? one.name : [])),
  };
}

function judged(
  { type, source = '', target = '', read_only: isReadOnly = false }: FileMount,
  { service, dir, top }: Record<'service' | 'dir' | 'top', string>,
): Mount[] {
  const common = {
    name: target,
    source,
    target,
    isReadOnly,
    isLink: false,
    isShallow: true,
    users: [service],
  };
  const absent = { ...common, isFile: false, content: 'missing' } as const;
  if (type === 'volume' && source !== '')
    return [{ ...absent, place: 'volume', path: `/volume/${source}` }];
  if (type === 'volume')
    return [{ ...absent, place: 'anonymous', path: `/anonymous/${service}${target}` }];
  if (type !== 'bind') return [];
  if (!isWithin(top, source))
    return isWithin('/srv', source) ? [{ ...absent, place: 'elsewhere', path: source }] : [];
  const found = statSync(source, { throwIfNoEntry: false });
  const path = join(projectDir, relative(dir, found === undefined ? source : realpathSync(source)));
  const place = isWithin(dir, source) ? 'project' : 'above';
  const mount = { ...absent, place, source: `./${relative(dir, source)}`, path } as const;
  if (found === undefined) return [mount];
  const isFile = found.isFile();
  return [{ ...mount, isFile, content: 'filled', isExecutable: isFile && (found.mode & 0o100) !== 0 }];
}
