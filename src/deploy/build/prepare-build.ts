import { resolve } from 'node:path';
import type { ImageBuildRequest } from '../../api/builds.ts';
import { AppError } from '../../base/app-error.ts';
import { compileIgnore, type IgnoreRules, readIgnoreFile } from '../../base/ignore.ts';
import { limits } from '../../base/limits.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import { type FoundFile, readPlainFile } from '../../os/plain-file.ts';
import { isTarHeader, tarBlockBytes, tarEnd } from '../../os/tar-header.ts';
import type { Access } from '../access.ts';
import type { BuildInput } from './build-input.ts';
import { type Archive, sendArchive } from './send-context.ts';
import { decodeSaved } from '../../base/saved-text.ts';

export type SendContext = Access & {
  readonly cwd: string;
  /** What `-` stands for, as context or Dockerfile. */
  readonly stdin: AsyncIterable<Uint8Array>;
};

type Sending = SendContext & {
  readonly sendFolder: (name: string, folder: string, rules: IgnoreRules | null) => Promise<Archive>;
};

type Context = ImageBuildRequest['contexts'][string];

/** Reads the Dockerfile and prepares the context. Errors: CLI_BUILD_CONTEXT, DOCKERFILE_MISSING. */
export async function prepareBuild(input: BuildInput, host: Sending): Promise<ImageBuildRequest> {
  const { main, dockerfile } = await mainContext(input, host);
  const others = Object.entries(input.contexts).map(
    async ([name, value]) => [name, await otherContext(name, value, host)] as const,
  );
  return {
    ...input.settings,
    dockerfile,
    contexts: { '': main, ...Object.fromEntries(await Promise.all(others)) },
  };
}

async function mainContext(
  input: BuildInput,
  host: Sending,
): Promise<{ readonly main: Context; readonly dockerfile: ImageBuildRequest['dockerfile'] }> {
  const { context } = input;
  const inline = input.inline === null ? null : { name: 'dockerfile_inline', text: input.inline };
  if (context === '-') return await fromStdin(input, host);
  if (isAddress(context)) {
    const dockerfile =
      inline ??
      (input.dockerfile === '-'
        ? { name: 'Dockerfile', text: await textOf(host.stdin) }
        : { name: input.dockerfile ?? 'Dockerfile' });
    return { main: { kind: 'remote', url: addressOf(context) }, dockerfile };
  }
  const folder = resolve(host.cwd, context);
  checkFolder(folder);
  const dockerfile = inline ?? (await readDockerfile(input.dockerfile, folder, host));
  const path =
    input.dockerfile === null || input.dockerfile === '-' ? null : resolve(host.cwd, input.dockerfile);
  return { main: await host.sendFolder('', folder, ignoreRules(folder, path)), dockerfile };
}

/** An archive is the context; anything else is the Dockerfile of a build without a context. */
async function fromStdin(
  input: BuildInput,
  host: SendContext,
): Promise<{ readonly main: Context; readonly dockerfile: ImageBuildRequest['dockerfile'] }> {
  if (input.dockerfile === '-')
    throw new AppError({
      code: 'CLI_USAGE',
      message: "invalid argument: can't use stdin for both build context and dockerfile",
    });
  const pieces = host.stdin[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < tarBlockBytes) {
    const next = await pieces.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const all = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => pieces };
  };
  if (isArchive(head))
    return {
      main: await sendArchive(all(), host),
      dockerfile: { name: input.dockerfile ?? 'Dockerfile' },
    };
  return {
    main: await sendArchive([tarEnd], host),
    dockerfile: { name: 'Dockerfile', text: await textOf(all()) },
  };
}

function isArchive(head: Uint8Array): boolean {
  const starts = (...bytes: number[]): boolean => bytes.every((byte, at) => head[at] === byte);
  return (
    isTarHeader(head) ||
    starts(0x1f, 0x8b) ||
    starts(0x42, 0x5a, 0x68) ||
    starts(0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00) ||
    starts(0x28, 0xb5, 0x2f, 0xfd)
  );
}

/** Messages show the file name as it was typed. */
async function readDockerfile(
  given: string | null,
  folder: string,
  { cwd, stdin }: SendContext,
): Promise<ImageBuildRequest['dockerfile']> {
  if (given === '-') return { name: 'Dockerfile', text: await textOf(stdin) };
  if (given !== null) return { name: given, text: readText(resolve(cwd, given), given) };
  const found = read(`${folder}/Dockerfile`);
  // NOTE: like Docker, uses the second spelling if the first one does not exist.
  if (found.kind !== 'missing')
    return { name: 'Dockerfile', text: textFound(found, 'Dockerfile', notNamed) };
  const small = read(`${folder}/dockerfile`);
  return {
    name: 'Dockerfile',
    text: textFound(small.kind === 'missing' ? found : small, 'Dockerfile', notNamed),
  };
}

function read(path: string): FoundFile {
  return readPlainFile(path, { maxBytes: limits.dockerfileCharsMax, isPipeAllowed: true });
}

function readText(path: string, shown: string): string {
  return textFound(read(path), shown);
}

const notNamed = 'specify it with --file';

function textFound(found: FoundFile, shown: string, hint?: string): string {
  const refuse = (why: string): never => {
    throw new AppError({
      code: 'DOCKERFILE_MISSING',
      message: `failed to read dockerfile: open ${shown}: ${why}`,
      hint,
    });
  };
  switch (found.kind) {
    case 'file':
      return decodeSaved(found.content);
    case 'missing':
      return refuse('no such file or directory');
    case 'directory':
      return refuse('it is a directory');
    case 'too-large':
      return refuse(`it has more than ${found.maxBytes} bytes`);
    case 'unreadable':
      return refuse(found.message);
  }
}

/** An ignore file for this Dockerfile takes precedence over that of the context. */
export function ignoreRules(folder: string, dockerfile: string | null): IgnoreRules | null {
  const paths = [`${dockerfile ?? `${folder}/Dockerfile`}.dockerignore`, `${folder}/.dockerignore`];
  for (const path of paths) {
    const found = read(path);
    if (found.kind === 'missing') continue;
    if (found.kind !== 'file')
      throw new AppError({ code: 'CLI_BUILD_CONTEXT', message: `${path} can't be read` });
    const rules = compileIgnore(readIgnoreFile(decodeSaved(found.content)));
    if (rules.ok) return rules.value.rules.length === 0 ? null : rules.value;
    throw new AppError({
      code: 'CLI_BUILD_CONTEXT',
      message: `${path}: ${rules.message}`,
    });
  }
  return null;
}

async function otherContext(name: string, value: string, host: Sending): Promise<Context> {
  const image = /^docker-image:\/\/(.+)$/.exec(value)?.[1];
  if (image !== undefined) return { kind: 'image', reference: image };
  const built = /^built-image:\/\/(.+)$/.exec(value)?.[1];
  if (built !== undefined) return { kind: 'image', reference: built, isBuilt: true };
  if (value.startsWith('oci-layout://'))
    throw new AppError({
      code: 'CLI_NOT_YET',
      message: `the build context ${name} is an OCI layout, which this version does not read`,
      hint: `load the image with flotilla load, and use docker-image://NAME`,
    });
  if (isAddress(value)) return { kind: 'remote', url: addressOf(value) };
  const folder = resolve(host.cwd, value);
  checkFolder(folder);
  return await host.sendFolder(name, folder, ignoreRules(folder, null));
}

function isAddress(text: string): boolean {
  return text.startsWith('github.com/') || sourceKind(text) !== 'path';
}

function addressOf(text: string): string {
  return text.startsWith('github.com/') ? `https://${text}` : text;
}

function checkFolder(folder: string): void {
  const found = readPlainFile(folder, { maxBytes: 0 });
  if (found.kind === 'missing')
    throw new AppError({
      code: 'CLI_BUILD_CONTEXT',
      message: `unable to prepare context: path "${folder}" not found`,
    });
  if (found.kind !== 'directory')
    throw new AppError({
      code: 'CLI_BUILD_CONTEXT',
      message: `unable to prepare context: ${folder} is not a directory`,
    });
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    parts.push(chunk);
    bytes += chunk.length;
    if (bytes > limits.dockerfileCharsMax)
      throw new AppError({
        code: 'CLI_BUILD_CONTEXT',
        message: `the Dockerfile on stdin has more than ${limits.dockerfileCharsMax} bytes`,
      });
  }
  return Buffer.concat(parts).toString('utf8');
}
