import { tagImage } from '../../api/image-transfers.ts';
import { inspectImage, removeImage } from '../../api/images.ts';
import { nullIfRefused } from '../../base/app-error.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import type { Project, Service } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import type { Access } from '../access.ts';
import { buildServices, noBuildFlags } from '../build/build-services.ts';
import { withBuiltBases } from '../build/built-bases.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { locatedError } from '../project-error.ts';
import type { CommitJob } from '../../model/git.ts';
import { withPinnedBases } from './newer-images.ts';

/** The images of a commit, which have temporary names until it is deployed. */
export class Candidates {
  readonly #loaded: LoadedProject;
  /** Also the services that only the test needs. */
  readonly #all: LoadedProject;
  readonly #access: Access;
  /** Name → the image that had it. */
  readonly #replaced = new Map<string, string | null>();

  constructor(loaded: LoadedProject, tested: LoadedProject | null, access: Access) {
    const [own, other] = [loaded.deployment.project, tested?.deployment.project];
    const project = {
      ...own,
      services: { ...other?.services, ...own.services },
      secrets: { ...other?.secrets, ...own.secrets },
    };
    this.#loaded = loaded;
    this.#all = { ...loaded, deployment: { ...loaded.deployment, project } };
    this.#access = access;
  }

  /** One image at a time, because the limits apply to each step. */
  async *build(job: CommitJob): Reporting {
    const { buildLimits: resources, buildNode, inputs: { noCache = false } = {} } = job;
    const names = builtOf(this.#all).map(([name]) => name);
    // NOTE: Dockerfiles have the final names, so this comes first.
    const ordered = withBuiltBases(this.#all, { names, args: [] });
    const pinned = yield* withPinnedBases(ordered, job, this.#access);
    const renamed = { ...this.rename(pinned), source: { ...this.#all.source, buildsMax: 1 } };
    if (names.length === 0) return;
    if (buildNode !== undefined) yield { kind: 'note', text: `Building on ${buildNode.hostname}` };
    const access = { ...this.#access, buildNode: buildNode?.id };
    yield* buildServices(renamed, { names, flags: { ...noBuildFlags, noCache, resources } }, access);
  }

  /** The project with the temporary names, also in services that run the image of another one. */
  rename(loaded: LoadedProject): LoadedProject {
    const { project } = this.#all.deployment;
    const byImage = new Map(
      builtOf(this.#all).map(([name]) => [imageNameOf(project, name), this.#nameOf(name)]),
    );
    const renamed = (image: string): string => byImage.get(image) ?? image;
    return withServices(loaded, (service, name) => ({
      ...service,
      ...(service.build === undefined
        ? {
            image: renamed(service.image ?? ''),
            ...(byImage.has(service.image ?? '') && { pull_policy: 'never' }),
          }
        : { image: this.#nameOf(name), build: { ...service.build, tags: [] }, pull_policy: 'never' }),
      volumes: (service.volumes ?? []).map((one) =>
        one.type === 'image' ? { ...one, source: renamed(one.source ?? '') } : one,
      ),
      pre_start: (service.pre_start ?? []).map((one) =>
        one.image ? { ...one, image: renamed(one.image) } : one,
      ),
    }));
  }

  /** The project for a deployment that neither builds nor pulls these images. */
  asBuilt(loaded: LoadedProject): LoadedProject {
    return withServices(loaded, (one) =>
      one.build === undefined ? one : { ...one, pull_policy: 'never' },
    );
  }

  /** Gives them their names. */
  async promote(): Promise<void> {
    const { client } = this.#access;
    const { project } = this.#loaded.deployment;
    for (const [name, { build }] of builtOf(this.#loaded))
      for (const target of [imageNameOf(project, name), ...(build?.tags ?? [])]) {
        const old = await client.call(inspectImage, { name: target }).catch(nullIfRefused);
        await client.call(tagImage, { name: this.#nameOf(name), target }).catch((error: unknown) => {
          throw locatedError(
            refusalOf([problemAt(`services.${name}.image`, error)]),
            this.#loaded.files,
          );
        });
        if (!this.#replaced.has(target)) this.#replaced.set(target, old?.Id ?? null);
      }
  }

  /** Gives the names back. */
  async demote(): Promise<void> {
    const { client } = this.#access;
    for (const [target, id] of this.#replaced)
      await (id === null
        ? client.call(removeImage, { name: target })
        : client.call(tagImage, { name: id, target }));
  }

  /** Those that the file names: a default name has no registry. */
  namesToPush(): string[] {
    return builtOf(this.#loaded).flatMap(([, { image, build }]) => [
      ...(image ? [image] : []),
      ...(build?.tags ?? []),
    ]);
  }

  async remove(): Promise<void> {
    for (const [name] of builtOf(this.#all))
      await this.#access.client.call(removeImage, { name: this.#nameOf(name) }).catch(nullIfRefused);
  }

  #nameOf(serviceName: string): string {
    const { name } = this.#loaded.deployment.project;
    // `library/NAME` is an official image, and belongs to no application.
    return `${name}${name === 'library' ? '-' : '/'}git-candidate:${serviceName.replace(/^\W/, '_$&')}`;
  }
}

function builtOf({ deployment }: LoadedProject): [string, Service][] {
  return Object.entries(deployment.project.services).filter(([, one]) => one.build !== undefined);
}

function withServices(
  loaded: LoadedProject,
  change: (service: Service, name: string) => Service,
): LoadedProject {
  const entries = Object.entries(loaded.deployment.project.services).map(([name, one]) => [
    name,
    change(one, name),
  ]);
  const project: Project = { ...loaded.deployment.project, services: Object.fromEntries(entries) };
  return { ...loaded, deployment: { ...loaded.deployment, project } };
}
