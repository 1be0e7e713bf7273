import { basename, join, relative } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { base64FromBytes } from '../base/base64.ts';
import type { Project } from '../model/project.ts';
import { fileFacts, walkDir } from '../os/files.ts';
import { errorName } from '../os/libc.ts';
import { readPlainFile } from '../os/plain-file.ts';

type File = { readonly path: string; readonly base64: string; readonly mode: number };
type Bound = { readonly files: readonly File[]; readonly isPrivate: boolean };
type Places = { readonly workingDir: string; readonly except: string };

/** In base64, this is still less than the 1 MiB of a ConfigMap. */
const bytesMax = 700 * 1024;
const entriesMax = 200;

/**
 * Reads the small files and directories of a project that its services mount, by their source. One is private if it has
 * an env file, the file of a secret, or a file that not everybody may read. Nothing below `except` is read.
 */
export async function readBoundFiles(project: Project, places: Places): Promise<Map<string, Bound>> {
  const mounts = Object.values(project.services).flatMap(({ volumes = [] }) => volumes);
  const sources = new Set(mounts.flatMap(({ type, source }) => (type === 'bind' ? (source ?? []) : [])));
  const secretFiles = Object.values(project.secrets ?? {}).map((one) => one.file);
  const found = new Map<string, Bound>();
  for (const source of sources) {
    if (!isWithin(places.workingDir, source)) continue;
    const files = await filesAt(source, places.except).catch((error: unknown) => {
      if (errorName(error) === 'EACCES') return [];
      throw error;
    });
    const isPrivate = files.some(({ path, mode }) => {
      const whole = join(source, path);
      return (
        (mode & 0o004) === 0 ||
        secretFiles.includes(whole) ||
        /\.env\b|\.key$|\.pem$/.test(basename(whole))
      );
    });
    if (files.length > 0) found.set(source, { files, isPrivate });
  }
  return found;
}

/** Empty if there is too much, or anything other than directories and readable regular files. */
async function filesAt(source: string, except: string): Promise<File[]> {
  const top = await fileFacts(source);
  if (top === null) return [];
  const files: File[] = [];
  let [leftBytes, entries] = [bytesMax, 0];
  for await (const { path, kind } of top.kind === 'dir'
    ? walkDir(source)
    : [{ path: source, kind: top.kind }]) {
    if (isWithin(except, path) && !isWithin(except, source)) continue;
    entries += 1;
    if (entries > entriesMax) return [];
    if (kind === 'dir') continue;
    const read = kind === 'file' ? readPlainFile(path, { maxBytes: leftBytes }) : null;
    // Kubernetes keeps names that start with two dots for itself.
    if (read?.kind !== 'file' || relative(source, path).startsWith('..')) return [];
    leftBytes -= read.content.length;
    const mode = (await fileFacts(path))?.mode ?? 0;
    files.push({ path: relative(source, path), base64: base64FromBytes(read.content), mode });
  }
  return files;
}
