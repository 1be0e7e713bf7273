export type PemContents = { readonly certificates: readonly string[]; readonly keys: readonly string[] };

/** The certificates and private keys in a text, each with plain line ends. Anything around them is left out. */
export function pemContentsOf(text: string): PemContents {
  const certificates: string[] = [];
  const keys: string[] = [];
  let block: string[] = [];
  for (const line of text.replaceAll('-----BEGIN ', '\n$&').split(/[\r\n]+/)) {
    const trimmed = line.trim();
    if (trimmed.startsWith('-----BEGIN ')) block = [trimmed];
    else if (block.length > 0 && trimmed !== '') block.push(trimmed);
    if (block.length === 0 || !trimmed.startsWith('-----END ')) continue;
    if (block[0] === '-----BEGIN CERTIFICATE-----') certificates.push(`${block.join('\n')}\n`);
    else if (block[0]?.endsWith('PRIVATE KEY-----') === true) keys.push(`${block.join('\n')}\n`);
    block = [];
  }
  return { certificates, keys };
}
