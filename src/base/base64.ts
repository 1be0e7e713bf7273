/** Standard base64 (RFC 4648, section 4). Errors: if the text is not base64, which `Buffer` alone would accept. */
export function bytesFromBase64(text: string): Uint8Array {
  // NOTE: a copy, because a Buffer is written differently as JSON, and may share its memory with others.
  return new Uint8Array(Buffer.from(atob(text), 'latin1'));
}

export function base64FromBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
