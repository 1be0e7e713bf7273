import { sha256Hex } from '../../../base/sha256.ts';

const labelCharsMax = 40;

/** A branch that has a preview. `label` is the first part of its host, and the last part of its name. */
export type PreviewedBranch = { readonly branch: string; readonly label: string };

export type PreviewPlan = {
  readonly added: readonly PreviewedBranch[];
  readonly removed: readonly PreviewedBranch[];
  /** The branches for which there is no room. */
  readonly waiting: readonly string[];
};

/**
 * Which previews to add and to remove. A preview is never removed to make room for another one.
 * In: `present`, the oldest first; `wanted`, the branches that match; `room`, how many previews there may be;
 * `isTaken`, whether another application has the name that a label would give.
 */
export function planPreviews(
  present: readonly PreviewedBranch[],
  wanted: readonly string[],
  { room, isTaken }: { readonly room: number; readonly isTaken: (label: string) => boolean },
): PreviewPlan {
  const isWanted = new Set(wanted);
  const kept = present.filter((one) => isWanted.has(one.branch)).slice(0, room);
  const removed = present.filter((one) => !kept.includes(one));
  const fresh = [...isWanted].filter((branch) => kept.every((one) => one.branch !== branch)).sort();
  // A preview that is being removed still has its name, and its containers.
  const labels = new Set(present.map((one) => one.label));
  const added: PreviewedBranch[] = [];
  for (const branch of fresh.slice(0, Math.max(0, room - present.length))) {
    const label = freeLabel(branch, (one) => labels.has(one) || isTaken(one));
    labels.add(label);
    added.push({ branch, label });
  }
  return { added, removed, waiting: fresh.slice(added.length) };
}

/** `feature/Login_form` becomes `feature-login-form`. A hash tells apart the branches that would get the same. */
function freeLabel(branch: string, isTaken: (label: string) => boolean): string {
  const plain = (branch.toLowerCase().match(/[a-z\d]+/g) ?? []).join('-');
  if (plain !== '' && plain.length <= labelCharsMax && !isTaken(plain)) return plain;
  const start = plain.slice(0, labelCharsMax - 7).replace(/-$/, '') || 'branch';
  for (let attempt = 0; ; attempt += 1) {
    const label = `${start}-${sha256Hex(`${branch} ${attempt}`).slice(0, 6)}`;
    if (!isTaken(label)) return label;
  }
}
