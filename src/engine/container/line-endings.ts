import { basename, dirname, resolve } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { errorName } from '../../os/libc.ts';
import { closeRootfs, openRootfs, programHeadInside, type Rootfs } from '../../os/rootfs.ts';
import type { ResolvedMount } from './oci-mounts.ts';
import { initTarget } from './oci-spec.ts';
import type { OciConfig } from './oci-types.ts';

type Files = { readonly root: Rootfs; readonly mountOf: (path: string) => ResolvedMount | null };

/**
 * Refuses to start a script whose interpreter's name ends with a carriage return. The kernel would only say that a file
 * is missing. Errors: ENGINE_COMMAND_NOT_FOUND.
 */
export function refuseCrlfScript(
  container: string,
  { args, env, cwd }: OciConfig['process'],
  files: Files,
): void {
  const program = args[args[0] === initTarget ? 2 : 0] ?? '';
  const dirs = program.includes('/')
    ? ['']
    : (env
        .findLast((one) => one.startsWith('PATH='))
        ?.slice(5)
        .split(':') ?? []);
  for (const dir of dirs) {
    const head = headOf(resolve(cwd, dir, program), files);
    if (head === null) continue;
    if (!/^#! *(?:\S+\/env +)?[^\s-]\S*\r\n/.test(head)) return;
    throw new AppError({
      code: 'ENGINE_COMMAND_NOT_FOUND',
      message:
        `container ${container}: the script ${JSON.stringify(program)} ` +
        'has Windows line endings (CRLF), so its interpreter is not found',
      fact: { kind: 'not-executable' },
      hint: 'save it with LF line endings; the line `* text=auto eol=lf` in .gitattributes makes Git keep them',
    });
  }
}

function headOf(path: string, { root, mountOf }: Files): string | null {
  const mount = mountOf(path);
  try {
    if (mount === null) return programHeadInside(root, path);
    if (mount.kind === 'tmpfs') return null;
    const isFile = mount.target === path;
    const inner = openRootfs(isFile ? dirname(mount.source) : mount.source);
    try {
      return programHeadInside(inner, isFile ? basename(mount.source) : path.slice(mount.target.length));
    } finally {
      closeRootfs(inner);
    }
  } catch (error) {
    // The runtime judges a file that can't be read here.
    if (errorName(error) === null) throw error;
    return '';
  }
}
