import { cidrLast, formatCidr, formatIp, ipToBytes } from '../base/cidr.ts';
import type { Cidr, Ip, IpFamily } from '../base/cidr.ts';

/** A part of a concatenation, with nftables' name for its type. */
export type Part =
  | { readonly kind: 'family'; readonly family: IpFamily }
  | { readonly kind: 'link'; readonly name: string }
  | { readonly kind: 'ip'; readonly ip: Ip }
  | { readonly kind: 'subnet'; readonly subnet: Cidr }
  | { readonly kind: 'protocol'; readonly protocol: 'tcp' | 'udp' }
  | { readonly kind: 'port'; readonly port: number }
  /** `isInRange`: the key has subnets. Then nft compares all its parts in network order. */
  | { readonly kind: 'mark'; readonly mark: number; readonly isInRange: boolean }
  | { readonly kind: 'zone'; readonly zone: number };

export function encodeParts(parts: readonly Part[]): Buffer {
  return joinBytes(parts.map((part) => encodePart(part, false)));
}

/** Elements are kept for months. With `Buffer.concat`, each one would hold on to a whole pool of 64 kB. */
export function joinBytes(parts: readonly Uint8Array[]): Buffer {
  const joined = Buffer.alloc(parts.reduce((sum, one) => sum + one.length, 0));
  let offset = 0;
  for (const one of parts) {
    joined.set(one, offset);
    offset += one.length;
  }
  return joined;
}

/** `isEnd`: the end of a range. */
export function encodePart(part: Part, isEnd: boolean): Buffer {
  const bytes = Buffer.alloc(part.kind === 'link' ? 16 : 4);
  switch (part.kind) {
    case 'family':
      return Buffer.of(part.family === 4 ? 2 : 10);
    case 'link':
      bytes.write(part.name, 'latin1');
      return bytes;
    case 'ip':
      return Buffer.from(ipToBytes(part.ip));
    case 'subnet':
      return Buffer.from(ipToBytes(isEnd ? cidrLast(part.subnet) : part.subnet));
    case 'protocol':
      bytes.writeUInt8(part.protocol === 'tcp' ? 6 : 17, 0);
      return bytes;
    case 'port':
      bytes.writeUInt16BE(part.port, 0);
      return bytes;
    case 'mark':
      if (part.isInRange) bytes.writeUInt32BE(part.mark, 0);
      else bytes.writeUInt32LE(part.mark, 0);
      return bytes;
    case 'zone':
      bytes.writeUInt16LE(part.zone, 0);
      return bytes.subarray(0, 2);
  }
}

export function formatPart(part: Part): string {
  switch (part.kind) {
    case 'family':
      return `ipv${part.family}`;
    case 'link':
      return JSON.stringify(part.name);
    case 'ip':
      return formatIp(part.ip);
    case 'subnet':
      return formatCidr(part.subnet);
    case 'protocol':
      return part.protocol;
    case 'port':
      return String(part.port);
    case 'mark':
      return `0x${part.mark.toString(16).padStart(8, '0')}`;
    case 'zone':
      return String(part.zone);
  }
}
