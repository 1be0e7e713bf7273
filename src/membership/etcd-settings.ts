import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { EtcdSettings } from '../api/swarm.ts';
import { AppError } from '../base/app-error.ts';
import { Secret } from '../base/secret.ts';
import type { EtcdAccess } from '../manager/etcd/access.ts';
import { addressText, parseNodeAddress } from '../wire/node-tls.ts';

const scheme = 'etcd://';
const clientPort = 2379;
const endpointsMax = 16;
const usualPrefix = 'flotilla';
const urlHint = 'for example: etcd://etcd1:2379,etcd2:2379,etcd3:2379/flotilla';

/** Checks what a user has given, without asking etcd. Errors: DAEMON_BAD_REQUEST, which never quotes a secret. */
export function accessOf({ url, tls, login }: EtcdSettings): EtcdAccess {
  if (login?.user === '' || login?.password === '')
    throw invalid('the user of etcd and its password must not be empty');
  return {
    ...parseEtcdUrl(url),
    tls: tls === undefined ? null : tlsOf(tls),
    login: login === undefined ? null : { user: login.user, password: new Secret(login.password) },
  };
}

/** With all ports and the prefix. */
export function urlOf({ endpoints, prefix }: Pick<EtcdAccess, 'endpoints' | 'prefix'>): string {
  return `${scheme}${endpoints.join(',')}${prefix.slice(0, -1)}`;
}

/** In: `etcd://HOST[:PORT],…[/PREFIX]`. The prefix begins and ends with a slash. */
export function parseEtcdUrl(url: string): Pick<EtcdAccess, 'endpoints' | 'prefix'> {
  // NOTE: first, because later errors quote the URL.
  if (/[@?#]/.test(url))
    throw invalid(
      'the URL of the store must not contain a user, a password or parameters',
      'use --store-user and --store-password-file',
    );
  if (!url.startsWith(scheme) || url.includes('://', scheme.length))
    throw invalid(
      `the URL of the store begins with ${scheme}, once for all endpoints and also with TLS: "${url}"`,
      urlHint,
    );
  const [hosts = '', ...names] = url.slice(scheme.length).replace(/\/$/, '').split('/');
  const endpoints = hosts.split(',').map((one) => {
    const address = parseNodeAddress(one, clientPort);
    if (address === null || !/^[\w.:-]{1,253}$/.test(address.host))
      throw invalid(`"${one}" in ${url} is not of the form HOST:PORT`, urlHint);
    return addressText(address);
  });
  if (endpoints.length > endpointsMax)
    throw invalid(`the URL of the store has more than ${endpointsMax} endpoints`);
  const prefix = names.length === 0 ? usualPrefix : names.join('/');
  if (prefix.length > 200 || !prefix.split('/').every((one) => /^[\w.-]+$/.test(one)))
    throw invalid(
      `the prefix "/${prefix}" is not a path of up to 200 letters, digits, dots, dashes and underscores`,
      urlHint,
    );
  return { endpoints: [...new Set(endpoints)], prefix: `/${prefix}/` };
}

/** When the client certificate expires; null if there is none. */
export function expiryMsOf({ tls }: EtcdAccess): number | null {
  return tls?.cert == null ? null : new X509Certificate(tls.cert).validToDate.getTime();
}

function tlsOf({ ca, certificate, privateKey }: NonNullable<EtcdSettings['tls']>): EtcdAccess['tls'] {
  if (ca !== undefined)
    decoded("etcd's CA (--store-ca) is no certificate", () => new X509Certificate(ca));
  if (certificate === undefined && privateKey === undefined)
    return { ca: ca ?? null, cert: null, key: null };
  if (certificate === undefined || privateKey === undefined)
    throw invalid(
      'a client certificate and its key belong together',
      'give both --store-cert and --store-key',
    );
  const own = decoded(
    'the client certificate (--store-cert) is no certificate',
    () => new X509Certificate(certificate),
  );
  const key = decoded('the key (--store-key) is no unencrypted private key', () =>
    createPrivateKey(privateKey),
  );
  if (!own.checkPrivateKey(key))
    throw invalid('the key (--store-key) does not belong to the client certificate (--store-cert)');
  return { ca: ca ?? null, cert: certificate, key: new Secret(privateKey) };
}

function decoded<T>(problem: string, decode: () => T): T {
  try {
    return decode();
  } catch {
    throw invalid(
      `${problem} in PEM format`,
      'the first line of a certificate has BEGIN CERTIFICATE, and that of a key PRIVATE KEY',
    );
  }
}

function invalid(message: string, hint: string = 'see docs/etcd.md'): AppError {
  return new AppError({ code: 'DAEMON_BAD_REQUEST', message, hint });
}
