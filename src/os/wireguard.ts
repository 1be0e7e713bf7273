import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import type { Cidr, Ip } from '../base/cidr.ts';

/**
 * The configuration of a WireGuard link, whether the kernel or the program `wireguard-go` provides it. Keys are
 * in base64.
 */
export type WireguardLink = {
  readonly read: () => Promise<WireguardState>;
  /** Peers and fields that are not mentioned stay as they are. */
  readonly change: (change: WireguardChange) => Promise<void>;
};

export type WireguardState = {
  /** null: the link has no key yet. */
  readonly publicKey: string | null;
  readonly port: number;
  readonly peers: readonly (WireguardPeer & {
    /** Seconds since 1970; 0: there was none. */
    readonly lastHandshakeS: number;
  })[];
};

export type WireguardPeer = {
  readonly publicKey: string;
  /** Where packets are sent to: WireGuard replaces it by the address that the peer's packets come from. */
  readonly endpoint: WireguardEndpoint | null;
  /** The addresses that the peer may use inside. */
  readonly allowedIps: readonly Cidr[];
  readonly keepaliveS: number;
};

export type WireguardEndpoint = { readonly ip: Ip; readonly port: number };

export type WireguardChange = {
  readonly privateKey?: string;
  readonly port?: number;
  /** Without an endpoint, a known peer keeps its own. Addresses are added, and taken from the peer that has them. */
  readonly set: readonly WireguardPeer[];
  /** Public keys. */
  readonly remove: readonly string[];
};

/**
 * Takes addresses from the peers that have them. NOTE: if a peer's list was replaced, its other addresses would be
 * unreachable for a moment, and only recent versions can remove a single one. So they go to a peer that is then
 * removed.
 */
export async function removeAllowedIps(link: WireguardLink, allowedIps: readonly Cidr[]): Promise<void> {
  const publicKey = publicKeyOf(makeWireguardKey());
  await link.change({ set: [{ publicKey, endpoint: null, allowedIps, keepaliveS: 0 }], remove: [] });
  await link.change({ set: [], remove: [publicKey] });
}

/** The bytes before the key in PKCS #8 (RFC 8410). */
const keyPrefix = Buffer.from('302e020100300506032b656e04220420', 'hex');

export function makeWireguardKey(): string {
  const { privateKey } = generateKeyPairSync('x25519');
  return privateKey
    .export({ format: 'der', type: 'pkcs8' })
    .subarray(keyPrefix.length)
    .toString('base64');
}

export function publicKeyOf(privateKey: string): string {
  const der = Buffer.concat([keyPrefix, Buffer.from(privateKey, 'base64')]);
  const key = createPublicKey(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
  return key.export({ format: 'der', type: 'spki' }).subarray(-32).toString('base64');
}
