import type { ImageBuildRequest } from '../../api/builds.ts';
import { parseDockerfile } from '../../dockerfile/parse.ts';
import { planBuild } from '../../dockerfile/plan.ts';
import { hostPlatform } from './host-platform.ts';

/** The base images and caches of a build. Those of a Dockerfile that only the daemon reads are unknown. */
export function baseImages({
  dockerfile,
  contexts,
  args,
  target,
  cacheFrom = [],
}: Pick<
  ImageBuildRequest,
  'dockerfile' | 'contexts' | 'args' | 'target' | 'cacheFrom'
>): readonly string[] {
  if (dockerfile.text === undefined) return cacheFrom;
  const named = Object.entries(contexts).filter(([name]) => name !== '');
  const result = planBuild({
    dockerfile: parseDockerfile(dockerfile.text, dockerfile.name),
    args: new Map(Object.entries(args)),
    target: target ?? '',
    labels: {},
    // Image names are independent of it, unless the Dockerfile uses it in one.
    host: hostPlatform,
    platform: null,
    contexts: new Map(
      named.map(([name, one]) => [name, one.kind === 'image' ? one : { kind: 'files' }] as const),
    ),
    ignoreCache: () => false,
    images: new Map(),
  });
  const bases = result.kind === 'need' ? result.images.map((image) => image.reference) : [];
  return [...bases, ...cacheFrom];
}
