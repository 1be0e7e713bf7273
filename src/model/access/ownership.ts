import { isOldCopy } from '../data/data-hold.ts';

/**
 * Who may use a volume, network, secret or config whose `projectName` is null. Unlike `projectName`, these fields don't
 * make it a part of the application, so `down` leaves it alone.
 */
export type Ownership = {
  /** The application that it belongs to; null: none. Absent until that is known. */
  readonly ownerName?: string | null;
  /** No application has used it yet, and an admin has given it a name that is reserved for this one. */
  readonly namedFor?: string;
};

type Owned = Ownership & { readonly projectName: string | null };

export function recordedOwner({ projectName, ownerName, namedFor }: Owned): string | null {
  return projectName ?? (ownerName === undefined ? (namedFor ?? null) : ownerName);
}

/** Whether the leader may still have to record an owner. Only a name with `_` can be reserved for an application. */
export function isUnsettled(
  object: Owned & { readonly name: string; readonly labels: Readonly<Record<string, string>> },
): boolean {
  if (object.projectName !== null) return false;
  if (isOldCopy(object)) return object.ownerName === undefined;
  return typeof object.ownerName !== 'string' && object.name.includes('_');
}
