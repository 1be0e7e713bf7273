import type { ImageBuildRequest } from '../../api/builds.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { compileIgnore, isIgnored, readIgnoreFile } from '../../base/ignore.ts';
import type { IgnoreRules } from '../../base/ignore.ts';
import {
  familiarName,
  familiarText,
  parseImageName,
  referenceText,
} from '../../base/image-reference.ts';
import { nearestWord } from '../../base/nearest.ts';
import type { Platform } from '../../base/platform.ts';
import { plainPlatform, platformName, readPlatform } from '../../base/platform.ts';
import { outlineOf } from '../../dockerfile/outline.ts';
import { parseDockerfile } from '../../dockerfile/parse.ts';
import { imageKey, planBuild } from '../../dockerfile/plan.ts';
import type { NeededImage } from '../../dockerfile/plan.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import type { NamedContext } from '../../dockerfile/stages.ts';
import type { Builder } from '../../engine/build/builder.ts';
import type { BuildRequest } from '../../engine/build/build-context.ts';
import type { ImageStore } from '../../engine/engine.ts';
import { hostPlatform } from '../../engine/image/platform.ts';
import type { BaseImage, BuildEvent, BuildPlan } from '../../model/build-plan.ts';
import type { ContainerResources } from '../../model/container-spec.ts';
import type { ImageInfo, PullProgress } from '../../model/container.ts';
import type { CredentialSource } from '../../os/registry-credentials.ts';
import { type Ask, inputsOf } from './build-dialogue.ts';

export type BuildWatch = {
  readonly onEvent: (event: BuildEvent) => void;
  readonly onPull: (reference: string, progress: PullProgress) => void;
  readonly onFinding: (finding: Diagnostic) => void;
  /** Receives the Dockerfile, if the client does not have it. */
  readonly onDockerfile: (text: string, stages: ReturnType<typeof outlineOf>) => void;
  readonly onFilesWanted: BuildRequest['onFilesWanted'];
  /** The caller's credentials for the registries of the base images. */
  readonly credentials: CredentialSource | undefined;
  /** For inputs that the order lacks; missing: it is complete. */
  readonly ask?: Ask;
  readonly guard?: BuildGuard;
  readonly signal: AbortSignal;
};

/** What limits the build of a deployer. Its checks throw. */
export type BuildGuard = {
  readonly cacheScope: string;
  readonly checkImage: (reference: string, line: number) => Promise<void>;
  readonly checkPlan: (plan: BuildPlan) => void;
};

export type BuildDependencies = { readonly builder: Builder; readonly images: ImageStore };

/**
 * Plans the build, pulls its base images, and runs it; null if it was only validated. Errors:
 * DOCKERFILE_* after all diagnostics have been reported; ENGINE_*.
 */
export async function buildImage(
  dependencies: BuildDependencies,
  order: ImageBuildRequest,
  watch: BuildWatch,
): Promise<ImageInfo | null> {
  const contexts = new Map<string, string>();
  try {
    const fetched = await fetchContexts(dependencies, order, contexts, watch);
    const text =
      order.dockerfile.text ?? fetched ?? (await readDockerfile(dependencies, order, contexts));
    if (order.dockerfile.text === undefined)
      watch.onDockerfile(text, outlineOf(parseDockerfile(text, order.dockerfile.name)));
    const imageIds = new Map<string, string>();
    const plan = await planned(dependencies, { order, text, watch }, imageIds);
    watch.guard?.checkPlan(plan);
    if (order.check === true) return null;
    refuseHostNetwork(plan, order);
    await hideIgnoredInputs(dependencies, order);
    const inputs = {
      context: contexts,
      secret: new Map(Object.entries(order.secrets ?? {})),
      ssh: new Map(Object.entries(order.sshSockets ?? {})),
    };
    for (const question of watch.ask === undefined ? [] : inputsOf(plan)) {
      if (question.about === 'login' || inputs[question.about].has(question.name)) continue;
      const value = (await watch.ask?.(question))?.value;
      if (value !== undefined) inputs[question.about].set(question.name, value);
    }
    for (const [index, reference] of (order.cacheFrom ?? []).entries())
      await importCache(dependencies, { reference, id: -1 - index, watch });
    const epoch = order.args['SOURCE_DATE_EPOCH'];
    return await dependencies.builder.build({
      plan,
      imageIdOf: (source) => imageIds.get(imageKey(source)) ?? source.reference,
      contexts,
      listed: new Set(
        Object.entries(order.contexts).flatMap(([name, one]) =>
          one.kind === 'archive' && one.isListing === true ? name : [],
        ),
      ),
      onFilesWanted: watch.onFilesWanted,
      references: order.references,
      hasInlineCache: order.hasInlineCache === true || isOn(order.args['BUILDKIT_INLINE_CACHE']),
      cacheImages: order.cacheImages ?? [],
      secrets: new Map(
        [...inputs.secret].map(([name, content]) => [name, Buffer.from(content, 'base64')]),
      ),
      sshSockets: inputs.ssh,
      extraHosts: order.extraHosts ?? [],
      shmSizeBytes: order.shmSizeBytes ?? null,
      ulimits: order.ulimits ?? [],
      resources: resourcesOf(order.resources),
      network: order.network ?? 'default',
      epochSeconds: epoch === undefined || !/^\d{1,12}$/.test(epoch) ? null : Number(epoch),
      cacheScope: watch.guard?.cacheScope,
      onEvent: watch.onEvent,
      signal: watch.signal,
    });
  } finally {
    await dependencies.builder.contexts.release([...contexts.values()]);
  }
}

/** Like the switches that BuildKit reads from build arguments. */
function isOn(argument: string | undefined): boolean {
  return /^(?:1|t|true)$/i.test(argument ?? '');
}

function withoutTag(pinned: string): string {
  const name = parseImageName(pinned);
  if (!name.ok) return pinned;
  const { domain, path, digest } = name.value;
  return referenceText({ domain, path, ...(digest === undefined ? {} : { digest }) });
}

/** Without the cache, the build only takes longer, so a failure is reported as output. */
async function importCache(
  { builder, images }: BuildDependencies,
  {
    reference,
    id,
    watch,
  }: { readonly reference: string; readonly id: number; readonly watch: BuildWatch },
): Promise<void> {
  const title = `importing cache from ${reference}`;
  const say = (text: string): void =>
    watch.onEvent({ kind: 'output', id, stream: 'stderr', text: `${text}\n` });
  watch.onEvent({ kind: 'step', id, title, state: 'started', tookMs: 0 });
  const credentials = watch.credentials === undefined ? {} : { credentials: watch.credentials };
  const { signal } = watch;
  try {
    const here = await images.get(reference);
    // NOTE: by digest, so that a local image keeps its name.
    const pinned =
      here?.id === reference
        ? reference
        : await images.pin({ reference, signal, ...credentials }).then(withoutTag, (error: unknown) => {
            if (here === null || signal.aborted) throw error;
            return here.id;
          });
    const known = await images.get(pinned);
    const image = known ?? (await images.pull({ reference: pinned, signal, ...credentials }));
    const count = await builder.importCache(image.id);
    if (count === 0) say('it carries no cache of this version');
    // The cached steps keep the layers.
    if (known === null) await images.remove(pinned, { force: true });
  } catch (error) {
    if (!isAppError(error) || signal.aborted) throw error;
    say(`continuing without it: ${error.message}`);
  }
  watch.onEvent({ kind: 'step', id, title, state: 'done', tookMs: 0 });
}

function resourcesOf(given: ImageBuildRequest['resources']): ContainerResources {
  return {
    memoryBytes: given?.memoryBytes ?? null,
    memorySwapBytes: given?.memorySwapBytes ?? null,
    memoryReservationBytes: null,
    nanoCpus: null,
    cpuShares: given?.cpuShares ?? null,
    cpuPeriodUs: given?.cpuPeriodUs ?? null,
    cpuQuotaUs: given?.cpuQuotaUs ?? null,
    cpusetCpus: given?.cpusetCpus ?? null,
    cpusetMems: given?.cpusetMems ?? null,
    pidsMax: null,
  };
}

/** A Dockerfile may not use the host's network unless the caller allows it. */
function refuseHostNetwork({ stages, file }: BuildPlan, order: ImageBuildRequest): void {
  if (order.allowsHostNetwork === true || order.network === 'host') return;
  const step = stages
    .flatMap((one) => one.steps)
    .find((one) => one.kind === 'run' && one.network === 'host');
  if (step === undefined) return;
  throw new AppError({
    code: 'ENGINE_BUILD_NOT_ALLOWED',
    message: "network.host is not allowed: a RUN instruction requests the host's network",
    hint: 'if you trust the Dockerfile, use --allow network.host',
    at: { kind: 'file', file, line: step.line, column: 1 },
  });
}

/** Returns the Dockerfile if the main context is a single file that is not an archive. */
async function fetchContexts(
  { builder }: BuildDependencies,
  order: ImageBuildRequest,
  contexts: Map<string, string>,
  { signal, ask }: BuildWatch,
): Promise<string | null> {
  let dockerfile: string | null = null;
  for (const [name, context] of Object.entries(order.contexts)) {
    if (context.kind === 'archive' && context.id !== '') contexts.set(name, context.id);
    if (context.kind !== 'remote') continue;
    const kind = sourceKind(context.url);
    if (kind === 'path')
      throw new AppError({
        code: 'ENGINE_BUILD_FETCH',
        message: `${context.url} is not a valid build context URL`,
      });
    const sshSocket =
      order.sshSockets?.['default'] ?? (await ask?.({ about: 'ssh', name: 'default' }))?.value ?? null;
    const { id, text } = await builder.contexts.fetch(
      { kind, url: context.url, keepGitDir: isOn(order.args['BUILDKIT_CONTEXT_KEEP_GIT_DIR']) },
      { signal, sshSocket },
    );
    contexts.set(name, id);
    if (name === '') dockerfile = text;
  }
  return dockerfile;
}

async function readDockerfile(
  { builder }: BuildDependencies,
  { dockerfile }: ImageBuildRequest,
  contexts: ReadonlyMap<string, string>,
): Promise<string> {
  const read = (name: string): Promise<string | null> =>
    builder.contexts.readText(contexts.get('') ?? '', name);
  // NOTE: like Docker, uses the second spelling if the first one does not exist.
  const text =
    (await read(dockerfile.name)) ??
    (dockerfile.name === 'Dockerfile' ? await read('dockerfile') : null);
  if (text !== null) return text;
  throw new AppError({
    code: 'DOCKERFILE_MISSING',
    message: `failed to read dockerfile: open ${dockerfile.name}: no such file or directory`,
    hint:
      dockerfile.name === 'Dockerfile'
        ? 'specify it with --file'
        : 'the path is relative to the root of the context',
  });
}

async function hideIgnoredInputs(
  { builder }: BuildDependencies,
  { contexts, dockerfile }: ImageBuildRequest,
): Promise<void> {
  const main = contexts[''];
  if (main?.kind !== 'archive' || main.hasIgnoredInputs !== true) return;
  const text = await builder.contexts.readText(main.id, '.dockerignore');
  const rules = compileIgnore(readIgnoreFile(text ?? ''));
  if (!rules.ok)
    throw new AppError({ code: 'ENGINE_BUILD_FILES', message: `.dockerignore: ${rules.message}` });
  const inputs = ['.dockerignore', cleanPath(`/${dockerfile.name}`).slice(1)];
  builder.contexts.hide(
    main.id,
    inputs.filter((path) => isIgnored(rules.value, path)),
  );
}

type Planning = { readonly order: ImageBuildRequest; readonly text: string; readonly watch: BuildWatch };

/** `imageIds` gets the base images, by `imageKey`. */
async function planned(
  dependencies: BuildDependencies,
  planning: Planning,
  imageIds: Map<string, string>,
): Promise<BuildPlan> {
  const { order, text, watch } = planning;
  const host = hostPlatform();
  const found = new Map<string, BaseImage>();
  const dockerfile = parseDockerfile(text, order.dockerfile.name);
  const stageNames = dockerfile.stages.flatMap(({ from }) => (from.as === null ? [] : [from.as]));
  const input = {
    dockerfile,
    args: new Map(Object.entries(order.args)),
    target: order.target ?? '',
    labels: order.labels,
    host: plainPlatform(host),
    platform: (order.platform ?? '') === '' ? null : wantedPlatform(order.platform ?? '', host),
    contexts: new Map(
      Object.entries(order.contexts).flatMap(([name, one]): [string, NamedContext][] =>
        name === '' ? [] : [[name, one.kind === 'image' ? one : { kind: 'files' }]],
      ),
    ),
    ignored: ignoredBy(order.contexts['']),
    ignoreCache: (stage: string): boolean =>
      order.noCache === true || order.noCacheStages?.includes(stage) === true,
    images: found,
  };
  for (;;) {
    const result = planBuild(input);
    if (result.kind !== 'need') result.diagnostics.forEach(watch.onFinding);
    if (result.kind === 'planned') return result.plan;
    if (result.kind === 'failed') throw firstError(result.diagnostics, input.dockerfile.diagnostics);
    await Promise.all(
      result.images.map(async (needed) => {
        const { id, base } = await baseImage(dependencies, needed, { ...planning, stageNames });
        imageIds.set(imageKey(needed), id);
        found.set(imageKey(needed), base);
      }),
    );
  }
}

function ignoredBy(context: ImageBuildRequest['contexts'][string] | undefined): IgnoreRules | null {
  const rules = context?.kind === 'archive' ? compileIgnore(context.ignored ?? []) : null;
  return rules?.ok === true ? rules.value : null;
}

/** `parsing`: errors in the syntax of the file, not in its meaning. */
export function firstError(
  diagnostics: readonly Diagnostic[],
  parsing: readonly Diagnostic[],
): AppError {
  const first = diagnostics.find((one) => one.severity === 'error');
  if (first === undefined) throw new Error('a plan fails for a reason');
  const { code, hint, line, column } = first;
  const message =
    parsing.includes(first) && line > 0
      ? `dockerfile parse error on line ${line}: ${first.message}`
      : first.message;
  return new AppError({
    code,
    message,
    hint,
    ...(line === 0 ? {} : { at: { kind: 'file', file: first.file ?? '', line, column } }),
  });
}

function wantedPlatform(text: string, host: Platform): Platform {
  const platform = readPlatform(text, host);
  if (platform.ok) return plainPlatform(platform.value);
  throw new AppError({
    code: 'ENGINE_IMAGE_PLATFORM',
    message: platform.message,
    hint: 'write it as linux/amd64',
  });
}

/** The local name or ID of another service's image, of which no registry has a newer one; otherwise null. */
function builtImage({ contexts }: ImageBuildRequest, reference: string): string | null {
  for (const one of Object.values(contexts)) {
    if (one.kind !== 'image' || one.isBuilt !== true) continue;
    const name = parseImageName(one.reference);
    if (one.reference === reference || (name.ok && referenceText(name.value) === reference))
      return one.id ?? reference;
  }
  return null;
}

async function baseImage(
  { builder, images }: BuildDependencies,
  { reference, platform, at }: NeededImage,
  { order, watch, stageNames }: Planning & { readonly stageNames: readonly string[] },
): Promise<{ readonly id: string; readonly base: BaseImage }> {
  const name = parseImageName(reference);
  const shown = name.ok ? familiarText(name.value) : reference;
  const built = builtImage(order, reference);
  for (const one of new Set([reference, built ?? reference]))
    await watch.guard?.checkImage(one, at.line);
  try {
    const here = await images.get(built ?? reference);
    const fits = ({ os, architecture }: Omit<Platform, 'variant'>): boolean =>
      platformName(plainPlatform({ os, architecture, variant: '' })) ===
      platform.split('/').slice(0, 2).join('/');
    const image =
      here !== null && fits(here) && (order.pull !== true || built !== null)
        ? here
        : await images.pull({
            reference,
            platform,
            // The name must not move to an image of another platform.
            isUntagged: !fits(here ?? hostPlatform()),
            onProgress: (progress) => watch.onPull(shown, progress),
            signal: watch.signal,
            ...(watch.credentials === undefined ? {} : { credentials: watch.credentials }),
          });
    return { id: image.id, base: await builder.baseImage(image.id) };
  } catch (error) {
    if (!isAppError(error)) throw error;
    throw new AppError({
      code: error.code,
      message: `${shown}: failed to resolve source metadata: ${error.message}`,
      hint: misspeltStage(reference, stageNames, error) ?? error.hint,
      at: { kind: 'file', file: order.dockerfile.name, line: at.line, column: at.column },
      cause: error,
    });
  }
}

/** `COPY --from=bsae` asks for an image if no stage has this name. */
export function misspeltStage(
  reference: string,
  stageNames: readonly string[],
  { code }: Pick<AppError, 'code'>,
): string | undefined {
  const isMissing = code === 'ENGINE_PULL_NOT_FOUND' || code === 'ENGINE_PULL_DENIED';
  const name = parseImageName(reference);
  if (!isMissing || !name.ok) return undefined;
  const nearest = nearestWord(familiarName(name.value), stageNames);
  return nearest === undefined ? undefined : `did you mean the stage ${nearest}?`;
}
