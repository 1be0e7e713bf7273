import { resolve } from 'node:path';
import { familiarPullName } from '../../base/image-reference.ts';
import { limits } from '../../base/limits.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import type { Build, Project } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import { readPlainFile } from '../../os/plain-file.ts';
import type { LoadedProject } from '../load-project.ts';
import { baseImages } from './base-images.ts';
import { buildArgs } from './build-values.ts';
import { contextServices } from '../../model/services/borrowed.ts';
import { argsOf } from './service-build.ts';

/** These services, and all whose images their builds use. */
export function withContexts(
  project: Pick<Project, 'services'>,
  names: readonly string[],
): readonly string[] {
  const all = new Set(names);
  for (const name of all) for (const other of contextServices(project, name)) all.add(other);
  return [...all];
}

/**
 * If the Dockerfile of one of these services names the image of another one, as in `FROM shop-base`, this adds that
 * service to its `additional_contexts`. It is then built first. `args`: those of the command.
 */
export function withBuiltBases(
  loaded: LoadedProject,
  { names, args }: { readonly names: readonly string[]; readonly args: readonly string[] },
): LoadedProject {
  const { project } = loaded.deployment;
  const built = withContexts(project, names);
  if (built.length < 2) return loaded;
  const imagesOf = (name: string): string[] => namesOfImage(loaded, name);
  const builders = new Map(
    built.flatMap((name) => imagesOf(name).map((image) => [image, name] as const)),
  );
  const services = { ...project.services };
  for (const name of built) {
    const service = services[name];
    if (service?.build === undefined) continue;
    const contexts = { ...service.build.additional_contexts };
    for (const image of basesOf(service.build, loaded, args)) {
      const builder = builders.get(image);
      // A build that leads back to its own image means the former one.
      if (builder === undefined || imagesOf(name).includes(image)) continue;
      if (withContexts({ services }, [builder]).includes(name)) continue;
      contexts[image.replace(/:latest$/, '')] = `service:${builder}`;
    }
    services[name] = { ...service, build: { ...service.build, additional_contexts: contexts } };
  }
  return { ...loaded, deployment: { ...loaded.deployment, project: { ...project, services } } };
}

/** All names under which a Dockerfile may know the image of a service. */
function namesOfImage(
  { deployment: { project }, renamedImages }: LoadedProject,
  name: string,
): string[] {
  const image = imageNameOf(project, name);
  const former = [...(renamedImages ?? [])].flatMap(([from, to]) => (to === image ? from : []));
  return [image, ...former, ...(project.services[name]?.build?.tags ?? [])].map(familiarPullName);
}

/** The images that a build starts from, except for its named contexts. */
export function basesOf(
  build: Build,
  { source, environment }: LoadedProject,
  args: readonly string[],
): string[] {
  const text = build.dockerfile_inline ?? dockerfileText(build, source.cwd);
  if (text === null) return [];
  const named = Object.entries(build.additional_contexts ?? {});
  return baseImages({
    dockerfile: { name: 'Dockerfile', text },
    contexts: Object.fromEntries(named.map(([name, url]) => [name, { kind: 'remote', url }])),
    args: { ...argsOf(build), ...buildArgs(args, environment) },
    ...(build.target === undefined ? {} : { target: build.target }),
  }).map(familiarPullName);
}

/** null if only the daemon can read it, or if the build is going to report why nobody can. */
function dockerfileText({ context = '.', dockerfile }: Build, cwd: string): string | null {
  if (sourceKind(context) !== 'path') return null;
  for (const name of dockerfile === undefined ? ['Dockerfile', 'dockerfile'] : [dockerfile]) {
    const found = readPlainFile(resolve(cwd, context, name), { maxBytes: limits.dockerfileCharsMax });
    if (found.kind === 'file') return decodeSaved(found.content);
  }
  return null;
}
