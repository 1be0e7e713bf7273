import { copyRecords, restoreRecords } from '../../model/backups/records.ts';
import { importRecords, namesOf, nextSteps } from '../../model/backups/docker-import.ts';
import { giveUpRestore } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { isRecoveryDue, nodesToRecover, recoveryAdvice } from '../decide/locations/rescue.ts';
import { awaitedNodeOf } from '../decide/locations/restoring.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { allOf, revisionsOfProject, type View } from '../state/view.ts';
import { type Facts, type Finding, idOf } from './finding.ts';
import { lostNodeId } from './nodes.ts';

/** The copy of a rehearsal causes no problems or notifications of its own, because its schedule reports on it. */
export function isRehearsal(view: View, projectName: string): boolean {
  return recordOf(view, copyRecords, projectName)?.value.schedule !== undefined;
}

/** A restore can only be undone or finished with all its nodes. Until then, its application has no backups. */
export function* waitingRestores({ view }: Facts): Iterable<Finding> {
  for (const { key: name, value, updatedMs } of recordsOf(view, restoreRecords)) {
    const node = awaitedNodeOf(view, value.staged);
    const finding = {
      kind: 'restore-unfinished',
      severity: 'critical',
      title: 'Restore unfinished',
      subject: { type: 'backup', name },
      projectName: name,
      sinceMs: updatedMs,
    } as const;
    const work = value.purpose === undefined ? 'restore' : `database ${value.purpose}`;
    // A standby copy may have all rows, and a backup would replace them.
    const next =
      value.purpose === undefined
        ? `run \`flotilla backup restore -p ${name}\` again`
        : `look at \`flotilla status ${name}\` again`;
    if (node !== undefined)
      yield {
        ...finding,
        cause: `the ${work} of ${name} was interrupted, and waits for ${node.hostname}, which is down`,
        fix: `start ${node.hostname}; if it is lost, remove it and ${next}`,
      };
    else if (value.failure !== undefined)
      yield {
        ...finding,
        cause: `the ${work} of ${name} can't be ${value.phase === 'changing' ? 'undone' : 'finished'}`,
        detail: value.failure,
        fix: advice`remove the cause, and Flotilla tries again; to leave the data as it is: ${giveUpRestore(name)}`,
      };
  }
}

const adoptionListedMs = 24 * 60 * 60 * 1000;

/** An application has changed without a deployment. That is listed until the next one, for a day at most. */
export function* adoptions({ view, nowMs }: Facts): Iterable<Finding> {
  for (const { name } of allOf(view, 'project')) {
    const [newest] = revisionsOfProject(view, name);
    const hostnames = newest?.deployment?.adoptedFrom;
    if (newest === undefined || hostnames === undefined || nowMs - newest.updatedMs > adoptionListedMs)
      continue;
    yield {
      kind: 'adopted',
      severity: 'warning',
      title: 'Adopted',
      subject: { type: 'application', name },
      projectName: name,
      sinceMs: newest.updatedMs,
      cause:
        `the containers of ${name} on ${hostnames.join(', ')} were newer than the store, ` +
        `so their definitions have become revision ${newest.number}`,
      fix: `check the changes with \`flotilla app history -p ${name}\`, and deploy ${name} again from its files`,
    };
  }
}

/** Until an import is finished, Docker has containers that somebody could start. */
export function* unfinishedImports({ view }: Facts): Iterable<Finding> {
  for (const { value, updatedMs } of recordsOf(view, importRecords)) {
    const name = namesOf(value);
    const projectName = value.applications[0]?.project ?? '';
    const finding = {
      kind: 'restore-unfinished',
      subject: { type: 'import', name: projectName },
      projectName,
      sinceMs: updatedMs,
    } as const;
    if (value.phase === 'moved')
      yield {
        ...finding,
        severity: 'warning',
        title: 'Import unfinished',
        cause: `Docker still has the former containers of ${name}`,
        fix: nextSteps(value),
      };
    else if (value.failure !== undefined)
      yield {
        ...finding,
        severity: 'critical',
        title: 'Import interrupted',
        cause: `${name} can't start again in ${['starting', 'undoing'].includes(value.phase) ? 'Flotilla' : 'Docker'}`,
        detail: value.failure,
        fix:
          'start Docker or remove the cause, and Flotilla tries again; ' +
          `to leave everything as it is: \`flotilla import-docker --finish ${name}\``,
      };
  }
}

/** After the loss of all machines, one problem stands for the lost nodes, the paused schedules and their effects. */
export function withRecovery({ view }: Facts, all: readonly Finding[]): readonly Finding[] {
  const hostnames = nodesToRecover(view).map((one) => one.hostname);
  if (!isRecoveryDue(view)) return all;
  const lost = new Set<string | undefined>(hostnames.map(lostNodeId));
  const paused = recordsOf(view, backupRecords).flatMap(({ key, value }) =>
    value.pausedMs === undefined ? [] : key,
  );
  const recovery: Finding = {
    kind: 'backup-paused',
    severity: 'critical',
    title: 'Data not restored',
    subject: { type: 'cluster', name: 'data' },
    ...(hostnames.length > 0
      ? {
          cause:
            'the store was restored, so backups are paused, and no former node has connected: ' +
            hostnames.join(', '),
          fix: recoveryAdvice,
        }
      : {
          cause: `the recovery has not completed, so these schedules are still paused: ${paused.join(', ')}`,
          fix: 'run `flotilla backup recover`; for data that you have restored by hand: `flotilla backup resume NAME`',
        }),
  };
  // An application keeps the problems of its services, because its own status has to show them.
  const rest = all.flatMap((one) => {
    if (!lost.has(one.causedBy)) return one.kind === 'backup-paused' || lost.has(idOf(one)) ? [] : one;
    return one.serviceName === undefined ? [] : { ...one, causedBy: idOf(recovery), fix: recovery.fix };
  });
  return [recovery, ...rest];
}
