import { humanDuration } from '../../base/units.ts';
import {
  failedFirstStarts,
  failedRetries,
  servicesDownAfter,
} from '../../cluster/decide/releases/crashed-services.ts';
import { servicesOfProject, type View } from '../../cluster/state/view.ts';
import { downText } from '../../model/git.ts';
import type { Release } from '../../model/revisions/release.ts';

/** What a run says after its release has succeeded: the last lines of its log, and a message if a service is down. */
export function closingOf(
  view: View,
  project: string,
  release: Release,
): { readonly lines: readonly string[]; readonly message?: string } {
  const { isUnchanged, trial, tried } = release;
  const lines = failedRetries(view, project, release).map((one) => `warning: ${one.message}`);
  lines.push(...failedFirstStarts(view, project, release).map((one) => `warning: ${one}`));
  const down = servicesDownAfter(view, project, release);
  if (down.length > 0) lines.push(`warning: ${downText(down)}; to see why: flotilla status ${project}`);
  for (const { name, replicas, isScaledByHand } of servicesOfProject(view, project))
    if (replicas === 0 && isScaledByHand === true)
      lines.push(
        `warning: ${name} stays scaled to 0; to start it: flotilla app scale -p ${project} ${name}=1`,
      );
  if (isUnchanged === true)
    lines.push('Nothing has changed: the services have these images, files and settings already');
  if (tried !== undefined) lines.push('The trial of this version goes on');
  else if (trial !== undefined)
    lines.push(
      `On trial for ${humanDuration(trial.durationMs / 1000).toLowerCase()}: if its containers keep crashing or ` +
        'stay unhealthy, the former version returns, unless this one may have changed a volume',
    );
  return { lines, ...(down.length > 0 && { message: downText(down) }) };
}
