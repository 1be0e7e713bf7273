import type { Settings } from '../kept-settings.ts';
import { type BackupPlan, keepAll } from './schedules.ts';
import { counted } from '../../base/units.ts';

export const keepUsual = 7;

type Kind = BackupPlan['source']['kind'];

/** The settings of a schedule: each one's flag, its path in the plan, and the sources that take it if not all do. */
const rows: readonly (readonly [flag: string, path: string, kinds?: readonly Kind[]])[] = [
  ['timezone', 'timezone'],
  ['every', 'everyMs', ['application']],
  ['skip-missed', 'skipsMissed'],
  ['skip-read-back', 'skipsReadBack', ['application', 'volume', 'store-snapshot']],
  ['skip-weekly', 'skipsWeekly'],
  ['rehearse', 'source.rehearsal', ['application']],
  ['check', 'source.rehearsal.check', ['application']],
  ['all-images', 'source.hasAllImages', ['application']],
  ['stop', 'source.isToStop', ['application', 'volume']],
  ['max-pause', 'source.maxPauseMs', ['application', 'volume']],
  ['dump', 'source.command', ['volume']],
  ['container', 'source.container', ['volume']],
];

export const backupSettings: Settings = Object.fromEntries(rows.map(([flag, path]) => [flag, path]));

/** The flags of the settings that this kind of source doesn't take. */
export function settingsRefusedBy(kind: Kind): string[] {
  return rows.flatMap(([flag, , kinds]) => (kinds?.includes(kind) === false ? flag : []));
}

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

/** `all`, `7`, or `7 days` for a frequent schedule. */
export function keepText(keep: number, plan: BackupPlan | undefined): string {
  if (keep === keepAll) return 'all';
  return plan?.everyMs === undefined ? String(keep) : counted(keep, 'day');
}
