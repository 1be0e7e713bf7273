import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';

const slash = 0x2f;
const componentBytesMax = 255;

/**
 * The components of a path in an archive, without `/`, `.` and empty parts; `..` removes the previous one.
 * Errors: ENGINE_LAYER_INVALID if `..` leaves the root, for a component that is too long for Linux, and for a
 * NUL.
 */
export function cleanPath(path: Uint8Array): Uint8Array[] {
  if (path.length > limits.layerPathBytesMax)
    throw bad(path, `is longer than ${limits.layerPathBytesMax} bytes`);
  if (path.includes(0)) throw bad(path, 'contains a NUL byte');
  const parts: Uint8Array[] = [];
  for (let from = 0; from <= path.length;) {
    const found = path.indexOf(slash, from);
    const to = found < 0 ? path.length : found;
    const part = path.subarray(from, to);
    from = to + 1;
    if (part.length === 0 || (part.length === 1 && part[0] === 0x2e)) continue;
    if (part.length === 2 && part[0] === 0x2e && part[1] === 0x2e) {
      if (parts.pop() === undefined) throw bad(path, 'points outside the layer');
      continue;
    }
    if (part.length > componentBytesMax)
      throw bad(path, `has a part longer than ${componentBytesMax} bytes`);
    parts.push(part);
  }
  return parts;
}

/** The path in the layer; `.` for the root. */
export function joinPath(parts: readonly Uint8Array[]): Uint8Array {
  const separator = Uint8Array.of(slash);
  return parts.length === 0
    ? Uint8Array.of(0x2e)
    : Buffer.concat(parts.flatMap((part, index) => (index === 0 ? [part] : [separator, part])));
}

/** The path in the layer in latin1; empty for the root. */
export function latin1Path(path: Uint8Array): string {
  const text = Buffer.from(path.buffer, path.byteOffset, path.length).toString('latin1');
  const plain = text.endsWith('/') ? text.slice(0, -1) : text;
  // Nearly all paths are clean already.
  if (plain.length <= componentBytesMax && !isUnclean.test(plain)) return plain;
  const parts = cleanPath(path);
  return parts.length === 0 ? '' : pathKey(parts);
}

/** An empty part, a dot, two dots, or a NUL. */
const isUnclean = /(?:^|\/)\.{0,2}(?:\/|$)|\0/;

/** A unique string for a path with any bytes. */
export function pathKey(parts: readonly Uint8Array[]): string {
  return Buffer.from(joinPath(parts)).toString('latin1');
}

/** For messages: printable and not too long. */
export function shownPath(path: Uint8Array): string {
  return JSON.stringify(Buffer.from(path.subarray(0, 120)).toString('utf8'));
}

function bad(path: Uint8Array, what: string): AppError {
  const reason = `the path ${shownPath(path)} ${what}`;
  return new AppError({
    code: 'ENGINE_LAYER_INVALID',
    message: `the layer is corrupt or malicious: ${reason}`,
    fact: { kind: 'bad-archive', reason },
  });
}
