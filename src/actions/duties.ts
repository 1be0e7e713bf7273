import { hasOwnData } from '../cluster/decide/locations/own-data.ts';
import type { Duty } from '../manager/runner.ts';
import { importRecords } from '../model/backups/docker-import.ts';
import { copyRecords, restoreRecords } from '../model/backups/records.ts';
import { keptUntilMs } from '../model/data/data-hold.ts';
import { keptNames } from '../model/dns-records/kept-name.ts';
import { receiverRecords } from '../model/problems/notifications.ts';
import { hasRecordOf } from '../model/record.ts';
import { backupRecords } from '../model/schedules/schedules.ts';
import { standbyKey, standbyLabel } from '../model/standby/policy.ts';
import { standbyRecords } from '../model/standby/standby.ts';
import { asManager, type Context } from './context.ts';
import type { Dispatch } from './dispatch.ts';
import { historyDuty } from './history/actions.ts';
import { standbyNodes } from './standby/actions.ts';
import { isUnsettled } from '../model/access/ownership.ts';
import { ownerRecorder } from './access/owners.ts';
import { removalRecords } from '../model/removed-applications.ts';

/** The leader's work that needs actions. */
export function dutiesOf(
  dispatch: Dispatch & { readonly context: Context },
): Readonly<Record<string, Duty>> {
  const context = asManager(dispatch.context);
  const { schedules } = context;
  return {
    notifications: {
      isNeeded: (objects) => hasRecordOf(objects, receiverRecords),
      load: async (term) => (await import('./notifications/lead.ts')).lead(context, term),
    },
    trials: {
      isNeeded: (objects, { tables }) =>
        objects.some((one) => one.kind === 'project' || one.kind === 'service') &&
        [...tables.project.values()].some(
          ({ release }) => (release?.trial ?? release?.failure?.trial) !== undefined,
        ),
      load: async () => [(await import('./revisions/trials.ts')).watchTrials(context)],
    },
    dnsRecords: {
      isNeeded: (objects) => hasRecordOf(objects, keptNames),
      load: async () => (await import('./dns-records/controllers.ts')).recordControllers(context),
    },
    history: historyDuty(context),
    backups: {
      isNeeded: (objects) => hasRecordOf(objects, backupRecords),
      load: async () =>
        (await schedules.backups()).controllers(async (run, signal) => {
          const { performBackup } = await import('./schedules/perform-backup.ts');
          return performBackup({ ...context, dispatch }, run, signal);
        }),
    },
    abandonedWork: {
      isNeeded: (objects) => hasRecordOf(objects, restoreRecords) || hasRecordOf(objects, importRecords),
      load: async () => [(await import('./recovery/abandoned-work.ts')).abandonedWork(context)],
    },
    rehearsals: {
      isNeeded: (objects) => hasRecordOf(objects, copyRecords),
      load: async () => [(await import('./app-backups/rehearse.ts')).endedRehearsals(context)],
    },
    keptVolumes: {
      isNeeded: (objects) =>
        objects.some((one) => one.kind === 'volume' && keptUntilMs(one) !== undefined),
      load: async () => [(await import('./volume-data/put-back.ts')).expiredVolumes(context)],
    },
    savedData: {
      isNeeded: (objects, view) =>
        objects.some((one) => one.kind === 'service' && hasOwnData(view, one)),
      load: async () => [(await import('./own-data/recorder.ts')).savedDataRecorder(context)],
    },
    removedApplications: {
      isNeeded: (objects) => hasRecordOf(objects, removalRecords),
      load: async () => [(await import('./projects/removal/expiry.ts')).expiredApplications(context)],
    },
    owners: {
      isNeeded: (objects, { tables: { volume, network, secret, config } }) =>
        objects.some((one) => one.kind !== 'task' && one.kind !== 'node') &&
        [volume, network, secret, config].some((table) => [...table.values()].some(isUnsettled)),
      load: async () => [ownerRecorder(context)],
    },
    projectFiles: {
      isNeeded: (objects) =>
        objects.some(
          (one) =>
            one.kind === 'service' && Object.keys(one.refs.configs).some((key) => key.startsWith('/')),
        ),
      load: async () => [
        (await import('./project-files/place.ts')).filePlacer(context),
        (await import('./project-files/contents.ts')).spareContents(context),
        (await import('./project-files/contents.ts')).contentPruner(context),
      ],
    },
    spareImages: {
      isNeeded: (_, { tables }) => tables.node.size > 1 && tables.service.size > 0,
      load: async () => [(await import('./images/spare-images.ts')).spareImages(context)],
    },
    standbys: {
      isNeeded: (objects) =>
        hasRecordOf(objects, standbyRecords) ||
        objects.some((one) => one.kind === 'volume' && standbyLabel in one.labels) ||
        objects.some((one) => one.kind === 'service' && standbyKey in one.spec),
      load: async () => [(await schedules.standbys()).controller(standbyNodes(context))],
    },
  };
}
