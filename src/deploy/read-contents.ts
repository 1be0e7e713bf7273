import { AppError } from '../base/app-error.ts';
import { base64FromBytes } from '../base/base64.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { limits } from '../base/limits.ts';
import { configKeysOf, secretKeysOf } from '../model/ingress/routes.ts';
import type { ConfigSource, SecretSource, Service } from '../model/project.ts';
import type { Loaded } from '../spec/input.ts';
import { whyUnread } from '../spec/unread-file.ts';
import type { Reader } from './read-project.ts';

type Readable = Loaded & Pick<Reader, 'readData'>;

/** Encoded in base64, this still fits into one request. */
const contentsBytesMax = limits.requestBytesMax / 2;

type Contents = {
  readonly secretData: Record<string, string>;
  readonly configData: Record<string, string>;
  readonly problems: readonly Diagnostic[];
};

/**
 * Reads every secret and config that the services use and that is not external, as base64. Reports all that
 * are missing at once.
 */
export function readContents(services: readonly Service[], loaded: Readable): Contents {
  const { project } = loaded;
  const problems: Diagnostic[] = [];
  let totalBytes = 0;
  const read = (
    kind: 'secret' | 'config',
    sources: Readonly<Record<string, SecretSource | ConfigSource>> | undefined,
    names: ReadonlySet<string>,
  ): Record<string, string> => {
    const contents: Record<string, string> = {};
    for (const [name, source] of Object.entries(sources ?? {})) {
      if (source.external === true || !names.has(name)) continue;
      const own = kind === 'secret' ? loaded.secretEnvironments.get(name) : undefined;
      const found = contentOf(source, { ...loaded, environment: own ?? loaded.environment });
      if (!('bytes' in found)) {
        const key = (['file', 'environment'] as const).find((one) => source[one] !== undefined);
        const path = [`${kind}s`, name, ...(key === undefined ? [] : [key])];
        problems.push({
          severity: 'error',
          code: 'CLI_FILE_UNREADABLE',
          message: `${kind} ${name}: ${found.reason}`,
          hint: found.hint,
          ...(source.environment !== undefined && {
            fact: { kind: 'content-unset', type: kind, name, variable: source.environment },
          }),
          line: 0,
          column: 0,
          path: path.join('.'),
          ...loaded.locate(path),
        });
        continue;
      }
      totalBytes += found.bytes.length;
      if (totalBytes > contentsBytesMax)
        throw new AppError({
          code: 'BASE_LIMIT',
          message:
            `the secrets and configs of the project are larger than ${contentsBytesMax} bytes in ` +
            'total',
          hint: 'mount large files with `volumes:`',
        });
      contents[name] = base64FromBytes(found.bytes);
    }
    return contents;
  };
  return {
    secretData: read('secret', project.secrets, new Set(services.flatMap(secretKeysOf))),
    configData: read('config', project.configs, new Set(services.flatMap(configKeysOf))),
    problems,
  };
}

/** Returns the content, or why there is none. */
function contentOf(
  source: SecretSource | ConfigSource,
  loaded: Readable,
): { readonly bytes: Uint8Array } | { readonly reason: string; readonly hint: string } {
  if ('content' in source && source.content !== undefined)
    return { bytes: new TextEncoder().encode(source.content) };
  if (source.environment !== undefined) {
    const value = loaded.environment.get(source.environment);
    return value === undefined
      ? { reason: `variable ${source.environment} is not set`, hint: 'set it, or use a file' }
      : { bytes: new TextEncoder().encode(value) };
  }
  if (source.file === undefined)
    return { reason: 'it needs a file, environment or content', hint: 'add `file:`' };
  const found = loaded.readData(source.file);
  if (found.kind === 'file') return { bytes: found.content };
  const hint =
    found.kind === 'missing'
      ? 'create the file, or correct the path'
      : found.kind === 'too-large'
        ? 'mount large files with `volumes:`'
        : 'use a regular file';
  return { reason: `${source.file} ${whyUnread(found).reason}`, hint };
}
