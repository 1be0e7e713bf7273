import type { ContainerSummary } from '../../api/containers.ts';
import { listImages } from '../../api/images.ts';
import type { ImageInfo } from '../../model/container.ts';
import type { CliContext } from '../context.ts';
import { imageRows } from '../print/image-rows.ts';
import { formatTable } from '../print/table.ts';
import { withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { wordOf } from './options.ts';

/** Lists the images of a project's containers. */
export async function images(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const format = wordOf('--format', options['format'], ['table', 'json']);
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const containers = await withOneOffs(client, project, services);
  const known = new Map((await client.call(listImages, {})).map((one) => [one.id, one]));
  const used = containers.flatMap((container) => {
    const image = known.get(container.imageId) ?? remoteImageOf(container);
    return image === undefined ? [] : [{ container, image }];
  });
  if (options['quiet'] === true) {
    const ids = new Set(used.map(({ image }) => `${image.id.replace('sha256:', '')}\n`));
    return context.out.write([...ids].join(''));
  }
  const nowMs = context.nowMs();
  const rows = used.map(({ container, image }) => ({
    container,
    image,
    ...nameOf(container, image, nowMs),
  }));
  if (format === 'json')
    return context.out.write(
      `${JSON.stringify(
        rows.map(({ container, image, row }) => ({
          ID: image.id,
          ContainerName: container.name,
          Repository: row['Repository'],
          Tag: row['Tag'],
          Platform: `${image.os}/${image.architecture}`,
          Size: image.sizeBytes,
          Created: new Date(image.createdMs).toISOString(),
        })),
      )}\n`,
    );
  context.out.write(
    formatTable(
      ['CONTAINER', 'REPOSITORY', 'TAG', 'PLATFORM', 'IMAGE ID', 'SIZE', 'CREATED'],
      rows.map(({ container, image, row }) => [
        container.name,
        row['Repository'] ?? '',
        row['Tag'] ?? '',
        `${image.os}/${image.architecture}`,
        row['ID'] ?? '',
        row['Size'] ?? '',
        row['CreatedSince'] ?? '',
      ]),
    ),
  );
}

type ShownImage = Omit<ImageInfo, 'config'>;

/** The image of a container on another node, which this one doesn't have. */
function remoteImageOf({ imageId, image, imageOrigin }: ContainerSummary): ShownImage | undefined {
  if (imageOrigin === undefined) return undefined;
  const [name = '', digest] = image.split('@');
  const tag = /:[^/]*$/.test(name) ? name : `${name}:latest`;
  return {
    id: imageId,
    tags: digest === undefined ? [tag] : [],
    repoDigests: digest === undefined ? [] : [image],
    ...imageOrigin,
  };
}

/** Of the names of an image, the one that the container was created with. */
function nameOf(
  { image: reference }: ContainerSummary,
  image: ShownImage,
  nowMs: number,
): { readonly row: Readonly<Record<string, string>> } {
  const rows = imageRows(image, { isTruncated: true, nowMs });
  const named = rows.find((row) =>
    [reference, `${reference}:latest`].includes(`${row['Repository']}:${row['Tag']}`),
  );
  return { row: named ?? rows[0] ?? {} };
}
