import { isSameJson } from '../base/record.ts';
import { shellWord } from '../base/shell-word.ts';
import { counted } from '../base/units.ts';
import { get } from '../cluster/state/view.ts';
import { mountName } from '../model/data/mount-table.ts';
import type { ChangeEvent } from '../model/progress.ts';
import type { Commit } from './store/store.ts';

/** Says what the writable paths of an application have got with a commit, and which files their nodes have kept. */
export function* placingEvents({ view, events }: Commit, projectName: string): Iterable<ChangeEvent> {
  for (const event of events) {
    if (event.kind !== 'put' || event.object.kind !== 'project' || event.object.name !== projectName)
      continue;
    const { workingDir, ownDir = '', placedFiles } = event.object;
    const before = event.previous?.kind === 'project' ? (event.previous.placedFiles?.paths ?? []) : [];
    for (const placed of placedFiles?.paths ?? []) {
      const { path, nodeId, round, outcome } = placed;
      if (outcome === undefined || round < 0 || before.some((one) => isSameJson(one, placed))) continue;
      const hostname = get(view, 'node', nodeId)?.hostname ?? nodeId;
      const shown = (name: string): string =>
        mountName(mountName(name === '' ? path : `${path}/${name}`, workingDir), ownDir);
      const listed = (names: readonly string[], count: number): string =>
        names.map(shown).join(', ') + (count > names.length ? ` and ${count - names.length} more` : '');
      const { writtenCount, removed, removedCount, differing, differingCount } = outcome;
      const removal = removedCount === 0 ? '' : `; removed ${listed(removed, removedCount)}`;
      const details =
        writtenCount === 0
          ? `on ${hostname}${removal}`
          : `${counted(writtenCount, 'file')} to ${hostname}${removal}`;
      if (writtenCount + removedCount > 0)
        yield {
          kind: 'progress',
          id: `Path ${shown('')}`,
          status: 'done',
          text: writtenCount === 0 ? 'Updated' : 'Sent',
          details,
        };
      if (differingCount === 0) continue;
      const [is, file] =
        differingCount === 1 ? ['is', shellWord(shown(differing[0] ?? ''))] : ['are', 'FILE'];
      yield {
        kind: 'warning',
        code: 'CLI_REMOTE_MOUNT',
        message:
          `${listed(differing, differingCount)} ${is} not sent to ${hostname}, where containers have made changes ` +
          'of their own. To send a file all the same, run this in the project: ' +
          `flotilla compose -p ${projectName} send ${file}`,
      };
    }
  }
}
