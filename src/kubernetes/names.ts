import { sha256Hex } from '../base/sha256.ts';
import type { StringMap } from '../model/project.ts';

/** StatefulSets and CronJobs add 11 characters to their names, and a label has 63. */
const nameLengthMax = 52;

/** Gives names that every kind of object accepts, and never the same one for different things. */
export class Names {
  readonly #owners = new Map<string, string>();
  readonly #given = new Map<string, string>();

  /** Names these keys, first those that are valid as they are, so that they keep their names. */
  reserve(group: string, keys: readonly string[]): void {
    const sorted = keys.toSorted();
    for (const key of [...sorted.filter((one) => one === validName(one)), ...sorted])
      this.of(group, key);
  }

  /** The name of `key`, or of the object that plays `role` for it, among the names of `group`. */
  of(group: string, key: string, role: string = ''): string {
    const owner = JSON.stringify([group, key, role]);
    const known = this.#given.get(owner);
    if (known !== undefined) return known;
    const plain = validName(role === '' ? key : `${key}-${role}`);
    let name = plain;
    for (let round = 0; this.#owners.has(`${group}/${name}`); round += 1)
      name = withHash(plain, `${owner}${round}`);
    this.#owners.set(`${group}/${name}`, owner);
    this.#given.set(owner, name);
    return name;
  }

  /** Takes exactly this name for `key`; false if it belongs to something else. */
  take(group: string, name: string, key: string): boolean {
    const owner = JSON.stringify([group, key, '']);
    if (!this.#owners.has(`${group}/${name}`)) this.#owners.set(`${group}/${name}`, owner);
    return this.#owners.get(`${group}/${name}`) === owner;
  }
}

/** Source: RFC 1035, which the names of Services follow. */
export function validName(text: string): string {
  const plain = text
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]/g, '-')
    .replaceAll(/^-+|-+$/g, '');
  const name = /^[a-z]/.test(plain) ? plain : `x-${plain}`.replace(/-$/, '');
  return name.length > nameLengthMax ? withHash(name, text) : name;
}

function withHash(name: string, text: string): string {
  return `${name.slice(0, nameLengthMax - 7).replace(/-+$/, '')}-${sha256Hex(text).slice(0, 6)}`;
}

export function isDnsLabel(text: string): boolean {
  return /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(text);
}

export function isDnsName(text: string): boolean {
  return text.length <= 253 && text.split('.').every(isDnsLabel);
}

export function isLabelValue(text: string): boolean {
  return /^(?:[a-z0-9](?:[\w.-]{0,61}[a-z0-9])?)?$/i.test(text);
}

export function isLabelKey(text: string): boolean {
  const slash = text.indexOf('/');
  const name = text.slice(slash + 1);
  return name !== '' && isLabelValue(name) && (slash < 0 || isDnsName(text.slice(0, slash)));
}

/** Labels whose values Kubernetes rejects become annotations. Those whose keys it rejects are `refused`. */
export function splitLabels(
  given: StringMap | undefined,
  refuse: (key: string, reason: string) => void,
): { readonly labels: StringMap; readonly annotations: StringMap } {
  const entries = Object.entries(given ?? {}).filter(([key]) => {
    const isOwn = /^(?:app\.kubernetes\.io\/(?:name|part-of)$|network\.flotilla\.io\/)/.test(key);
    if (isOwn) refuse(key, 'the manifests select pods by this label');
    else if (!isLabelKey(key)) refuse(key, 'Kubernetes rejects this key');
    return !isOwn && isLabelKey(key);
  });
  return {
    labels: Object.fromEntries(entries.filter(([, value]) => isLabelValue(value))),
    annotations: Object.fromEntries(entries.filter(([, value]) => !isLabelValue(value))),
  };
}
