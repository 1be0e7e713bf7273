import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { sha256Hex } from '../../../../src/base/sha256.ts';
import type { BuildInput } from '../../../../src/deploy/build/build-input.ts';
import type { ImageConfig, ImageInfo } from '../../../../src/model/container.ts';
import { emptyImage } from '../../../engine/plain-spec.ts';
import { otherNames, postgresPaths, usualNames } from '../../../lab/mounts/team/project.ts';
import { machineAt } from '../../directories.ts';
import type { Registry } from '../../registry.ts';

/** The images of all machines. Those that were built have a key by which nobody can pull them. */
export const registry: Registry = new Map();

export function resetRegistry(): void {
  registry.clear();
  publish('busybox', 'latest', { cmd: ['sh'] });
  for (const { image } of [usualNames, otherNames])
    for (const [major, { mount, data }] of Object.entries(postgresPaths))
      for (const tag of [major, `${major}-trixie`])
        publish(image, tag, {
          entrypoint: ['docker-entrypoint.sh'],
          cmd: ['postgres'],
          env: [`PG_MAJOR=${major}`, `PGDATA=${data}`],
          exposedPorts: ['5432/tcp'],
          volumes: [mount],
        });
}

/** What deployments get instead of src/deploy/build/run-build.ts. It knows `FROM` and `ENV`. */
export async function* runBuild({ context, dockerfile, settings }: BuildInput, { cwd, service }) {
  yield { kind: 'building', service };
  const text = readFileSync(resolve(cwd, context, dockerfile ?? 'Dockerfile'), 'utf8');
  const { config } = registry.get(/^FROM (\S+)/.exec(text)[1]);
  const env = [...config.env, ...(text.match(/(?<=^ENV ).*/gm) ?? [])];
  const image = imageOf({ ...config, env, labels: settings.labels ?? {} });
  registry.set(`built ${image.id}`, image);
  const { images } = machineAt('').engine;
  await Array.fromAsync(images.load(Readable.from([Buffer.from(image.id)])));
  const { references } = settings;
  for (const name of references) await images.tag(image.id, name);
  yield { kind: 'build-progress', service, event: { kind: 'built', image: image.id }, references };
  return image.id;
}

function publish(name: string, tag: string, config: Partial<ImageConfig>): void {
  const plain = imageOf({ ...emptyImage, ...config });
  const image = { ...plain, tags: [`${name}:${tag}`], repoDigests: [`${name}@${plain.id}`] };
  for (const key of [name, ...image.tags, ...image.repoDigests]) registry.set(key, image);
}

function imageOf(config: ImageConfig): ImageInfo {
  const id = `sha256:${sha256Hex(JSON.stringify(config))}`;
  return {
    id,
    tags: [],
    repoDigests: [],
    createdMs: 0,
    sizeBytes: 1,
    os: 'linux',
    architecture: 'amd64',
    config,
  };
}
