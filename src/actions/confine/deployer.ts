import type { RegistryLogin } from '../../api/image-transfers.ts';
import type { WantedImage } from '../../api/images.ts';
import { timeout } from '../../base/clock.ts';
import { repositoryOf } from '../../model/confine/names.ts';
import { needsOf } from '../../model/confine/needs.ts';
import { isPermitted, type Permit } from '../../model/confine/permits.ts';
import { need, type Wanted } from '../../model/confine/values.ts';
import type { Project } from '../../model/project.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { hasProject } from '../../model/access/has-project.ts';
import type { User } from '../../model/access/user.ts';
import { findContainer, isHere, taskNamed } from '../containers/summaries.ts';
import type { Context } from '../context.ts';
import { notFound } from '../not-found.ts';
import { permitsOf, projectOfService, projectsOf } from './holdings.ts';
import { type Asking, askingWith, ImageReach } from './images.ts';
import { Reach } from './reach.ts';
import { notPermitted, refuseMissing } from './refusal.ts';
import { networkOf } from '../networks/networks.ts';
import { Owners } from '../access/owners.ts';

const registryMsMax = 30_000;

/** The checks of one request of a deployer. Errors: DAEMON_NOT_PERMITTED. */
export class Deployer {
  readonly #context: Context;
  readonly #user: User;
  readonly #projects: readonly string[];

  constructor(context: Context, user: User) {
    this.#context = context;
    this.#user = user;
    this.#projects = projectsOf(context, user);
  }

  /** A process in a container has whatever an admin has given to that. */
  enter(reference: string, wanted: readonly Wanted[] = []): void {
    const task = this.#taskOf(reference);
    const projectName = this.#projectOf(task, reference);
    const reach = new Reach(this.#context, projectName);
    const [missing] = [
      ...reach.excessOfTask(task),
      ...reach.missing(wanted.map((one) => ({ ...one, path: '' }))),
    ];
    if (missing !== undefined)
      throw notPermitted(projectName, missing, `container ${task.containerName}`);
  }

  connect(container: string, network: string): void {
    this.enter(container, need('network', networkOf(this.#context.queries, network)?.name ?? network));
  }

  /** A new network, volume, secret or config needs the permits of the project that reserves its name. */
  create(name: string, objects: Partial<Project>): void {
    const owner = new Owners(this.#context, this.#projects).reserving(name);
    const projectName =
      owner !== null && hasProject(this.#user, owner, this.#context.queries)
        ? owner
        : this.#firstProject();
    const project = { ...objects, name: projectName, services: {} };
    refuseMissing(project.name, new Reach(this.#context, project.name).missing(needsOf(project)));
  }

  require(needed: readonly Permit[], subject: string): void {
    const permits = this.#projects.flatMap((one) => permitsOf(this.#context, one));
    this.#refuse(needed.find((one) => !isPermitted(permits, one)) ?? null, subject);
  }

  mayName(reference: string): boolean {
    return this.#images().toName(reference) === null;
  }

  nameImages(references: readonly string[]): void {
    const images = this.#images();
    for (const one of references) this.#refuse(images.toName(one), one);
  }

  async pullImages(
    wanted: readonly WantedImage[],
    logins: readonly RegistryLogin[] = [],
  ): Promise<void> {
    const [images, asking] = [this.#images(), this.#asking(logins)];
    for (const one of wanted) {
      this.#refuse(await images.toUse(one.reference, asking), one.reference);
      this.#refuse(
        await images.toPull(one, { ...asking, isForced: one.policy === 'always' }),
        one.reference,
      );
    }
  }

  /** The names that removing this reference takes away. */
  async namesOf(reference: string): Promise<readonly string[]> {
    const { tags = [] } = (await this.#context.engine.images.get(reference)) ?? {};
    const isByName = tags.some((one) => repositoryOf(one) === repositoryOf(reference));
    return isByName ? [reference] : tags;
  }

  /** NOTE: the same container as the dispatcher finds. */
  #taskOf(reference: string): TaskObject {
    const { engine, queries } = this.#context;
    const task = isHere(engine, reference)
      ? queries.taskOfContainer(findContainer(engine, reference).id)
      : taskNamed(queries, reference);
    if (task !== null) return task;
    throw notFound('container', reference);
  }

  #projectOf({ serviceId }: TaskObject, reference: string): string {
    const service = this.#context.queries.get('service', serviceId);
    const projectName = service === null ? null : projectOfService(service);
    if (projectName !== null && hasProject(this.#user, projectName, this.#context.queries))
      return projectName;
    throw notPermitted(this.#firstProject(), { kind: 'container', value: reference }, reference);
  }

  #refuse(missing: Permit | null, subject: string): void {
    if (missing !== null) throw notPermitted(this.#firstProject(), missing, subject);
  }

  #firstProject(): string {
    return this.#user.projects?.[0] ?? 'PROJECT';
  }

  #images(): ImageReach {
    return new ImageReach(this.#context, this.#projects);
  }

  #asking(logins: readonly RegistryLogin[]): Asking {
    return askingWith(logins, timeout(this.#context.clock, registryMsMax));
  }
}
