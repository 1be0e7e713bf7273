import { humanDuration } from '../../base/units.ts';
import { failedRetries } from '../../cluster/decide/releases/crashed-services.ts';
import type { View } from '../../cluster/state/view.ts';
import type { Release } from '../../model/revisions/release.ts';

/** What the log of a run says after its release has succeeded. */
export function closingLines(view: View, project: string, release: Release): string[] {
  const { isUnchanged, trial } = release;
  const lines = failedRetries(view, project, release).map((one) => `warning: ${one.message}`);
  if (isUnchanged === true)
    lines.push('Nothing has changed: the services have these images, files and settings already');
  if (trial !== undefined)
    lines.push(
      `On trial for ${humanDuration(trial.durationMs / 1000).toLowerCase()}: if its containers keep crashing or ` +
        'stay unhealthy, this version is taken back where its data allows that',
    );
  return lines;
}
