import { compareNumbered } from '../../base/compare-text.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { shellWord } from '../../base/shell-word.ts';
import { object, optional, text } from '../../base/shape.ts';
import type { GitRun } from '../../model/git.ts';
import { asksForPreReleases, chooseTag, higherTag } from '../../model/git-tags.ts';
import { type Collection, collection } from '../../model/record.ts';

/** The tag that was chosen for a repository, and what it was chosen from. */
export type FollowedTag = {
  readonly pattern: string;
  /** undefined: none has been chosen yet. */
  readonly tag?: string | undefined;
  /** The highest release, if it was pushed after `tag` and has not replaced it. */
  readonly heldBack?: string | undefined;
  /** A short digest of each tag that the repository had, with spaces between them. */
  readonly seen: string;
};

/** By project. */
export const followedTagRecords: Collection<FollowedTag> = collection(
  'git-followed-tags',
  object({ pattern: text, tag: optional(text), heldBack: optional(text), seen: text }),
);

/** The name of each tag → its commit. */
export type TagCommits = ReadonlyMap<string, string>;

/**
 * Decides which tag to deploy. The chosen tag stays until it is deleted, or until a higher one is pushed. So other
 * rules for versions never deploy anything by themselves. `ref`: what a person is deploying by hand.
 */
export function followTags(before: FollowedTag, tags: readonly string[], ref?: string): FollowedTag {
  const { pattern, tag } = before;
  const { newest } = chooseTag(pattern, tags);
  const now = { pattern, seen: digestsOf(tags) };
  if (tag === undefined || !tags.includes(tag) || (ref !== undefined && ref === newest))
    return { ...now, tag: newest };
  const seen = new Set(before.seen.split(' '));
  const pushed = new Set(tags.filter((one) => one !== tag && !seen.has(digestOf(one))));
  const higher = higherTag(pattern, { tags, pushed, chosen: tag });
  if (higher !== undefined) return { ...now, tag: higher };
  const isHeldBack = newest !== undefined && (pushed.has(newest) || before.heldBack === newest);
  return { ...now, tag, ...(isHeldBack && { heldBack: newest }) };
}

/** Says that a tag stays in place of the highest release, and how to change that. */
export function keptTagText(
  project: string,
  { tag, release }: Readonly<Record<'tag' | 'release', string>>,
): string {
  return (
    `${tag} stays until a higher tag is pushed. To deploy the release ${release} instead: ` +
    `flotilla git sync ${project} --ref ${shellWord(release)}`
  );
}

/** Reconstructs the choice of a version before 0.7.0, which has stored none, from its last run. */
export function followedTagOfRun(
  pattern: string,
  commits: TagCommits,
  run: Pick<GitRun, 'tag' | 'tip' | 'commit'> | undefined,
): FollowedTag {
  // Version 0.5.0 took the last name that was no pre-release, so it may have seen and passed over all others.
  const names = [...commits.keys()].sort(compareNumbered);
  const ofRun = names.filter((one) => commits.get(one) === (run?.tip ?? run?.commit));
  const isSkipped = (name: string): boolean =>
    !asksForPreReleases(pattern) && /\d\.\d+(?:-|\.?[a-z])/i.test(name);
  const tag = run?.tag ?? ofRun.findLast((one) => !isSkipped(one)) ?? ofRun.at(-1);
  // Only 0.6.0 takes such a tag. It chose by today's rules, so any higher tag was pushed later.
  if (tag === undefined || isSkipped(tag)) return { pattern, tag, seen: '' };
  const place = names.indexOf(tag);
  const seen = names.filter((one, at) => at <= place || isSkipped(one));
  return { pattern, tag, seen: digestsOf(seen) };
}

function digestsOf(tags: readonly string[]): string {
  return tags.map(digestOf).sort().join(' ');
}

function digestOf(tag: string): string {
  return sha256Hex(tag).slice(0, 10);
}
