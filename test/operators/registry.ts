import { sha256Hex } from '../../src/base/sha256.ts';
import type { ImageInfo } from '../../src/model/container.ts';
import { emptyImage } from '../engine/plain-spec.ts';

/** What the process of an image does. `migrates`: it is unhealthy for a while before it becomes healthy. */
export type Behaviour = 'serves' | 'migrates' | 'crashes' | 'crashes-late' | 'finishes';

export type Release = {
  readonly name: string;
  readonly tag: string;
  readonly version: number;
  readonly behaviour: Behaviour;
  readonly volumes: readonly string[];
};

/** Images by tag and by digest. Their labels tell the machines and the oracle what they are. */
export type Registry = Map<string, ImageInfo>;

export function publish(registry: Registry, { name, tag, version, behaviour, volumes }: Release): void {
  const id = `sha256:${sha256Hex(`${name} ${version}`)}`;
  const image: ImageInfo = {
    id,
    tags: [`${name}:${tag}`],
    repoDigests: [`${name}@${id}`],
    createdMs: 0,
    sizeBytes: 1,
    os: 'linux',
    architecture: 'amd64',
    config: { ...emptyImage, cmd: [name], volumes, labels: { version: `${version}`, behaviour } },
  };
  registry.set(`${name}:${tag}`, image).set(`${name}@${id}`, image);
}
