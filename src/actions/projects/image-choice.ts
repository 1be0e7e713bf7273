import { deployedServices } from '../../cluster/state/view.ts';
import type { RegistryLogin } from '../../api/image-transfers.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import type { CheckedDeployment } from '../../manager/control.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { PinnedImage, ServiceObject } from '../../model/objects.ts';
import { isSamePin } from '../../model/supply-chain/pinned-image.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { isPullDue, type PullPolicy, pullPolicyOf } from '../../model/services/pull-policy.ts';
import { newestPin } from '../../model/services/references.ts';
import { type ImageName, isNewer, type NamedImage } from '../images/node-tags.ts';
import { startedServices } from './preflight.ts';
import { type LookupParts, TagLookups } from './tag-lookups.ts';
import { possibleNodesAfter } from './possible-nodes.ts';
import { runningImage } from '../../cluster/decide/docker-clients/kept-copies.ts';
import { addedDatabaseOf } from '../../model/data/added-database.ts';

type Options = {
  /** The node on which the user has built, pulled or loaded images. */
  readonly nodeId: string;
  readonly logins?: readonly RegistryLogin[] | undefined;
  readonly signal: AbortSignal;
  /** Asks a registry only if the deployment demands it, and changes no node's images. */
  readonly isDryRun: boolean;
};

/** One service's image, and what has been found out about it. */
type Choice = {
  readonly serviceName: string;
  readonly name: ImageName;
  readonly policy: PullPolicy;
  /** The service, if it is deployed with this name of an image. */
  readonly service: ServiceObject | undefined;
  /** It keeps the digest that it has, whatever the name refers to by now. */
  readonly isKept: boolean;
  pin: PinnedImage | null;
  /** The node that has the image with this name; null if it is the deployed one, or the registry's. */
  nodeId: string | null;
};

/**
 * Chooses the image of each service of a deployment, so that all its containers get the same one
 * (decision 0223). First `fromNodes`; then, once the deployment is known to be acceptable, `fromRegistries`.
 */
export class ImageChoice {
  readonly #parts: LookupParts;
  readonly #deployment: Deployment;
  readonly #options: Options;
  readonly #lookups: TagLookups;
  readonly #isCluster: boolean;
  readonly #startedMs: number;
  readonly #deployed: readonly ServiceObject[];
  readonly #choices: readonly Choice[];
  readonly #warnings = new Map<string, ChangeEvent>();

  /** A service that has a pin in `deployment.images` gets that image, as in the restore of a backup. */
  constructor(
    parts: LookupParts,
    deployment: Deployment & Pick<PreparedDeployment, 'images'>,
    options: Options,
  ) {
    const { resolveImage } = deployment.options;
    this.#parts = parts;
    this.#startedMs = parts.clock.nowMs();
    this.#deployment = deployment;
    this.#options = options;
    this.#lookups = new TagLookups(parts, { logins: options.logins ?? [], signal: options.signal });
    this.#isCluster = parts.queries.all('node').length > 1;
    this.#deployed = parts.queries.services(deployment.project.name);
    const byName = new Map<string, ServiceObject | undefined>(
      this.#deployed.map((one) => [one.name, one]),
    );
    const keptImages = new Set(deployment.redeploy?.keptImages);
    const { run } = deployment;
    const isRun = deployment.commit !== undefined && deployment.redeploy === undefined;
    const started = new Map(startedServices(deployment));
    // A one-off container runs what its service runs.
    if (run?.of != null && keptImages.has(run.of)) {
      byName.set(run.service, byName.get(run.of));
      keptImages.add(run.service);
    }
    // A new service runs the build that is deployed, because a failed or undone one may have the tag.
    const built = deployedServices(parts.queries.view(), deployment.project.name)
      .filter(
        ({ name, spec }) =>
          spec.build !== undefined && deployment.disabledServices?.includes(name) !== true,
      )
      .filter(({ name }) => keptImages.has(name) || !started.has(name));
    this.#choices = [...started].flatMap(([serviceName, spec]) => {
      const { image: reference, platform } = spec;
      if (reference === undefined) return [];
      const name = { reference, ...(platform === undefined ? {} : { platform }) };
      const service = [byName.get(serviceName), ...(keptImages.has(serviceName) ? built : [])].find(
        (one) => one !== undefined && hasName(one, name),
      );
      const policy = isPullDue(spec, deployment.options, parts)
        ? 'always'
        : pullPolicyOf(spec, deployment.options);
      const given = deployment.images?.[serviceName];
      // Anything may have moved the tag of an added database, so only `database upgrade` follows it.
      const isHeld = isRun && policy !== 'always' && addedDatabaseOf(serviceName, spec) != null;
      const isKept =
        given !== undefined ||
        ((isHeld || keptImages.has(serviceName)) && service?.image != null) ||
        ((resolveImage ?? 'always') !== 'always' && service?.image?.digest != null);
      const pin = isKept
        ? (given ?? (service && runningImage(parts.queries.view(), service)) ?? null)
        : null;
      return { serviceName, name, policy, service, isKept, pin, nodeId: null };
    });
  }

  /** By service. A service whose image stays has the very pin that it was deployed with. */
  pins(): Record<string, PinnedImage> {
    const chosenMs = this.#startedMs;
    return Object.fromEntries(
      this.#choices.flatMap((choice) => {
        const { serviceName, pin, service } = choice;
        if (pin === null) return [];
        const had = service?.image ?? null;
        if (had === null || !isSamePin(had, pin)) choice.pin = { chosenMs, ...pin };
        else choice.pin = had.id === pin.id ? { ...had, digest: pin.digest ?? had.digest } : had;
        return [[serviceName, choice.pin]];
      }),
    );
  }

  /** The references that this node doesn't have to pull, because the nodes get them by their pins. */
  settled(): Set<string> {
    const isSettled = (one: Choice): boolean => (this.#isCluster ? one.pin !== null : one.isKept);
    const open = new Set(
      this.#choices.filter((one) => !isSettled(one)).map((one) => one.name.reference),
    );
    return new Set(this.#choices.map((one) => one.name.reference).filter((one) => !open.has(one)));
  }

  /** On a single node: the references whose tag has moved in the registry. */
  moved(): Set<string> {
    const found = this.#choices.filter(
      (one) => !one.isKept && one.nodeId === null && one.pin?.digest != null,
    );
    return new Set(found.map((one) => one.name.reference));
  }

  /** The names of new images that no registry has, by the node that has them. */
  unshared(): Map<string, string[]> {
    const isNew = ({ pin, service, nodeId }: Choice): boolean =>
      nodeId !== null && pin?.digest === null && pin.id !== service?.image?.id;
    const found = Map.groupBy(this.#choices.filter(isNew), (one) => one.nodeId ?? '');
    return new Map(
      [...found].map(([id, some]) => [id, [...new Set(some.map((one) => one.name.reference))]]),
    );
  }

  /** What the user's node and this one have with each name, unless the deployed image is newer. */
  async fromNodes(): Promise<void> {
    const nodeIds = [...new Set([this.#options.nodeId, this.#parts.nodeId])];
    const open = this.#choices.filter((one) => !one.isKept);
    await eachName(open, async (name, choices) => {
      const found = await this.#onNodes(this.#isCluster ? nodeIds : [this.#parts.nodeId], name);
      // On one machine, all services with this name of an image would share the newest one.
      const shared = newestPin(
        this.#deployed.flatMap((one) => (hasName(one, name) ? (one.image ?? []) : [])),
      );
      for (const choice of choices) Object.assign(choice, this.#best(choice, found, shared));
    });
  }

  /**
   * Asks for the tags that may have moved, and for the images that a cluster knows nothing about. Returns warnings.
   * Errors: those of `refusalOf`, if an image has to be pulled and can't be found.
   */
  async fromRegistries(checked: CheckedDeployment): Promise<ChangeEvent[]> {
    const staying = unchangedServices(checked, this.#deployed);
    const isUnknown = (one: Choice): boolean =>
      this.#isCluster && !this.#options.isDryRun && one.pin === null && !staying.has(one.serviceName);
    const asking = this.#choices.filter((one) => this.#isToRenew(one) || isUnknown(one));
    const problems: Diagnostic[] = [];
    const nodesFor =
      this.#isCluster && asking.length > 0
        ? possibleNodesAfter(checked, this.#deployment.project.name)
        : () => [];
    await eachName(asking, async (name, choices) => {
      const others = [...new Set(choices.flatMap((one) => nodesFor(one.serviceName)))];
      try {
        await this.#resolve(name, choices, others);
      } catch (error) {
        if (!isAppError(error) || this.#options.signal.aborted) throw error;
        problems.push(...(await this.#withoutRegistry(name, choices, error)));
      }
    });
    if (problems.length > 0) throw refusalOf(problems);
    return [...this.#warnings.values()];
  }

  /** Call it once the deployment is stored. */
  renewTags(): void {
    if (!this.#isCluster) return;
    const nodeIds = [this.#options.nodeId, ...this.#lookups.managers()];
    const moved = this.#choices.filter((one) => one.pin?.digest !== one.service?.image?.digest);
    for (const { name, pin } of new Map(moved.map((one) => [keyOf(one), one])).values())
      if (pin?.digest != null && !name.reference.includes('@'))
        void this.#lookups.renew(nodeIds, name, { digest: pin.digest, chosenMs: pin.chosenMs ?? 0 });
  }

  #isToRenew({ name, policy, service, isKept, pin }: Choice): boolean {
    if (isKept || (pin !== null && name.reference.includes('@'))) return false;
    // A single node pulls these in any case.
    if (!this.#isCluster && (policy === 'always' || pin === null)) return false;
    const { resolveImage } = this.#deployment.options;
    const isAsked = resolveImage === 'always' || (resolveImage === 'changed' && service === undefined);
    return policy === 'always' || (policy === 'missing' && isAsked);
  }

  async #resolve(name: ImageName, choices: readonly Choice[], others: readonly string[]): Promise<void> {
    const pulling = choices.filter((one) => one.policy === 'always' || one.policy === 'missing');
    if (pulling.length === 0)
      throw new AppError({
        code: 'DAEMON_IMAGE_NOT_FOUND',
        message: `no such image: ${name.reference}, and its pull policy is never`,
        fact: { kind: 'not-pulled' },
        hint: `build, pull or load it on a manager: flotilla pull ${name.reference}`,
      });
    const pin = await this.#lookups.inRegistry(name, { deployed: pulling[0]?.pin ?? null, others });
    for (const choice of choices) {
      const isSame = choice.pin !== null && isSamePin(choice.pin, pin);
      Object.assign(choice, { pin, nodeId: isSame ? choice.nodeId : null });
    }
  }

  /** Services keep what nodes have, unless they demand a pull. Returns the errors of those that do. */
  async #withoutRegistry(
    name: ImageName,
    choices: readonly Choice[],
    error: AppError,
  ): Promise<Diagnostic[]> {
    const isAnyUnknown = choices.some((one) => one.pin === null);
    const [found] = isAnyUnknown ? await this.#onNodes(this.#lookups.managers(), name) : [];
    return choices.flatMap((choice) => {
      if (choice.pin === null && found !== undefined) Object.assign(choice, this.#chosen(found));
      if (choice.policy === 'always') return problemAt(`services.${choice.serviceName}.image`, error);
      // It was built or loaded, and the registry doesn't know its name.
      if (choice.pin?.digest === null && error.code !== 'ENGINE_REGISTRY_DOWN') return [];
      const result =
        choice.pin === null
          ? 'nodes use their own images of this name, which may differ'
          : 'using the image that is here';
      this.#warn(name, `can't find the digest of ${name.reference} (${error.message}); ${result}`);
      return [];
    });
  }

  #best(
    choice: Choice,
    found: readonly Found[],
    shared: PinnedImage | null,
  ): Pick<Choice, 'pin' | 'nodeId'> {
    const { name, service } = choice;
    const [first] = found;
    const own = service?.image ?? null;
    if (!this.#isCluster)
      return first === undefined
        ? { pin: own?.digest === null ? own : null, nodeId: null }
        : this.#chosen(first);
    const isSwarm = this.#deployment.options.resolveImage !== undefined;
    const deployed = (isSwarm ? own : null) ?? shared;
    if (deployed === null && service === undefined)
      return first === undefined ? { pin: null, nodeId: null } : this.#chosen(first);
    const nowMs = this.#parts.clock.nowMs();
    const [newest] = found
      .filter((one) => isNewer(one, deployed, nowMs))
      .sort((a, b) => (a.ageMs ?? 0) - (b.ageMs ?? 0));
    if (newest !== undefined) return this.#chosen(newest);
    if (service !== undefined && own === null) return this.#asRunning(service, found);
    if (first?.nodeId === this.#options.nodeId && first.digest === null && first.id !== deployed?.id)
      this.#warn(
        name,
        `${name.reference} on node ${this.#parts.node(first.nodeId).hostname} is older than the deployed ` +
          'image, which stays; to deploy it, build or tag it again',
      );
    return { pin: deployed, nodeId: null };
  }

  /** An earlier release has deployed it without a pin. It only gets one that replaces none of its containers. */
  #asRunning(
    { id, projectName }: ServiceObject,
    found: readonly Found[],
  ): Pick<Choice, 'pin' | 'nodeId'> {
    const tasks = this.#parts.queries.tasks(projectName).filter((one) => one.serviceId === id);
    const same = found.find((image) =>
      tasks.every((one) => (one.status.image ?? image).id === image.id),
    );
    return same === undefined ? { pin: null, nodeId: null } : this.#chosen(same);
  }

  #chosen({ id, digest, ageMs, nodeId, architecture = '' }: Found): Pick<Choice, 'pin' | 'nodeId'> {
    // An image can have any text there.
    if (digest === null && /^\w{1,20}$/.test(architecture))
      return { pin: { id, digest, architecture }, nodeId };
    if (!this.#isCluster || digest === null) return { pin: { id, digest }, nodeId };
    // It counts from its pull, or it would take the name from what other nodes have pulled since.
    const chosenMs = ageMs === null ? 0 : this.#parts.clock.nowMs() - ageMs;
    return { pin: { id, digest, chosenMs }, nodeId };
  }

  async #onNodes(nodeIds: readonly string[], name: ImageName): Promise<Found[]> {
    const found = nodeIds.map(async (nodeId) => {
      const image = await this.#lookups.onNode(nodeId, name);
      return image === null ? [] : [{ ...image, nodeId }];
    });
    return (await Promise.all(found)).flat();
  }

  #warn({ reference }: ImageName, message: string): void {
    this.#warnings.set(reference, { kind: 'warning', code: 'DAEMON_IMAGE_NOT_RESOLVED', message });
  }
}

type Found = NamedImage & { readonly nodeId: string };

function hasName({ spec }: ServiceObject, { reference, platform }: ImageName): boolean {
  return spec.image === reference && spec.platform === platform;
}

/** The names of the deployed services whose containers the deployment keeps. */
function unchangedServices(
  { decision }: CheckedDeployment,
  deployed: readonly ServiceObject[],
): Set<string> {
  const next = new Map(
    decision.changes.flatMap((one) =>
      one.kind === 'put' && one.object.kind === 'service' ? [[one.object.id, one.object.specHash]] : [],
    ),
  );
  return new Set(
    deployed.filter((one) => (next.get(one.id) ?? one.specHash) === one.specHash).map((one) => one.name),
  );
}

function keyOf({ name }: Choice): string {
  return `${name.reference} ${name.platform}`;
}

/** Services with the same image share one question. */
async function eachName(
  choices: readonly Choice[],
  ask: (name: ImageName, choices: readonly Choice[]) => Promise<void>,
): Promise<void> {
  await Promise.all(
    [...Map.groupBy(choices, keyOf).values()].map(async (some) => some[0] && ask(some[0].name, some)),
  );
}
