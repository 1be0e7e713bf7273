import type { Settings } from '../kept-settings.ts';
import type { BackupPlan } from './schedules.ts';

export const keepUsual = 7;

export const backupSettings: Settings = Object.fromEntries([
  ['timezone', 'timezone'],
  ['skip-missed', 'skipsMissed'],
  ['skip-read-back', 'skipsReadBack'],
  ['skip-weekly', 'skipsWeekly'],
  ['rehearse', 'source.rehearsal'],
  ['check', 'source.rehearsal.check'],
  ['all-images', 'source.hasAllImages'],
  ['stop', 'source.isToStop'],
  ['max-pause', 'source.maxPauseMs'],
  ['dump', 'source.command'],
  ['container', 'source.container'],
]);

/** `application shop`, `volume shop_data`, `store` */
export function subjectOf(source: BackupPlan['source']): string {
  return 'name' in source ? `${source.kind} ${source.name}` : 'store';
}

/** `no`, `yes`, `with a check in db`; empty if this kind of schedule can't rehearse, or the leader doesn't tell. */
export function rehearsalText(plan: BackupPlan | undefined): string {
  if (plan?.source.kind !== 'application') return '';
  const { rehearsal } = plan.source;
  if (rehearsal === undefined) return 'no';
  return rehearsal.check === undefined ? 'yes' : `with a check in ${rehearsal.check.service}`;
}
