import tls from 'node:tls';
import { decodeSaved } from '../base/saved-text.ts';
import { errorName } from './libc.ts';
import { readPlainFile } from './plain-file.ts';
import { listDirSync } from './sync-files.ts';

/** Certificates for one registry: additional certificate authorities, and a client certificate. */
export type RegistryCertificates = {
  readonly authorities: readonly string[];
  readonly client: { readonly certificate: string; readonly key: string } | null;
};

const fileBytesMax = 1024 * 1024;

/**
 * Reads the directory `HOST[:PORT]` in Docker's certs.d: each `*.crt` is a certificate authority; a `*.cert`
 * with its `*.key` is a client certificate.
 * Source: Docker, "Verify repository client with certificates".
 */
export function readRegistryCertificates(dir: string, host: string): RegistryCertificates {
  const folder = `${dir}/${host}`;
  // NOTE: the host comes from an image name, so it must not lead to another directory.
  const names = /^[\w.:[\]-]+$/.test(host) && !/^\.+$/.test(host) ? listDirSync(folder) : [];
  const read = (name: string): string => {
    const found = readPlainFile(`${folder}/${name}`, { maxBytes: fileBytesMax });
    return found.kind === 'file' ? decodeSaved(found.content) : '';
  };
  const own = names.find((name) => name.endsWith('.cert') && names.includes(keyOf(name)));
  return {
    authorities: names
      .filter((name) => name.endsWith('.crt'))
      .map(read)
      .filter((text) => text !== ''),
    client: own === undefined ? null : { certificate: read(own), key: read(keyOf(own)) },
  };
}

function keyOf(name: string): string {
  return name.replace(/\.cert$/, '.key');
}

let isSystemTrusted = false;

export function areSystemAuthoritiesTrusted(): boolean {
  return isSystemTrusted;
}

/**
 * Also trusts this machine's certificate authorities from now on, not only Node's. Loading them takes a tenth
 * of a second, so it only happens when a certificate is unknown.
 */
export function trustSystemAuthorities(): void {
  if (isSystemTrusted) return;
  isSystemTrusted = true;
  tls.setDefaultCACertificates([
    ...new Set([...tls.getCACertificates('default'), ...tls.getCACertificates('system')]),
  ]);
}

/** Whether a connection failed because the certificate authority is unknown. */
export function isUnknownAuthority(error: unknown): boolean {
  return [
    'DEPTH_ZERO_SELF_SIGNED_CERT',
    'SELF_SIGNED_CERT_IN_CHAIN',
    'UNABLE_TO_GET_ISSUER_CERT',
    'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
    'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  ].includes(errorName(error) ?? '');
}
