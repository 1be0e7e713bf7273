import { inspectRemoteImage } from '../../api/image-transfers.ts';
import { pinServiceImages, type WantedImage } from '../../api/images.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { familiarPullName } from '../../base/image-reference.ts';
import {
  type BasePin,
  isRenewalDue,
  namesDebianRelease,
  renewBasesKey,
} from '../../model/base-images.ts';
import { repositoryOf } from '../../model/confine/names.ts';
import { addedDatabaseOf } from '../../model/data/added-database.ts';
import type { CommitJob } from '../../model/git.ts';
import type { Project } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import { realClock } from '../../os/real-clock.ts';
import type { Access } from '../access.ts';
import { basesOf } from '../build/built-bases.ts';
import type { DeployEvent, Reporting } from '../events.ts';
import { imageOnServer, imagesToPull, isOnlyOnServer, pullWithLogins } from '../images.ts';
import type { LoadedProject } from '../load-project.ts';

/* Asks registries for newer images: daily for the bases that Flotilla has chosen, and for all with `--pull`. */

type Base = { readonly tag: string; readonly platform: string | undefined; readonly isRenewed: boolean };

const answerMsMax = 10_000;

/** Makes each build start from the digests of its application, so that no tag of the node has to move. */
export async function* withPinnedBases(
  loaded: LoadedProject,
  job: CommitJob,
  access: Access,
): Reporting<LoadedProject> {
  const { project } = loaded.deployment;
  const [services, bases] = [{ ...project.services }, new Map<string, BasePin>()];
  for (const [name, service] of Object.entries(project.services)) {
    const { build, platform } = service;
    if (build === undefined || build.pull === true) continue;
    const contexts = { ...build.additional_contexts };
    for (const tag of basesOf(build, loaded, []).filter((one) => !one.includes('@'))) {
      const isRenewed = build[renewBasesKey] === true && namesDebianRelease(tag);
      const base = bases.get(tag) ?? (yield* chooseBase({ tag, platform, isRenewed }, job, access));
      if (base !== undefined) bases.set(tag, base);
      if (base?.pin !== undefined) contexts[tag] = `docker-image://${base.pin}`;
    }
    services[name] = { ...service, build: { ...build, additional_contexts: contexts } };
  }
  yield { kind: 'bases', bases: Object.fromEntries(bases) };
  return { ...loaded, deployment: { ...loaded.deployment, project: { ...project, services } } };
}

/** Errors: those of the registry, but only with `--pull`. */
async function* chooseBase(
  { tag, platform, isRenewed }: Base,
  job: CommitJob,
  access: Access,
): Reporting<BasePin | undefined> {
  const [known, askedMs, isAsked] = [job.bases?.[tag], job.startedMs, job.inputs?.pull === true];
  if (!isAsked && !isRenewed) return yield* keepOwnBase(tag, job, access);
  if (!isAsked && !isRenewalDue(known, askedMs)) return known;
  const tagged = await imageOnServer(tag, access);
  try {
    const pin = `${repositoryOf(tag)}@${await digestInRegistry(tag, access)}`;
    const chosen = { pin, askedMs, taggedId: isRenewed ? undefined : tagged?.Id };
    if (pin === known?.pin) return chosen;
    yield { kind: 'note', text: `The base image ${tag} ${known?.pin ? 'has moved to' : 'is'} ${pin}` };
    // A registry may name the digest, and then refuse the download.
    const images = [{ reference: pin, platform, policy: 'missing' } as const];
    if (job.buildNode === undefined) for await (const _ of pullWithLogins({ images }, access));
    return chosen;
  } catch (error) {
    if (!isAppError(error) || access.signal?.aborted === true) throw error;
    const message = `the newest ${tag} can't be pulled: ${reasonOf(error)}`;
    if (isAsked && known?.pin === undefined && isOnlyOnServer(tag, tagged)) {
      yield keptImageWarning(tag, error);
      return undefined;
    }
    if (isAsked)
      throw new AppError({ code: error.code, message, hint: 'try again, or deploy without --pull' });
    if (known?.pin !== undefined || tagged !== null)
      yield { kind: 'warning', message: `${message}; the build goes on with the former image` };
    return { ...known, askedMs };
  }
}

/** Keeps the digest that `--pull` has got for a tag of the user, until somebody moves that tag on the server. */
async function* keepOwnBase(
  tag: string,
  { bases, projectName }: CommitJob,
  access: Access,
): Reporting<BasePin | undefined> {
  const known = bases?.[tag];
  if (known?.pin === undefined) return undefined;
  const tagged = await imageOnServer(tag, access);
  const hasMoved = tagged !== null && tagged.Id !== known.taggedId;
  const text = hasMoved
    ? `The server's ${tag} has changed since the last --pull, so the build starts from that image`
    : `The base image ${tag} stays at ${known.pin}. To ask for a newer one: flotilla deploy -p ${projectName} --pull`;
  yield { kind: 'note', text };
  return hasMoved ? undefined : known;
}

function keptImageWarning(tag: string, error: AppError): DeployEvent {
  const message = `${tag} stays as it was made on the server, because it can't be pulled: ${reasonOf(error)}`;
  return { kind: 'warning', message };
}

function reasonOf(error: AppError): string {
  return error.reasons[0]?.message ?? error.message;
}

async function digestInRegistry(tag: string, { client, logins, signal }: Access): Promise<string> {
  const [login] = (await logins?.([tag], 'pull')) ?? [];
  using late = timeout(realClock, answerMsMax);
  const ended = AbortSignal.any([late, signal ?? late]);
  try {
    if (login !== undefined)
      return (await client.call(inspectRemoteImage, { body: { name: tag, login } }, ended)).digest;
    // This request takes no login, but it doesn't count against the rate limit of a registry.
    const { base = '' } = await client.call(
      pinServiceImages,
      { body: { images: { base: tag } } },
      ended,
    );
    return base.slice(base.indexOf('@') + 1);
  } catch (error) {
    if (!late.aborted) throw error;
    throw new AppError({
      code: 'ENGINE_REGISTRY_DOWN',
      message: `no answer in ${answerMsMax / 1000} s`,
    });
  }
}

/** Pulls the images that services name, except for those that the project builds, and for added databases. */
export async function* pullServiceImages(project: Project, access: Access): Reporting {
  const all = Object.entries(project.services);
  const built = all
    .flatMap(([name, { build }]) =>
      build === undefined ? [] : [imageNameOf(project, name), ...(build.tags ?? [])],
    )
    .map(familiarPullName);
  const added = all.flatMap(([name, one]) => (addedDatabaseOf(name, one) == null ? [] : name));
  for (const name of added)
    yield {
      kind: 'note',
      text: `The added database ${name} keeps its image, which only \`database upgrade\` renews`,
    };
  const images = imagesToPull(
    all.flatMap(([name, one]) => (added.includes(name) ? [] : one)),
    'always',
  ).filter((one) => one.policy === 'always' && !built.includes(familiarPullName(one.reference)));
  const local: WantedImage[] = [];
  for (const one of images)
    if (isOnlyOnServer(one.reference, await imageOnServer(one.reference, access))) local.push(one);
  yield* pull(
    images.filter((one) => !local.includes(one)),
    access,
  );
  for (const one of local)
    try {
      yield* pull([one], access);
    } catch (error) {
      if (!isAppError(error) || access.signal?.aborted === true) throw error;
      yield keptImageWarning(one.reference, error);
    }
}

async function* pull(images: readonly WantedImage[], access: Access): Reporting {
  for await (const event of pullWithLogins({ images }, access))
    yield { kind: 'progress', step: 'pull', event };
}
