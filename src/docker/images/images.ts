import {
  type HistoryEntry,
  type InspectedImage,
  inspectedImageConfig,
} from '../../api/image-transfers.ts';
import { AppError } from '../../base/app-error.ts';
import { familiarText, type ImageReference, parseImageName } from '../../base/image-reference.ts';
import type { ImageInfo } from '../../model/container.ts';
import type { ImageUsage } from '../../model/disk-usage.ts';
import type { Settings } from '../settings.ts';

/** The name in the parameters `repo` and `tag`. `tag` may be a digest, and replaces a tag in `repo`. */
export function nameOf(repository: string, tag: string | undefined): ImageReference {
  const parse = (text: string): ImageReference => {
    const name = parseImageName(text);
    if (name.ok) return name.value;
    throw new AppError({ code: 'ENGINE_IMAGE_NAME', message: name.message, fact: name.fact });
  };
  const name = parse(repository);
  if (tag === undefined) return name;
  return parse(`${name.domain}/${name.path}${tag.includes(':') ? '@' : ':'}${tag}`);
}

/** With `latest` if it has neither a tag nor a digest. */
export function fullName(name: ImageReference): string {
  return familiarText(name.digest === undefined ? { ...name, tag: name.tag ?? 'latest' } : name);
}

/** -1 stands for what was not counted. */
export function imageSummary(
  { id, tags, repoDigests, createdMs, sizeBytes, config }: ImageInfo,
  version: number,
  { sharedBytes = -1, containerCount = -1 }: Partial<ImageUsage> = {},
): object {
  const hasPlaceholders = version < 43 && tags.length + repoDigests.length === 0;
  return {
    Id: id,
    ParentId: '',
    RepoTags: hasPlaceholders ? ['<none>:<none>'] : tags,
    RepoDigests: hasPlaceholders ? ['<none>@<none>'] : repoDigests,
    Created: Math.floor(createdMs / 1000),
    Size: sizeBytes,
    SharedSize: sharedBytes,
    ...(version < 44 ? { VirtualSize: sizeBytes } : {}),
    Labels: config.labels,
    Containers: containerCount,
  };
}

const emptyConfig = {
  User: '',
  Env: null,
  Entrypoint: null,
  Cmd: null,
  Volumes: null,
  WorkingDir: '',
  Labels: null,
  OnBuild: null,
};

export function imageDetails(image: InspectedImage, version: number): object {
  const Config = { ...emptyConfig, ...image.Config };
  return {
    ...image,
    Parent: image.Parent ?? '',
    // NOTE: clients parse it as a time.
    Created: image.Created || '0001-01-01T00:00:00Z',
    DockerVersion: '',
    Config,
    GraphDriver: { Name: 'overlayfs', Data: {} },
    Metadata: { LastTagTime: '0001-01-01T00:00:00Z' },
    ...(version < 44 ? { VirtualSize: image.Size } : {}),
    ...(version < 45 ? { Container: '', ContainerConfig: emptyConfig } : {}),
  };
}

/** Only the newest step is an image. */
export function historyOf(
  { Id, RepoTags }: InspectedImage,
  steps: readonly HistoryEntry[],
): readonly object[] {
  return steps.map(({ createdMs, createdBy, comment, sizeBytes }, index) => ({
    Id: index === 0 ? Id : '<missing>',
    Tags: index === 0 ? RepoTags : null,
    Created: Math.floor(createdMs / 1000),
    CreatedBy: createdBy,
    Comment: comment,
    Size: sizeBytes,
  }));
}

export function removalsOf({
  untagged,
  deleted,
}: Record<'untagged' | 'deleted', readonly string[]>): readonly object[] {
  return [...untagged.map((Untagged) => ({ Untagged })), ...deleted.map((Deleted) => ({ Deleted }))];
}

/** The body of a commit is that of a container; an image keeps only these settings. The dispatcher checks them. */
export function committedSettings(given: Settings): InspectedImage['Config'] {
  const valueOf = (name: string): unknown =>
    name === 'Cmd' || name === 'Entrypoint' ? given.words(name) : given.value(name);
  return Object.fromEntries(Object.keys(inspectedImageConfig).map((name) => [name, valueOf(name)]));
}
