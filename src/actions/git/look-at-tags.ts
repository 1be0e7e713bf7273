import { firstOf } from '../../base/units.ts';
import { lastOfBranch, runRecords } from '../../model/git.ts';
import { followedTagOfRun, followedTagRecords, followTags, keptTagText } from './followed-tag.ts';
import { chooseTag } from '../../model/git-tags.ts';
import type { Context, ManagerParts } from '../context.ts';
import { gitSourceIn, type StoredSource } from './records.ts';
import type { Remote } from './remote.ts';

const namedTagsMax = 10;

type Looking = {
  readonly project: string;
  readonly source: StoredSource;
  /** What a person is deploying by hand. */
  readonly ref?: string | undefined;
};

/** `tag` and `commit` are undefined if no tag is followed yet. `notes` are for the log of a run. */
type TagToDeploy = {
  readonly tag: string | undefined;
  readonly commit: string | undefined;
  readonly notes: readonly string[];
};

/** Lists the tags of a repository that follows them, and stores the choice. Errors: DAEMON_GIT_FAILED. */
export async function lookAtTags(
  { queries, manager }: Pick<Context, 'queries'> & { readonly manager: ManagerParts },
  remote: Remote,
  { project, source, ref }: Looking,
): Promise<TagToDeploy> {
  const { tags: pattern = '' } = source.settings;
  const stored = queries.record(followedTagRecords, project)?.value ?? null;
  const commits = await remote.tags();
  const names = [...commits.keys()];
  const lastRun = lastOfBranch(queries.record(runRecords, project)?.value ?? []);
  const before = stored?.pattern === pattern ? stored : followedTagOfRun(pattern, commits, lastRun);
  const after = followTags(before, names, ref);
  if (before !== stored || after.tag !== before.tag || after.seen !== before.seen)
    await manager.records.edit((table) => {
      // A poll and a run can look at the same time, and the other one may have seen a later list.
      const isUnchanged =
        JSON.stringify(table.get(followedTagRecords, project)) === JSON.stringify(stored);
      if (isUnchanged && gitSourceIn(table, project)?.id === source.id)
        table.put(followedTagRecords, project, after);
    });
  const { tag } = after;
  return {
    tag,
    commit: commits.get(tag ?? ''),
    notes: notesOf(project, tag, chooseTag(pattern, names)),
  };
}

function notesOf(
  project: string,
  tag: string | undefined,
  { newest, passedOver }: ReturnType<typeof chooseTag>,
): string[] {
  const notes: string[] = [];
  const others = passedOver.filter((one) => one !== tag);
  if (others.length > 0)
    notes.push(
      `Passed over, as pre-releases or names without a version: ${firstOf(others, namedTagsMax)}. ` +
        'To deploy such a tag, give it to `flotilla git sync` with --ref',
    );
  if (tag !== undefined && newest !== undefined && newest !== tag)
    notes.push(keptTagText(project, { tag, release: newest }));
  return notes;
}
