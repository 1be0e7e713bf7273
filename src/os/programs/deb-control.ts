import { readFile } from 'node:fs/promises';
import { zstdDecompressSync } from 'node:zlib';
import { run } from '../spawn.ts';
import { entriesOfTar } from '../tar-entries.ts';

const signature = '!<arch>\n';
const headerBytes = 60;
const controlBytesMax = 16 << 20;

/** Returns the fields of a Debian package's control file. It only needs dpkg if somebody has repacked the file. */
export async function readDebControl(path: string): Promise<Partial<Record<string, string>>> {
  const packed = memberOf(await readFile(path), 'control.tar.zst');
  const text = packed === null ? (await run(['dpkg-deb', '--field', path])).stdout : controlIn(packed);
  return Object.fromEntries(
    [...text.matchAll(/^([\w-]+): (.*)$/gm)].map(([, name, value]) => [name, value]),
  );
}

function controlIn(packed: Buffer): string {
  const tar = zstdDecompressSync(packed, { maxOutputLength: controlBytesMax });
  const { offset = 0, sizeBytes = 0 } =
    entriesOfTar(tar).find((one) => one.path.toString() === './control') ?? {};
  return tar.toString('utf8', offset, offset + sizeBytes);
}

/** Finds a member of an ar archive. Each has a header with its name at 0 and its size at 48. Source: deb(5), ar(5). */
function memberOf(archive: Buffer, name: string): Buffer | null {
  if (archive.toString('latin1', 0, signature.length) !== signature)
    throw new Error('it is no Debian package');
  for (let at = signature.length; at + headerBytes <= archive.length;) {
    const field = (from: number, to: number): string =>
      archive.toString('latin1', at + from, at + to).trim();
    const sizeBytes = Number(field(48, 58));
    if (!(sizeBytes >= 0)) return null;
    if (field(0, 16) === name) return archive.subarray(at + headerBytes, at + headerBytes + sizeBytes);
    at += headerBytes + sizeBytes + (sizeBytes % 2);
  }
  return null;
}
