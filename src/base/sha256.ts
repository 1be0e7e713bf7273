import { createHash } from 'node:crypto';

/** The SHA-256 hash of a string's UTF-8 bytes (or of bytes), in hexadecimal. Pure, so brains may use it. */
export function sha256Hex(input: string | Uint8Array): string {
  return createHash('sha256').update(input).digest('hex');
}
