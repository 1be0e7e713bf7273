import { maintenances } from '../../../model/ingress/maintenance.ts';
import type { Change } from '../../../model/transaction.ts';
import { recordOf, removeRecord } from '../../state/records.ts';
import { get, type View } from '../../state/view.ts';
import type { DownOptions } from '../commands.ts';

/**
 * Maintenance stays as long as the application's data does, so that `down` and `up` don't open a site in the middle of
 * a migration. In: the view after the other changes of `down`.
 */
export function maintenanceAfterDown(
  after: View,
  {
    projectName,
    services,
    removeVolumes,
  }: Pick<DownOptions, 'projectName' | 'services' | 'removeVolumes'>,
): { readonly changes: Change[]; readonly warnings: { code: string; message: string }[] } {
  const isRemoved = services.length === 0 && get(after, 'project', projectName)?.desired !== 'present';
  if (!isRemoved || recordOf(after, maintenances, projectName) === null)
    return { changes: [], warnings: [] };
  if (removeVolumes) return { changes: [removeRecord(maintenances, projectName)], warnings: [] };
  const message =
    `${projectName} will show its maintenance page again when it is deployed. ` +
    `To end that: flotilla domain maintenance off ${projectName}`;
  return { changes: [], warnings: [{ code: 'INGRESS_MAINTENANCE', message }] };
}
