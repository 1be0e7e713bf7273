import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import { furtherImagesOf } from '../../model/services/borrowed.ts';
import type { InformedDeployment, PreparedDeployment } from '../../model/deployment.ts';
import { type ImagePolicy, policyFor } from '../../model/supply-chain/image-policy.ts';
import type { PinnedImage, ServiceVersion } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { isPullDue, pullPolicyOf } from '../../model/services/pull-policy.ts';
import type { ManagerContext } from '../context.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { startedServices } from '../projects/preflight.ts';
import {
  digestPin,
  type GateCaller,
  type ImageUse,
  isById,
  knownPinOf,
  namesOf,
  usesOf,
  withFixedReference,
} from './image-uses.ts';
import { keepOnManagers } from './keep-on-managers.ts';
import { checkScan, type ScanRule } from './scan-check.ts';
import { firstSuccess, SignatureCheck } from './signature-check.ts';

type How = {
  readonly isScanned: boolean;
  /** The definition is in the store, so nothing can be pinned any more. */
  readonly isStored: boolean;
};

/**
 * Applies the policies to the images of one command, before anything is stored (decision 0610). Errors: those of
 * `refusalOf`, with DAEMON_IMAGE_UNSIGNED, DAEMON_IMAGE_VULNERABLE and DAEMON_IMAGE_NOT_SCANNED.
 */
export class ImageGate {
  readonly #context: ManagerContext;
  readonly #policies: readonly ImagePolicy[];
  readonly #caller: GateCaller;
  readonly #signatures: SignatureCheck;
  /** The services' own images that `admit` has passed, and that are new to their services. */
  readonly #arriving: (ImageUse & { readonly pin: PinnedImage })[] = [];

  constructor(context: ManagerContext, policies: readonly ImagePolicy[], caller: GateCaller) {
    this.#context = context;
    this.#policies = policies;
    this.#caller = caller;
    const credentials = credentialsOf(caller.logins ?? []);
    this.#signatures = new SignatureCheck(context, { credentials, signal: caller.signal });
  }

  /**
   * Before a pull gives an unsigned image the name of a good one, or an image is copied to other nodes. A dry run ends
   * here, so it also scans the images that this node has.
   */
  async checkEarly(deployment: PreparedDeployment, isDryRun: boolean): Promise<void> {
    const { options } = deployment;
    const isAlone = this.#context.queries.all('node').length < 2;
    await this.#each(await this.#usesOf(deployment), async (use) => {
      const policy = pullPolicyOf(use.spec, options);
      const willPull = isAlone && (policy === 'always' || isPullDue(use.spec, options, this.#context));
      const pin = willPull && !isById(use) && use.key === 'image' ? null : use.pin;
      // It has yet to be built, or its absence is reported later.
      if (pin === null && (policy === 'never' || (isDryRun && use.spec.build !== undefined))) return;
      const isHere = pin !== null && (await this.#context.engine.images.get(pin.id)) !== null;
      await this.#check({ ...use, pin }, { isScanned: isDryRun && isHere, isStored: false });
    });
  }

  /**
   * Returns the deployment with each image that has a policy pinned to what was checked; the same one if they are.
   * Reports progress if that takes long, as a first scan does.
   */
  async *admit(
    deployment: InformedDeployment,
    { isDryRun }: { readonly isDryRun: boolean },
  ): AsyncGenerator<ChangeEvent, InformedDeployment, undefined> {
    if (isDryRun) return this.pinAsPlanned(deployment);
    const admitted = this.#pin(deployment, (use) =>
      this.#check(use, { isScanned: true, isStored: false }),
    );
    const slow = Promise.withResolvers<null>();
    const cancel = this.#context.clock.after(1_000, () => slow.resolve(null));
    if ((await Promise.race([admitted, slow.promise]).finally(cancel)) !== null) return admitted;
    const step = { kind: 'progress', id: 'Images' } as const;
    yield { ...step, status: 'working', text: 'Checking' };
    const result = await admitted;
    yield { ...step, status: 'done', text: 'Checked' };
    return result;
  }

  /** For a dry run, which checks nothing here, but must not show a deployed digest as a change. */
  pinAsPlanned(deployment: InformedDeployment): Promise<InformedDeployment> {
    const deployed = this.#context.queries
      .services(deployment.project.name)
      .flatMap((one) => furtherImagesOf(one.spec).map(({ reference }) => reference));
    return this.#pin(deployment, async ({ key, reference, pin }) =>
      key !== 'image' && deployed.some((one) => one.startsWith(`${reference}@`)) ? pin : null,
    );
  }

  async #pin(
    deployment: InformedDeployment,
    pinOf: (use: ImageUse) => Promise<PinnedImage | null>,
  ): Promise<InformedDeployment> {
    const images = { ...deployment.images };
    const [services, serviceHashes] = [
      { ...deployment.project.services },
      { ...deployment.serviceHashes },
    ];
    const deployed = new Map(
      this.#context.queries.services(deployment.project.name).map((one) => [one.name, one.image?.id]),
    );
    let isChanged = false;
    await this.#each(await this.#usesOf(deployment), async (use) => {
      const { serviceName: name } = use;
      const pin = await pinOf(use);
      if (pin === null) return;
      if (use.key === 'image') {
        isChanged ||= pin.id !== use.pin?.id || pin.digest !== use.pin.digest;
        images[name] = pin;
        if (pin.digest !== null && pin.id !== deployed.get(name)) this.#arriving.push({ ...use, pin });
        return;
      }
      const fixed = withFixedReference(services[name] ?? use.spec, use, pin);
      if (fixed === services[name]) return;
      [services[name], isChanged] = [fixed, true];
      // Without this hash, the manager uses the whole definition, with the digests.
      delete serviceHashes[name];
    });
    const project = { ...deployment.project, services };
    return isChanged ? { ...deployment, project, serviceHashes, images } : deployment;
  }

  /** Call it once the admitted deployment is stored. Returns the function that waits for its warnings. */
  keepImages(): () => Promise<ChangeEvent[]> {
    const isAlone = this.#context.queries.all('node').length < 2;
    return keepOnManagers(this.#context, isAlone ? [] : this.#arriving, this.#caller);
  }

  /** For services that are restored or started as they were deployed. */
  async checkStored(
    versions: readonly (readonly [name: string, version: Pick<ServiceVersion, 'spec' | 'image'>])[],
    { isScanned }: Pick<How, 'isScanned'>,
  ): Promise<void> {
    const uses = versions.flatMap(([name, { spec, image = null }]) => usesOf(name, spec, image));
    await this.#each(uses, async (use) => {
      const pin = use.pin ?? pinInReference(use.reference);
      await this.#check({ ...use, pin }, { isScanned, isStored: true });
    });
  }

  async #usesOf(deployment: PreparedDeployment): Promise<ImageUse[]> {
    const deployed = new Map(
      this.#context.queries.services(deployment.project.name).map((one) => [one.name, one.spec]),
    );
    const uses = startedServices(deployment).flatMap(([name, spec]) =>
      usesOf(name, spec, deployment.images?.[name] ?? null),
    );
    const withPin = async (use: ImageUse): Promise<ImageUse> => {
      if (use.key === 'image' || use.pin !== null) return use;
      const willPull = pullPolicyOf(use.spec, deployment.options) === 'always' && !isById(use);
      const known = willPull
        ? null
        : await knownPinOf(this.#context, use, deployed.get(use.serviceName));
      return { ...use, pin: known };
    };
    return Promise.all(uses.map(withPin));
  }

  /** Returns the pin of what has passed; null if no policy applies. */
  async #check(use: ImageUse, how: How): Promise<PinnedImage | null> {
    const names = await namesOf(this.#context, use);
    let pin: PinnedImage | null = null;
    for (const [policy, some] of Map.groupBy(names, (one) =>
      policyFor(this.#policies, one.repository, 'signers'),
    ))
      if (policy?.signers?.length) pin = await this.#signed(use, { policy, names: some, ...how });
    const rules = names.flatMap(({ repository }): ScanRule[] => {
      const { pattern = '', scan } = policyFor(this.#policies, repository, 'scan') ?? {};
      if (scan === undefined || scan.failOn === 'none') return [];
      return [{ ...scan, failOn: scan.failOn, pattern, repository }];
    });
    if (!how.isScanned || rules.length === 0) return pin;
    const known = pin ?? use.pin ?? (await knownPinOf(this.#context, use, undefined));
    return checkScan(this.#context, { ...use, pin: known }, { rules, caller: this.#caller });
  }

  /** One of the names must lead to a signature. */
  async #signed(
    use: ImageUse,
    {
      policy: { pattern, signers = [] },
      names,
      isStored,
    }: How & { readonly policy: ImagePolicy; readonly names: Awaited<ReturnType<typeof namesOf>> },
  ): Promise<PinnedImage> {
    const refusal = (why: string, hint: string): AppError =>
      new AppError({
        code: 'DAEMON_IMAGE_UNSIGNED',
        message: `the policy for ${pattern} refuses ${use.reference}: ${why}`,
        hint,
      });
    const { pin } = use;
    const sign = `push and sign it, and deploy that: flotilla image sign --key KEY ${names[0]?.name}`;
    if (isStored && pin === null)
      throw refusal('it was deployed without a digest, before the policy', 'flotilla compose up -d');
    if (names.every((one) => one.repository === '')) throw refusal('it is from no registry', sign);
    const attempts = names.map(
      ({ name }) =>
        () =>
          this.#signatures.signedPin({ name, pin, signers, isStored }),
    );
    try {
      const signed = await firstSuccess(attempts, this.#caller.signal);
      return pin !== null && isById(use) ? { ...pin, digest: null } : signed;
    } catch (error) {
      if (!isAppError(error) || this.#caller.signal.aborted) throw error;
      if (error.code === 'SIGNING_NOT_VERIFIED') throw refusal(error.message, sign);
      if (error.code !== 'ENGINE_PULL_NOT_FOUND')
        throw refusal(`its signature can't be checked: ${error.message}`, error.hint ?? 'try again');
      throw pin === null ? error : refusal('its registry does not have it, so it is not signed', sign);
    }
  }

  /** One after the other, so that services with the same image share its result. */
  async #each(uses: readonly ImageUse[], check: (use: ImageUse) => Promise<void>): Promise<void> {
    const problems: Diagnostic[] = [];
    for (const use of uses)
      await check(use).catch((error: unknown) => {
        this.#caller.signal.throwIfAborted();
        problems.push(problemAt(`services.${use.serviceName}.${use.key}`, error));
      });
    if (problems.length > 0) throw refusalOf(problems);
  }
}

function pinInReference(reference: string): PinnedImage | null {
  if (/^sha256:[0-9a-f]{64}$/.test(reference)) return { id: reference, digest: null };
  return reference.includes('@') ? digestPin(reference) : null;
}
