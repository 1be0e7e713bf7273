import { patch } from '../cluster/decide/draft.ts';
import { rescuesOf } from '../cluster/decide/locations/rescue.ts';
import { allOf, tasksOfNode, type View } from '../cluster/state/view.ts';
import { lastBackupRecords } from '../model/backups/records.ts';
import type { StoredObject } from '../model/objects.ts';
import { hasRecordOf } from '../model/record.ts';
import { backupRecords } from '../model/schedules/schedules.ts';
import type { Change } from '../model/transaction.ts';
import type { Planner } from './planner.ts';
import type { Controller, Duty } from './runner.ts';

const hasBackups = (objects: readonly StoredObject[]): boolean =>
  hasRecordOf(objects, backupRecords, lastBackupRecords);

/** Keeps `hasBackup` of tasks up to date. It follows from records, which neither deciders nor nodes watch. */
export function backupMarksDuty(planner: Planner): Duty {
  const controller: Controller = {
    name: 'backup marks',
    concerns: ({ events }) =>
      events.some(({ object }) =>
        object.kind === 'task'
          ? object.status.state === 'assigned'
          : object.kind === 'node' || hasBackups([object]),
      ),
    due: (view) => (changedMarks(view).length === 0 ? [] : [{ key: 'all' }]),
    run: async () => {
      await planner.submit((view) => ({ changes: changedMarks(view), result: null }));
    },
  };
  return { isNeeded: hasBackups, load: () => Promise.resolve([controller]) };
}

function changedMarks(view: View): Change[] {
  return (view.tables.node.size < 2 ? [] : allOf(view, 'node')).flatMap((node) => {
    const ids = new Set(rescuesOf(view, node).flatMap(({ users }) => users.map(({ id }) => id)));
    return tasksOfNode(view, node.id)
      .filter((task) => ids.has(task.serviceId) !== (task.hasBackup === true))
      .map((task) => patch<'task'>(task, { hasBackup: ids.has(task.serviceId) }));
  });
}
