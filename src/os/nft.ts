import { closeSync } from 'node:fs';
import { AppError } from '../base/app-error.ts';
import { errorName } from './libc.ts';
import { memoryFile } from './memory-file.ts';
import { type ChildEnd, run } from './spawn.ts';

/**
 * Runs a script with the nft command, as one transaction (4–10 ms). In: `program`, replaced in tests.
 * Errors: OS_NFT with the output of the command, or with the signal that killed it.
 */
export async function runNft(
  script: string,
  program: string = 'nft',
  flags: readonly string[] = [],
): Promise<void> {
  // NOTE: Node's pipes are sockets, which nft 1.0.8 and 1.0.9 (Ubuntu 24.04) can't read: "Not a regular
  // file".
  const rules = memoryFile('nft', script);
  const end = await run([program, ...flags, '-f', '-'], { inputFd: rules })
    .catch((cause: unknown) => {
      const code = errorName(cause);
      throw new AppError({
        code: 'OS_NFT',
        message: `the command nft could not be run: ${code ?? String(cause)}`,
        ...(code === 'ENOENT' ? { hint: 'apt-get install nftables' } : {}),
        cause,
      });
    })
    .finally(() => closeSync(rules));
  if (end.code !== 0)
    throw new AppError({
      code: 'OS_NFT',
      message: `${howItEnded(end)}${wordsOf(end.stderr)}`,
      fact: end.signal === null ? { kind: 'rules-refused' } : undefined,
    });
}

/**
 * NOTE: if the command was killed, the kernel may or may not have applied the rules: the caller has to check.
 */
function howItEnded(end: ChildEnd): string {
  return end.signal === null
    ? `nft refused the rules (code ${end.code})`
    : `nft was killed by ${end.signal} before it reported whether the kernel accepted the rules`;
}

function wordsOf(stderr: string): string {
  const words = stderr.trim().slice(0, 2000);
  return words === '' ? '' : `: ${words}`;
}
