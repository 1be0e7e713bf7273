import { projectLabel, serviceLabel } from '../../model/services/compose-labels.ts';
import { AppError } from '../../base/app-error.ts';
import { isContainerId } from '../../model/services/borrowed.ts';
import { randomHexId } from '../../base/ids.ts';
import type { ImageConfig } from '../../model/container.ts';
import type { ContainerSpec, InjectedFile } from '../../model/container-spec.ts';
import { removeTree } from '../../os/files.ts';
import { mountMemory } from '../../os/memory-dir.ts';
import { listMounts } from '../../os/mount.ts';
import {
  isOnTmpfs,
  makeDirSync,
  removeTreeSync,
  setOwnerAndMode,
  writeFresh,
  replaceFileSync,
} from '../../os/sync-files.ts';
import { anonymousLabel, ownerLabel, slotLabel, targetLabel } from '../volume/local-volumes.ts';
import { destroyRun } from './clear-run.ts';
import type { EngineContext } from './engine-context.ts';
import { newManagedContainer } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import { commandLine, normalizePath } from './process.ts';
import { encodeSpec } from './stored-spec.ts';
import type { StoredState } from './stored-state.ts';

const secretsBytesMax = 256 * 1024 * 1024;

/**
 * How a new container is added to the others: `begin` registers and launches it, `forget` removes it again.
 */
export type Registration = {
  readonly begin: (container: ManagedContainer) => Promise<void>;
  readonly forget: () => void;
  /** Whether an anonymous volume belongs to another container. One that only mounts it doesn't count. */
  readonly isOwned: (volumeName: string) => boolean;
};

/**
 * Creates a container: directory, state `creating`, volumes, files, the runtime's process, and finally the
 * state `ready`. After a failure or a crash of the daemon, nothing is left (at the latest after the next
 * `open`).
 *
 * Files are not synced to disk: if the machine crashes immediately afterwards, the next `open` removes the
 * rest, and the manager, whose store is on disk by then, has the container created again. Partially written
 * files are detected.
 */
export async function createContainer(
  context: EngineContext,
  id: string,
  wanted: ContainerSpec,
  registration: Registration,
): Promise<ManagedContainer> {
  const { layout, failpoint } = context;
  if (!isContainerId(id))
    throw new AppError({
      code: 'ENGINE_CONTAINER_SPEC',
      message: `${JSON.stringify(id)} is not a valid container ID: it must be 64 hexadecimal characters`,
    });
  checkContainerName(wanted.name);
  const image = await context.rootfs.image(wanted.imageId ?? wanted.image);
  if (image === null)
    throw new AppError({
      code: 'ENGINE_IMAGE_MISSING',
      message: `container ${wanted.name}: the image ${wanted.image} is not on this node`,
      hint: `pull ${wanted.image} first`,
    });
  commandLine(wanted, image.config);
  const inherited = await inheritableVolumes(context, wanted, {
    image: image.config,
    isOwned: registration.isOwned,
  });
  const { spec, state } = withAnonymousVolumes(context, wanted, {
    image: { id: image.id, config: image.config },
    inherited,
  });
  const container = newManagedContainer(id, spec, state);
  failpoint('create:begin');
  try {
    makeDirSync(layout.container(id));
    failpoint('create:dir');
    // Without a saved state, only volumes that are listed nowhere else would be lost.
    if (state.anonymousVolumes.length > 0) replaceFileSync(layout.state(id), JSON.stringify(state));
    failpoint('create:state');
    writeFresh(layout.spec(id), encodeSpec(spec));
    failpoint('create:spec');
    await makeParts(context, container, registration.begin);
    // Inherited volumes belong to this container from here on; after an earlier failure, they stay available
    // for the next attempt.
    const used = new Set([
      ...container.spec.mounts.flatMap((one) => (one.kind === 'volume' ? [one.volumeName] : [])),
      ...state.imageVolumes.map((one) => one.volumeName),
    ]);
    container.state = {
      ...container.state,
      phase: 'ready',
      anonymousVolumes: [
        ...state.anonymousVolumes,
        ...[...inherited.values()].filter((name) => used.has(name)),
      ],
    };
    replaceFileSync(layout.state(id), JSON.stringify(container.state));
    context.disk.add([layout.spec(id), layout.state(id), layout.container(id), layout.containers]);
    failpoint('create:ready');
    return container;
  } catch (error) {
    await undo(context, container, registration.forget);
    throw error;
  }
}

/** Errors: ENGINE_CONTAINER_NAME. */
export function checkContainerName(
  name: string,
  code: AppError['code'] = 'ENGINE_CONTAINER_NAME',
): void {
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,253}$/.test(name))
    throw new AppError({
      code,
      message: `Invalid container name (${name})`,
      fact: { kind: 'bad-container-name' },
      hint: 'use letters, digits, "_", "." and "-", starting with a letter or digit',
    });
}

async function makeParts(
  context: EngineContext,
  container: ManagedContainer,
  begin: Registration['begin'],
): Promise<void> {
  const slot = container.spec.labels[slotLabel];
  const { [projectLabel]: project, [serviceLabel]: service } = container.spec.labels;
  const owner = project !== undefined && {
    [ownerLabel]: `${project}/${service}/${slot?.split('/')[1]}`,
  };
  const targets = new Map(
    [
      ...container.spec.mounts.flatMap((one) =>
        one.kind === 'volume' ? [{ volumeName: one.volumeName, target: one.target }] : [],
      ),
      ...container.state.imageVolumes,
    ].map((one) => [one.volumeName, normalizePath(one.target)]),
  );
  for (const name of container.state.anonymousVolumes) {
    const labels =
      slot === undefined
        ? { [anonymousLabel]: '' }
        : { [anonymousLabel]: '', [slotLabel]: slot, [targetLabel]: targets.get(name) ?? '', ...owner };
    await context.volumes.create({ name, driver: 'local', labels, options: {} });
  }
  context.failpoint('create:volumes');
  writeFiles(context, container, () => true);
  context.failpoint('create:files');
  await begin(container);
}

async function undo(
  context: EngineContext,
  container: ManagedContainer,
  forget: () => void,
): Promise<void> {
  const { layout } = context;
  await destroyRun(context, container.id);
  await context.rootfs.remove(container.id);
  removeTreeSync(layout.secrets(container.id));
  await removeTree(layout.container(container.id));
  // NOTE: while the container is registered, it counts as a user of its volumes.
  forget();
  for (const name of container.state.anonymousVolumes)
    await context.volumes
      .remove(name)
      .catch((error: unknown) =>
        context.log.warn('engine.undo-volume', { volume: name, error: String(error) }),
      );
}

/**
 * The anonymous volumes of the slot's previous container, by target: as in Compose, its replacement uses
 * them. They are not available while that container exists.
 */
async function inheritableVolumes(
  context: EngineContext,
  wanted: ContainerSpec,
  { image, isOwned }: Pick<Registration, 'isOwned'> & { readonly image: ImageConfig },
): Promise<ReadonlyMap<string, string>> {
  const slot = wanted.labels[slotLabel];
  const takesAny =
    image.volumes.length > 0 ||
    wanted.mounts.some((one) => one.kind === 'volume' && one.volumeName === '');
  if (slot === undefined || !takesAny) return new Map();
  const left = (await context.volumes.list())
    .filter((one) => one.labels[slotLabel] === slot && !isOwned(one.name))
    .sort((a, b) => a.createdMs - b.createdMs);
  return new Map(left.map((one) => [one.labels[targetLabel] ?? '', one.name]));
}

/**
 * Creates an anonymous volume for each mount without a name, and for each volume of the image whose target
 * has no other mount.
 */
function withAnonymousVolumes(
  context: EngineContext,
  wanted: ContainerSpec,
  of: { readonly image: StoredState['image']; readonly inherited: ReadonlyMap<string, string> },
): { readonly spec: ContainerSpec; readonly state: StoredState } {
  const anonymous: string[] = [];
  const { image, inherited } = of;
  const volumeAt = (target: string): string => inherited.get(normalizePath(target)) ?? fresh();
  const fresh = (): string => {
    const name = randomHexId(context.random);
    anonymous.push(name);
    return name;
  };
  const mounts = wanted.mounts.map((one) =>
    one.kind === 'volume' && one.volumeName === '' ? { ...one, volumeName: volumeAt(one.target) } : one,
  );
  const covered = new Set(mounts.map((one) => normalizePath(one.target)));
  const places = new Set(image.config.volumes.map(normalizePath));
  const imageVolumes = [...places]
    .filter((target) => !covered.has(target))
    .map((target) => ({ volumeName: volumeAt(target), target }));
  return {
    spec: { ...wanted, mounts },
    state: {
      version: 1,
      phase: 'creating',
      createdMs: context.clock.nowMs(),
      image,
      anonymousVolumes: anonymous,
      imageVolumes,
      run: null,
    },
  };
}

/** Writes the content of injected files to where they will be mounted from. */
function writeFiles(
  context: EngineContext,
  container: ManagedContainer,
  isWanted: (file: InjectedFile) => boolean,
): void {
  const { layout } = context;
  if (container.spec.files.some((file) => !file.isSecret)) makeDirSync(layout.files(container.id));
  if (container.spec.files.some((file) => file.isSecret)) {
    ensureSecretsInMemory(context);
    makeDirSync(layout.secrets(container.id));
  }
  container.spec.files.forEach((file, index) => {
    if (!isWanted(file)) return;
    const path = file.isSecret ? layout.secret(container.id, index) : layout.file(container.id, index);
    writeFresh(path, file.content);
    setOwnerAndMode(path, { uid: file.uid, gid: file.gid }, file.mode);
  });
}

/** Secrets are never written to disk: if the run directory is on a disk, a tmpfs is mounted for them. */
function ensureSecretsInMemory(context: EngineContext): void {
  const { secretsRoot } = context.layout;
  if (isOnTmpfs(secretsRoot) || listMounts().some((one) => one.target === secretsRoot)) return;
  mountMemory(secretsRoot, { mode: 0o700, sizeBytesMax: secretsBytesMax });
}

/** After a reboot, the caller restores the secrets by creating the existing container again. */
export function restoreSecrets(
  context: EngineContext,
  container: ManagedContainer,
  spec: ContainerSpec,
): void {
  if (container.missingSecrets.length === 0) return;
  const files = container.spec.files.map((file) =>
    file.isSecret
      ? (spec.files.find((one) => one.isSecret && one.target === file.target) ?? file)
      : file,
  );
  container.spec = { ...container.spec, files };
  writeFiles(context, container, (file) => file.isSecret);
  container.missingSecrets = [];
}
