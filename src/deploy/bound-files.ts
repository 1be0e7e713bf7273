import { basename, join, relative } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { base64FromBytes } from '../base/base64.ts';
import { pathsOf } from '../model/data/mount-kinds.ts';
import type { Project } from '../model/project.ts';
import { fileFacts, walkDir } from '../os/files.ts';
import { errorName } from '../os/libc.ts';
import { readPlainFile } from '../os/plain-file.ts';

type File = { readonly path: string; readonly base64: string; readonly mode: number };
type Unread = { readonly whyNot: string };
type Bound =
  | { readonly name: string; readonly files: readonly File[]; readonly isPrivate: boolean }
  | Unread;
type Places = { readonly workingDir: string; readonly except: string };

/** In base64, this is still less than the 1 MiB of a ConfigMap. */
const bytesMax = 700 * 1024;
const entriesMax = 200;

/**
 * Reads the small files and directories of a project that its services mount, by their source. One is private if it has
 * an env file, the file of a secret, or a file that not everybody may read. Nothing below `except` is read.
 */
export async function readBoundFiles(project: Project, places: Places): Promise<Map<string, Bound>> {
  const sources = new Set(Object.values(project.services).flatMap(pathsOf));
  const secretFiles = Object.values(project.secrets ?? {}).map((one) => one.file);
  const found = new Map<string, Bound>();
  for (const source of sources) {
    const files = isWithin(places.workingDir, source)
      ? await filesAt(source, places.except).catch((error: unknown) => {
          if (errorName(error) === 'EACCES') return { whyNot: "it can't be read" };
          throw error;
        })
      : { whyNot: 'it is outside of the project' };
    if ('whyNot' in files) {
      found.set(source, files);
      continue;
    }
    const isPrivate = files.some(({ path, mode }) => {
      const whole = join(source, path);
      return (
        (mode & 0o004) === 0 ||
        secretFiles.includes(whole) ||
        /\.env\b|\.key$|\.pem$/.test(basename(whole))
      );
    });
    found.set(source, { name: relative(places.workingDir, source), files, isPrivate });
  }
  return found;
}

async function filesAt(source: string, except: string): Promise<File[] | Unread> {
  const top = await fileFacts(source);
  if (top === null) return { whyNot: 'it does not exist' };
  const files: File[] = [];
  let [leftBytes, entries] = [bytesMax, 0];
  for await (const { path, kind } of top.kind === 'dir'
    ? walkDir(source)
    : [{ path: source, kind: top.kind }]) {
    if (isWithin(except, path) && !isWithin(except, source)) continue;
    entries += 1;
    if (entries > entriesMax) return { whyNot: `it has more than ${entriesMax} entries` };
    if (kind === 'dir') continue;
    if (kind !== 'file') return { whyNot: `${path} is a link or a special file` };
    if (relative(source, path).startsWith('..'))
      return { whyNot: `Kubernetes reserves the name of ${path}` };
    const read = readPlainFile(path, { maxBytes: leftBytes });
    if (read.kind !== 'file')
      return { whyNot: `it has more than ${bytesMax / 1024} KiB, or can't be read` };
    leftBytes -= read.content.length;
    const mode = (await fileFacts(path))?.mode ?? 0;
    files.push({ path: relative(source, path), base64: base64FromBytes(read.content), mode });
  }
  return files.length > 0 ? files : { whyNot: 'it has no files' };
}
