import { inspectRemoteImage } from '../../api/image-transfers.ts';
import { pinServiceImages } from '../../api/images.ts';
import { AppError, isAppError, messageOf } from '../../base/app-error.ts';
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
import type { Reporting } from '../events.ts';
import { imagesToPull, pullWithLogins } from '../images.ts';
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
  if (!isAsked && !(isRenewed && isRenewalDue(known, askedMs))) return known;
  try {
    const pin = `${repositoryOf(tag)}@${await digestInRegistry(tag, access)}`;
    if (pin === known?.pin) return { pin, askedMs };
    yield { kind: 'note', text: `The base image ${tag} ${known?.pin ? 'has moved to' : 'is'} ${pin}` };
    // A registry may name the digest, and then refuse the download.
    const images = [{ reference: pin, platform, policy: 'missing' } as const];
    if (job.buildNode === undefined) for await (const _ of pullWithLogins({ images }, access));
    return { pin, askedMs };
  } catch (error) {
    if (!isAppError(error) || access.signal?.aborted === true) throw error;
    const message = `the newest ${tag} can't be pulled: ${error.reasons[0]?.message ?? messageOf(error)}`;
    if (isAsked)
      throw new AppError({ code: error.code, message, hint: 'try again, or deploy without --pull' });
    yield { kind: 'warning', message: `${message}; the build goes on with the former image` };
    return { ...known, askedMs };
  }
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
  for await (const event of pullWithLogins({ images }, access))
    yield { kind: 'progress', step: 'pull', event };
}
