import { cidrContains, parseCidr } from '../../base/cidr.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { nearestWord } from '../../base/nearest.ts';
import { type Parsed, parsed, refused } from '../../base/parsed.ts';
import { shellWord } from '../../base/shell-word.ts';
import { permitHolderOf } from './names.ts';

/** The form of the value, and an example of it; null: there is none. */
type Kind = readonly [form: RegExp, example: string] | null;

const path: Kind = [/^\/.*$/, '/srv/data'];
const name: Kind = [/^[^\s*]+$/, 'NAME'];
const image: Kind = [/^[\w.:/*[\]-]+$/, 'registry.example.com/team/*'];

const kinds = {
  privileged: null,
  'api-socket': null,
  capability: [/^[A-Z_]+$/, 'NET_ADMIN'],
  namespace: [/^(?:network|pid|ipc|uts|cgroup|user)$/, 'network'],
  'security-opt': [/^\S+$/, 'seccomp=unconfined'],
  device: [/^\S.*$/, '/dev/dri'],
  path,
  'path-ro': path,
  storage: [/^\w+,.+$/, 'nfs,:/export/shop'],
  port: [/^\d{1,5}(?:-\d{1,5})?$/, '443'],
  subnet: [/^[\da-f.:]+\/\d+$/, '172.30.0.0/16'],
  interface: name,
  log: [/^\w+(?:,\S+)?$/, 'syslog,udp://logs:514'],
  label: [/^\S+$/, 'traefik.*'],
  download: [/^[\w.*:[\]-]+$/, 'github.com'],
  repository: [/^(?:\/|[a-z\d]+:)\S+$/, 's3:s3.example.com/backups'],
  volume: name,
  network: name,
  secret: name,
  config: name,
  container: name,
  image,
  tag: image,
  domain: [/^[a-z\d.*-]+$/, 'www.example.com'],
  key: [/^\S+$/, 'annotations'],
} as const satisfies Record<string, Kind>;

export type PermitKind = keyof typeof kinds;

/** Something that reaches the host or another project: what a request needs, or what an admin has permitted. */
export type Permit = { readonly kind: PermitKind; readonly value: string };

/** `KIND=VALUE`, as users write it and the store keeps it. */
export function permitText({ kind, value }: Permit): string {
  return value === '' ? kind : `${kind}=${value}`;
}

/** The permits that the reasons of a refusal ask for. */
export function missingPermits(reasons: readonly Pick<Diagnostic, 'fact'>[]): string[] {
  return [
    ...new Set(reasons.flatMap(({ fact }) => (fact?.kind === 'permit-missing' ? fact.permit : []))),
  ];
}

export function permitCommand(projectName: string, permits: readonly string[]): string {
  return `flotilla permit add ${permitHolderOf(projectName)} ${permits.map(shellWord).join(' ')}`;
}

export function parsePermit(text: string): Parsed<Permit> {
  const [, kind = '', given] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
  if (!isKind(kind)) {
    const nearest = nearestWord(kind, Object.keys(kinds));
    const advice =
      nearest === undefined ? `use ${Object.keys(kinds).join(', ')}` : `did you mean ${nearest}?`;
    return refused(`${JSON.stringify(kind)} is not a kind of permit: ${advice}`);
  }
  const rule: Kind = kinds[kind];
  if (rule === null)
    return given === undefined ? parsed({ kind, value: '' }) : refused(`${kind} takes no value`);
  const value = normalValue(kind, given ?? '');
  return rule[0].test(value) && value.length <= 1024 && (kind !== 'subnet' || parseCidr(value) !== null)
    ? parsed({ kind, value })
    : refused(`${JSON.stringify(text)} is not a valid permit: write it as ${kind}=${rule[1]}`);
}

/** One spelling for each value. */
export function normalValue(kind: PermitKind, value: string): string {
  if (kind === 'capability') return value.toUpperCase().replace(/^(?:CAP_)+/, '');
  if (kind === 'domain' || kind === 'download') return value.toLowerCase();
  // NOTE: `..` stays: after a symbolic link, it leads elsewhere than it seems to.
  const isPlainPath = value.startsWith('/') && !value.split('/').includes('..');
  return kind.startsWith('path') && isPlainPath ? cleanPath(value) : value;
}

export function isPermitted(permits: readonly Permit[], needed: Permit): boolean {
  return permits.some(
    ({ kind, value }) => (kind === needed.kind || kind === wider[needed.kind]) && covers(value, needed),
  );
}

const wider: Partial<Record<PermitKind, PermitKind>> = { 'path-ro': 'path', image: 'tag' };

/** NOTE: a path doesn't cover those below it, because a container could replace them with symbolic links. */
function covers(permitted: string, { kind, value }: Permit): boolean {
  switch (kind) {
    case 'image':
    case 'tag':
    case 'domain':
    case 'label':
    case 'download':
      return new RegExp(`^${permitted.split('*').map(literally).join('.*')}$`, 's').test(value);
    case 'port': {
      const [outer, inner] = [portRange(permitted), portRange(value)];
      return outer.first <= inner.first && inner.last <= outer.last;
    }
    case 'subnet': {
      const [outer, inner] = [parseCidr(permitted), parseCidr(value)];
      return outer !== null && inner !== null && cidrContains(outer, inner);
    }
    default:
      return permitted === value;
  }
}

export function portRange(text: string): { readonly first: number; readonly last: number } {
  const ports = text.split('-').map(Number);
  return { first: Math.min(...ports), last: Math.max(...ports) };
}

function literally(text: string): string {
  return text.replace(/\W/g, '\\$&');
}

function isKind(word: string): word is PermitKind {
  return Object.hasOwn(kinds, word);
}
