import { basename, dirname } from 'node:path';
import {
  copyFromContainer,
  copyToContainer,
  inspectContainer,
  statInContainer,
} from '../api/containers.ts';
import { AppError } from '../base/app-error.ts';
import { refuseReadOnly } from '../docker/containers/read-only.ts';
import { errorName } from '../os/libc.ts';
import { packFolder, packNamed } from '../os/pack-folder.ts';
import { endOfLinks, resolvedPath, statFileSync } from '../os/sync-files.ts';
import { withEntries } from '../os/tar-entries.ts';
import { treeFacts } from '../os/tree-facts.ts';
import { unpackInto } from '../os/unpack-into.ts';
import { absolutePath } from '../base/absolute-path.ts';
import { usage } from './compose/options.ts';
import type { ApiClient, CliContext } from './context.ts';
import { refuseOnWindows } from '../os/desktop/windows.ts';

/** `CONTAINER:PATH`, or a path on the host; '-' is standard input or output. */
export type Place = { readonly container: string | null; readonly path: string };

export type Copy = {
  readonly context: CliContext;
  readonly client: ApiClient;
  readonly source: Place;
  readonly target: Place;
  readonly keepsOwner: boolean;
  readonly followsLink: boolean;
};

/**
 * Parses two paths, exactly one of which is in a container. `kind`: what the user names before the colon.
 */
export function copyPlaces(
  [from = '', to = '']: readonly string[],
  kind: 'container' | 'service',
): { readonly source: Place; readonly target: Place; readonly name: string } {
  refuseOnWindows('copying files');
  const [source, target] = [placeOf(from), placeOf(to)];
  const name = source.container ?? target.container;
  if (name === null)
    throw usage(`one of the two paths must be in a ${kind}: ${kind.toUpperCase()}:PATH`);
  if (source.container !== null && target.container !== null)
    throw usage(`can't copy between ${kind}s: copy to the host first`);
  return { source, target, name };
}

/** Returns the number of bytes of the archive that was transferred. Errors: CLI_COPY_TARGET, CLI_FILE_*. */
export async function copyFiles(copy: Copy): Promise<number> {
  return copy.target.container === null ? await fromContainer(copy) : await toContainer(copy);
}

/** A name before the first colon is a container, unless it looks like a path. */
function placeOf(text: string): Place {
  const cut = text.indexOf(':');
  if (text.startsWith('/') || text.startsWith('.') || cut < 1) return { container: null, path: text };
  return { container: text.slice(0, cut), path: text.slice(cut + 1) || '/' };
}

/** Where a path leads, on the host or in a container. */
type Destination = {
  readonly kind: 'dir' | 'file' | 'symlink' | 'other' | 'missing';
  /** With links resolved, also if nothing is there yet. */
  readonly path: string;
};

/** `follow`: also a link at the end. */
type Find = (path: string, options: { readonly follow: boolean }) => Promise<Destination>;

type Target = {
  /** An existing directory. */
  readonly dir: string;
  /** The name of the copy in it; '.' if the contents of a directory go into it. */
  readonly name: string;
};

type Source = { readonly path: string; readonly name: string; readonly isFolder: boolean };

/**
 * The rules of `docker cp`: into an existing directory, otherwise under the new name in one. Links are followed,
 * never replaced, and only files are overwritten.
 */
async function targetOf(source: Source, path: string, find: Find): Promise<Target> {
  const found = await find(path.replace(/(?!^)\/+$/, ''), { follow: true });
  if (found.kind === 'dir') return await targetIn(found.path, source, find);
  if (found.kind === 'other') throw refused(`${path} is neither a directory nor a regular file`);
  const isFile = found.kind === 'file';
  if (isFile && source.isFolder) throw refused(`can't copy a directory to the file ${path}`);
  if (path.endsWith('/') && !source.isFolder)
    throw refused(isFile ? `${path} is not a directory` : `the directory ${path} does not exist`);
  const dir = dirname(found.path);
  if ((await find(dir, { follow: true })).kind !== 'dir')
    throw refused(`the directory ${dir} does not exist`);
  return { dir, name: basename(found.path) };
}

/** In an existing directory, a directory never replaces anything else, nor the other way round. */
async function targetIn(dir: string, source: Source, find: Find): Promise<Target> {
  if (source.isFolder && /(^|\/)\.$/.test(source.path)) return { dir, name: '.' };
  const { name, isFolder } = source;
  const { kind } = await find(`${dir}/${name}`, { follow: false });
  checkReplacement(kind, `${dir}/${name}`, isFolder);
  return { dir, name };
}

function checkReplacement(kind: Destination['kind'], path: string, isFolder: boolean): void {
  if (kind === 'missing' || isFolder === (kind === 'dir')) return;
  throw refused(
    isFolder
      ? `${path} is not a directory: it can't be replaced with one`
      : `${path} is a directory: it can't be replaced with a file`,
  );
}

function refused(message: string): AppError {
  return new AppError({ code: 'CLI_COPY_TARGET', message });
}

async function toContainer(copy: Copy): Promise<number> {
  const { context, client, source, target, followsLink, keepsOwner } = copy;
  const name = target.container ?? '';
  const owner = keepsOwner ? { asUser: true } : {};
  const find: Find = async (path, { follow }) =>
    await client.call(statInContainer, { name, path, follow });
  const send = async (path: string, archive: Parameters<typeof sendArchive>[2]): Promise<number> => {
    if (context.isCalledDocker === true)
      refuseReadOnly(await client.call(inspectContainer, { name }), path);
    return await sendArchive(client, { name, path, ...owner }, archive);
  };
  if (source.path === '-') {
    const { kind, path } = await find(target.path, { follow: true });
    if (kind !== 'dir')
      throw refused(`${target.path} must be an existing directory to unpack an archive into`);
    return await send(path, context.stdin);
  }
  const given = absolutePath(source.path, context.cwd);
  const isThrough = followsLink || /\/\.?$/.test(source.path);
  const { path, kind } = findOnHost(given.replace(/(?!^)\/+$/, ''), { follow: isThrough });
  if (kind === 'missing') throw unreadable(`${source.path} does not exist`);
  const isFolder = kind === 'dir';
  if (!isFolder && source.path.endsWith('/')) throw unreadable(`${source.path} is not a directory`);
  const from = { path: source.path, name: nameOf(source.path, path), isFolder };
  const { dir, name: as } = await targetOf(from, target.path, find);
  const archive =
    as === '.'
      ? packFolder(path, { isImage: keepsOwner })
      : packNamed(path, as, { hasOwners: keepsOwner });
  return await send(dir, archive);
}

/** The name that the user knows, even if it is that of a link; otherwise that of the directory. */
function nameOf(given: string, resolved: string): string {
  const name = basename(given);
  return name === '' || name === '.' || name === '..' ? basename(resolved) || '.' : name;
}

function unreadable(message: string): AppError {
  return new AppError({ code: 'CLI_FILE_UNREADABLE', message });
}

function findOnHost(path: string, { follow }: { readonly follow: boolean }): Destination {
  try {
    const facts = follow ? statFileSync(path) : null;
    if (facts === null) {
      const end = follow ? endOfLinks(path) : path;
      return { kind: kindOnHost(end), path: end };
    }
    const resolved = resolvedPath(path);
    // NOTE: a path in /proc may lead to a file that has no name anymore.
    const isPlain = resolved !== null && (facts.isDirectory || facts.isFile);
    const kind = facts.isDirectory ? 'dir' : 'file';
    return { kind: isPlain ? kind : 'other', path: resolved ?? path };
  } catch (error) {
    if (errorName(error) === 'ELOOP') throw refused(`${path} is a link that leads back to itself`);
    throw error;
  }
}

/** Of the path itself, even if it is a link. */
function kindOnHost(path: string | Buffer): Destination['kind'] {
  try {
    const { kind } = treeFacts.facts(Buffer.from(path));
    return kind === 'dir' || kind === 'file' || kind === 'symlink' ? kind : 'other';
  } catch (error) {
    if (errorName(error) === 'ENOENT' || errorName(error) === 'ENOTDIR') return 'missing';
    throw error;
  }
}

/** Unpacks an archive into a directory of a container. Returns its size. */
export async function sendArchive(
  client: ApiClient,
  to: { readonly name: string; readonly path: string; readonly asUser?: boolean },
  archive: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<number> {
  const counter = { bytes: 0 };
  await client.call(copyToContainer, { ...to, body: counted(archive, counter) });
  return counter.bytes;
}

async function* counted(
  archive: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  counter: { bytes: number },
): AsyncGenerator<Uint8Array> {
  for await (const piece of archive) {
    counter.bytes += piece.length;
    yield piece;
  }
}

async function fromContainer(copy: Copy): Promise<number> {
  const { context, client, source, target, followsLink } = copy;
  const name = source.container ?? '';
  const call = { name, path: source.path, follow: followsLink || /\/\.?$/.test(source.path) };
  const facts = await client.call(statInContainer, call);
  const isFolder = facts.kind === 'dir';
  if (facts.kind === 'missing' || (!isFolder && source.path.endsWith('/')))
    throw new AppError({
      code: 'CLI_NO_SUCH_OBJECT',
      message: `container ${name} has no ${facts.kind === 'missing' ? '' : 'directory '}${source.path}`,
      fact:
        facts.kind === 'missing'
          ? { kind: 'path-missing', container: name, path: source.path }
          : undefined,
    });
  const from = { path: source.path, name: nameOf(source.path, facts.path), isFolder };
  if (target.path === '-') {
    const archive = client.bytes(copyFromContainer, { ...call, as: from.name });
    for await (const piece of archive) await context.out.write(piece);
    return 0;
  }
  const find: Find = async (path, options) => findOnHost(path, options);
  const { dir, name: as } = await targetOf(from, absolutePath(target.path, context.cwd), find);
  return await unpack(client.bytes(copyFromContainer, { ...call, as }), { ...copy, dir });
}

async function unpack(
  archive: AsyncIterable<Uint8Array>,
  { dir, keepsOwner }: Copy & { readonly dir: string },
): Promise<number> {
  const counter = { bytes: 0 };
  // NOTE: `tar` would also replace a link to a directory, anywhere below the target.
  const checked = withEntries(archive, ({ path, isFolder }) => {
    const place = Buffer.concat([Buffer.from(`${dir}/`), path]);
    checkReplacement(kindOnHost(place), place.toString(), isFolder);
  });
  const problem = await unpackInto(dir, counted(checked, counter), { hasOwners: keepsOwner });
  if (problem === null) return counter.bytes;
  throw new AppError({
    code: 'CLI_FILE_UNWRITABLE',
    message: `${dir} can't be written: ${problem}`,
  });
}
