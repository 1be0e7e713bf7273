import * as builds from '../../../api/builds.ts';
import * as transfers from '../../../api/image-transfers.ts';
import * as images from '../../../api/images.ts';
import { AppError } from '../../../base/app-error.ts';
import { familiarName, parseReference } from '../../../base/image-reference.ts';
import { projectLabel } from '../../../model/services/compose-labels.ts';
import type { ImageInfo } from '../../../model/container.ts';
import { notFound } from '../../not-found.ts';
import { hideArguments, hideCommand, hideInConfig, hideVariables } from '../hidden-values.ts';
import { adminOnly, anyUser, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';

export const imageRules: readonly Rule[] = [
  ...[transfers.pruneImages, builds.pruneBuildCache].map(adminOnly),
  // What these may name is decided by `confine`.
  ...[
    images.pullImages,
    transfers.loadImages,
    transfers.importImage,
    transfers.checkLogin,
    transfers.inspectRemoteImage,
    transfers.listImageTags,
    transfers.searchImages,
    builds.sendBuildContext,
    builds.buildImage,
    builds.buildInDialogue,
  ].map(anyUser),
  rule(images.pinServiceImages, { role: 'deployer' }),
  rule(images.listImages, {
    show: (all, scope) =>
      all.filter(ownImages(scope)).map((one) => (scope.isViewer ? hideInImage(one) : one)),
  }),
  rule(images.inspectImage, {
    check: checkImage,
    show: (found, { isViewer }) => (isViewer ? { ...found, Config: hideInConfig(found.Config) } : found),
  }),
  // The steps of a build contain its arguments.
  rule(transfers.imageHistory, { role: 'deployer', check: checkImage }),
  rule(builds.exportImageFiles, { role: 'deployer', check: checkImage }),
  rule(transfers.tagImage, { check: checkImage }),
  rule(transfers.pushImage, { check: checkImage }),
  rule(transfers.shareImages, { check: ({ body }, scope) => checkImages(body.names, scope) }),
  rule(transfers.saveImages, {
    role: 'deployer',
    check: ({ names }, scope) => checkImages(names, scope),
  }),
  rule(images.removeImage, {
    check: async ({ name }, scope) => {
      const image = await requireImage(name, scope);
      const { labelled, users } = projectsOfImages(scope)(image);
      if (labelled !== undefined && [labelled, ...users].every((one) => scope.has(one))) return;
      const message = `only an admin can remove ${name}: it was not built for your projects, or others use it`;
      throw new AppError({ code: 'DAEMON_NOT_PERMITTED', message, hint: 'ask an admin' });
    },
  }),
];

type ImageProjects = { readonly labelled: string | undefined; readonly users: readonly string[] };

/** The project that an image was built for, and those whose services have it. */
function projectsOfImages({ context: { queries } }: Scope): (image: ImageInfo) => ImageProjects {
  const uses = [
    ...queries.all('service').map((one) => ({ id: one.image?.id, projectName: one.projectName })),
    ...queries.all('task').map((one) => ({ id: one.status.image?.id, projectName: one.projectName })),
  ];
  const byImage = Map.groupBy(uses, (one) => one.id);
  return ({ id, config }) => ({
    labelled: config.labels[projectLabel],
    users: (byImage.get(id) ?? []).map((one) => one.projectName),
  });
}

export function ownImages(scope: Scope): (image: ImageInfo) => boolean {
  const projectsOf = projectsOfImages(scope);
  return (image) => {
    const { labelled, users } = projectsOf(image);
    return (
      scope.user.projects === null ||
      [labelled, ...users].some((one) => one !== undefined && scope.has(one))
    );
  };
}

/** By its name, a deployer also finds an image of nobody, such as one that they have just pulled. */
export function isUsable(image: ImageInfo, scope: Scope): boolean {
  const { labelled, users } = projectsOfImages(scope)(image);
  return ownImages(scope)(image) || (!scope.isViewer && labelled === undefined && users.length === 0);
}

/** Errors: DAEMON_IMAGE_NOT_FOUND, also for the image of another project. */
export async function requireImage(name: string, scope: Scope): Promise<ImageInfo> {
  const image = await scope.context.engine.images.get(name);
  if (image !== null && isUsable(image, scope)) return image;
  throw hiddenImage(name, image, scope);
}

async function checkImage({ name }: { readonly name: string }, scope: Scope): Promise<void> {
  await requireImage(name, scope);
}

/** A name without a tag stands for all its tags. */
async function checkImages(names: readonly string[], scope: Scope): Promise<void> {
  const all = await scope.context.engine.images.list();
  for (const name of names) {
    const parsed = parseReference(name);
    const prefix = `${parsed.ok && parsed.value.tag === undefined ? familiarName(parsed.value) : name}:`;
    const tagged = all.filter((one) => one.tags.some((tag) => tag.startsWith(prefix)));
    const other = tagged.find((one) => !isUsable(one, scope));
    if (other !== undefined) throw hiddenImage(name, other, scope);
    if (tagged.length === 0 || (await scope.context.engine.images.get(name)) !== null)
      await requireImage(name, scope);
  }
}

function hiddenImage(name: string, image: ImageInfo | null, scope: Scope): AppError {
  const error = notFound('image', name);
  // `up` asks for images that others happen to use, too: that is no refusal.
  const labelled = image?.config.labels[projectLabel];
  return labelled === undefined ? error : scope.hidden(error, labelled);
}

function hideInImage(image: ImageInfo): ImageInfo {
  const { env, entrypoint, cmd, healthcheck } = image.config;
  const config = {
    ...image.config,
    env: hideVariables(env),
    entrypoint: hideArguments(entrypoint),
    cmd: hideCommand(cmd, entrypoint),
    healthcheck: healthcheck && { ...healthcheck, test: hideArguments(healthcheck.test) },
  };
  return { ...image, config };
}
