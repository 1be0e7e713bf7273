import { AppError, isAppError } from '../../base/app-error.ts';
import { scopedName } from '../../model/services/names.ts';
import { isStandalone } from '../../model/standalone.ts';
import { hasProject } from '../../model/access/has-project.ts';
import type { User } from '../../model/access/user.ts';
import { findAnywhere } from '../containers/summaries.ts';
import type { Context } from '../context.ts';
import { ambiguousContainer, notFound } from '../not-found.ts';
import type { AuditedCall } from './audited-call.ts';
import type { ResourceOwner } from '../../model/services/resource-owner.ts';
import type { ResourceObject } from '../../model/objects.ts';
import { Owners } from './owners.ts';

/** What belongs to a viewer or a deployer, for the rule of one call. */
export class Scope {
  readonly context: Context;
  readonly user: User;
  readonly isViewer: boolean;
  readonly #isChange: boolean;
  readonly #entry: Pick<AuditedCall, 'found'>;

  constructor(call: {
    context: Context;
    user: User;
    isChange: boolean;
    entry: Pick<AuditedCall, 'found'>;
  }) {
    this.context = call.context;
    this.user = call.user;
    this.isViewer = call.user.role === 'viewer';
    this.#isChange = call.isChange;
    this.#entry = call.entry;
  }

  /** NOTE: a new one each time, because a stream outlasts changes of the store. */
  get owners(): Owners {
    return new Owners(this.context, this.user.projects ?? []);
  }

  /** What belongs to no project is seen by those who have all, and only changed by admins. */
  has(projectName: string | null | undefined): boolean {
    if (projectName == null || isStandalone(projectName))
      return this.user.projects === null && !this.#isChange;
    return hasProject(this.user, projectName, this.context.queries);
  }

  /** The answer is the same whether the project exists or not. Errors: DAEMON_NOT_PERMITTED. */
  require(projectName: string): void {
    if (this.has(projectName)) return;
    const { name, projects } = this.user;
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: `${name} has no access to the project ${projectName}`,
      hint: `your projects: ${projects?.join(', ') || 'none'}; an admin adds one with flotilla user update`,
    });
  }

  owns(object: ResourceObject | null): boolean {
    return this.has(object && this.owners.of(object));
  }

  ownVolumes<Volume extends Parameters<Owners['ofVolume']>[0]>(all: readonly Volume[]): Volume[] {
    const { owners } = this;
    return all.filter((one) => this.has(owners.ofVolume(one)));
  }

  /** For a new object. Errors: DAEMON_NOT_PERMITTED. */
  requireName(kind: string, name: string | undefined, owner?: ResourceOwner): void {
    // The permits that are checked are those of the project that the name begins with.
    const reserving = this.owners.reserving(name ?? '');
    if (this.has(reserving) && (owner === undefined || owner.projectName === reserving)) return;
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: `the name of a ${kind} that ${this.user.name} creates has to begin with one of their projects`,
      hint: `for example: ${scopedName(owner?.projectName ?? this.user.projects?.[0] ?? 'PROJECT', name ?? 'data')}`,
    });
  }

  hasContainer(containerId: string): boolean {
    return this.has(this.context.queries.taskOfContainer(containerId)?.projectName);
  }

  /** The ID of a container; a prefix only has to be unique among the user's. Errors: DAEMON_CONTAINER_NOT_FOUND. */
  container(reference: string): string {
    const { queries } = this.context;
    const meant = this.#anywhere(reference);
    const [first, second] =
      meant !== null && this.hasContainer(meant)
        ? [meant]
        : queries
            .tasks(null)
            .filter((one) => this.has(one.projectName))
            .filter(
              (one) =>
                one.containerName === reference ||
                (reference !== '' && one.containerId.startsWith(reference)),
            )
            .map((one) => one.containerId);
    if (first !== undefined && second === undefined) return first;
    const error =
      second === undefined ? notFound('container', reference) : ambiguousContainer(reference);
    throw meant === null
      ? error
      : this.hidden(error, queries.taskOfContainer(meant)?.projectName ?? null);
  }

  /** The user is told that an object of another project does not exist. The audit log has the truth. */
  hidden(notFound: AppError, projectName: string | null): AppError {
    const project = projectName === null || isStandalone(projectName) ? undefined : projectName;
    this.#entry.found = { project, isRefused: true };
    if (this.user.projects !== null) return notFound;
    const message = 'only an admin can change what belongs to no project';
    return new AppError({ code: 'DAEMON_NOT_PERMITTED', message, hint: 'ask an admin' });
  }

  #anywhere(reference: string): string | null {
    try {
      return findAnywhere(this.context, reference).id;
    } catch (error) {
      if (isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND')) return null;
      throw error;
    }
  }
}
