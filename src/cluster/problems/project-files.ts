import { firstOf } from '../../base/units.ts';
import { mountName } from '../../model/data/mount-table.ts';
import { openPlacings } from '../decide/locations/placed-files.ts';
import { presentRevision } from '../decide/revisions.ts';
import { allOf, get } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';

/** Finds the applications whose containers have other files than their revision. */
export function* outdatedFiles({ view }: Facts): Iterable<Finding> {
  for (const { name, workingDir, desired } of allOf(view, 'project')) {
    if (desired !== 'present') continue;
    const subject = { type: 'application', name } as const;
    const common = { kind: 'files-outdated', title: 'Old files', subject, projectName: name } as const;
    const failed = openPlacings(view, name).find((one) => one.error !== undefined);
    const { undelivered = [] } = presentRevision(view, name)?.deployment ?? {};
    if (failed !== undefined) {
      const hostname = get(view, 'node', failed.nodeId)?.hostname ?? failed.nodeId;
      yield {
        ...common,
        severity: 'critical',
        cause:
          `${hostname} can't write the files of ${name} to ${mountName(failed.path, workingDir)}, ` +
          'so no container starts there',
        detail: failed.error,
        fix: 'correct that on the node; the files then arrive by themselves',
      };
    } else if (undelivered.length > 0)
      yield {
        ...common,
        severity: 'warning',
        cause:
          `the last deployment of ${name} could not deliver ${firstOf(undelivered)}, ` +
          'so the former files are still there',
        fix: 'deploy again to see the reason; files that exceed the limit belong in an image or a volume',
      };
  }
}
