import type { VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import { installationOf } from '../../model/data/snapshots.ts';
import { supports } from '../../model/node-version.ts';
import { warn, warningsFor } from '../data-steps/backup-steps.ts';
import type { Node } from '../node.ts';
import type { Command } from '../data-steps/command.ts';
import { takeStep } from '../data-steps/steps.ts';

type ResticStep = Extract<VolumeStep, { readonly kind: 'open' | 'backup' | 'restore' | 'forget' }>;

/** The leader's end of a step with restic: names the installation, and reports the node's warnings. */
export async function askRestic(
  { context: { queries }, signal, report }: Pick<Command, 'context' | 'signal' | 'report'>,
  node: Node,
  step: ResticStep,
): Promise<VolumeStepResult> {
  if (supports(queries.get('node', node.id), 'shortPauses')) {
    const [installation] = queries.all('cluster').map(installationOf);
    return takeStep(node, step.kind === 'open' ? step : { ...step, installation }, {
      signal,
      write: warningsFor({ report }),
    });
  }
  // Such a node rejects the newer keys, and would also remove the snapshots of other installations.
  if (step.kind === 'open')
    return takeStep(
      node,
      { kind: 'open', repository: step.repository, isToCreate: step.isToCreate },
      { signal },
    );
  if (step.kind !== 'forget') return takeStep(node, step, { signal });
  warn({ report }, `no old snapshots are removed until ${node.hostname} is upgraded`);
  return {};
}
