import { isWithin } from '../../../base/absolute-path.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import { fillKey } from '../../../model/data/file-keys.ts';
import type { FormerLists, SentEntry } from '../../../model/data/sent-files.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { leftPathsOf } from './left-paths.ts';
import { isInData, type Placing } from './placed-files.ts';

/**
 * Returns what a path had while a shell mounted it, until files are first placed there. A container may have written
 * a file that is not as Git has it, so only that shell (`isLocal`) may replace one: its own file has those writes.
 */
export function listsOfShell(
  view: View,
  {
    projectName,
    path,
    isLocal = false,
  }: Pick<Placing, 'projectName' | 'path'> & { readonly isLocal?: boolean | undefined },
): FormerLists {
  const { paths = [] } = get(view, 'project', projectName)?.placedFiles ?? {};
  const isPlaced = paths.some(
    (one) => one.path === path && one.lists.some(({ placedMs }) => placedMs > 0),
  );
  if (isPlaced || !isInData(view, { projectName, path })) return [];
  const untilMs = leftMsOf(view, projectName, path);
  for (const revision of revisionsOfProject(view, projectName).filter(
    (one) => one.createdMs <= untilMs,
  )) {
    const { inWritable = {}, packed = {} } = sourceOfRevision(view, revision) ?? {};
    const own = Object.entries(inWritable).filter(([file]) => isWithin(path, file));
    if (own.length === 0 || fillKey(path) in packed) continue;
    const entries = own
      .filter(([, one]) => one.isCommitted || isLocal)
      .map(([file, { digest, isExecutable, isCommitted }]): SentEntry => ({
        name: file.slice(path.length + 1),
        kind: 'file',
        digest,
        mode: isExecutable ? 0o755 : 0o644,
        uid: 0,
        gid: 0,
        claim: isCommitted ? 'tracked' : 'unversioned',
      }));
    return [{ entries, placedMs: 0, isOfShell: true }];
  }
  return [];
}

/** When the data of a path has left the project's node, after which the shell's edits no longer reach it. */
export function leftMsOf(view: View, projectName: string, path: string): number {
  const home = get(view, 'node', get(view, 'project', projectName)?.nodeId ?? '');
  const left = leftPathsOf(home).findLast(
    ({ ownerName, labels }) => ownerName === projectName && isWithin(labels[copyLabels.of] ?? '', path),
  );
  return Number(left?.labels[copyLabels.movedMs] ?? Infinity);
}
