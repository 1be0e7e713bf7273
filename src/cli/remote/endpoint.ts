import { X509Certificate } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { ensureDir, readSavedIfThere, removeTree, writeFileWhole } from '../../os/files.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { httpsUrlOf, sshTargetOf } from './address.ts';
import { caFileOf } from './contexts.ts';

/** Reads the value of `context create --docker`. `ca`: certificates, as PEM. Errors: CLI_USAGE, CLI_CONTEXT. */
export async function endpointOf(
  given: string,
  cwd: string,
): Promise<{ readonly host: string; readonly ca: string | null }> {
  const pairs = given.split(',').map((one) => /^(host|ca)=(.+)$/s.exec(one));
  const values = new Map(pairs.map((one) => [one?.[1], one?.[2]]));
  const [host, caFile] = [values.get('host'), values.get('ca')];
  if (host === undefined || pairs.includes(null) || values.size < pairs.length)
    throw usage(
      '--docker takes host=ssh://USER@HOST, or host=https://HOST:PORT with an optional ,ca=FILE',
    );
  if (caFile === undefined) {
    if (host.startsWith('https://')) httpsUrlOf(host, 'the host');
    else if (!host.startsWith('unix://')) sshTargetOf(host, 'the host');
    return { host, ca: null };
  }
  if (!/^(https|tcp):\/\//.test(host)) throw usage('ca= only applies to host=https://HOST:PORT');
  const { hostname, port } = httpsUrlOf(host.replace(/^tcp:/, 'https:'), 'the host');
  // In this form, Docker's own clients can use the context, too.
  return {
    host: `tcp://${hostname}:${port || 443}`,
    ca: await readCertificates(resolve(cwd, caFile)),
  };
}

/** Only the certificates: the file may also contain a key. */
async function readCertificates(path: string): Promise<string> {
  const content = await readSavedIfThere(path);
  try {
    const found = content?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [''];
    return found.map((one) => new X509Certificate(one).toString()).join('');
  } catch (cause) {
    throw new AppError({
      code: 'CLI_CONTEXT',
      message: `${path} ${content === null ? 'does not exist' : 'is not a certificate in PEM format'}`,
      hint: "name the certificate of the server's CA, or that of the server itself",
      cause,
    });
  }
}

export async function storeCa(env: CliContext['env'], name: string, ca: string | null): Promise<void> {
  const path = caFileOf(env, name);
  if (ca === null) return removeTree(path);
  await ensureDir(dirname(path), 0o700);
  await writeFileWhole(path, ca);
}
