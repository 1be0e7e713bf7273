import type { Owners } from '../../model/backups/owners.ts';
import { supports } from '../../model/node-version.ts';
import { ask } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';

/* The leader's end of ../data-steps/former-owners.ts. */

/** The owners of these paths and of the directories above them; none if the node can't tell. */
export async function ownersOn(
  command: Command,
  nodeId: string,
  paths: readonly string[],
): Promise<Owners> {
  const { queries, node } = command.context;
  const found = queries.get('node', nodeId);
  if (paths.length === 0 || found?.status !== 'ready' || !supports(found, 'formerOwners')) return {};
  return (await ask(command, node(nodeId), { kind: 'read-owners', paths })).owners ?? {};
}

/** Returns the key `owners` for a step, or nothing if the node's version would reject that key. */
export function ownersFor(
  { context: { queries } }: Command,
  nodeId: string,
  owners: Owners | undefined,
): { readonly owners?: Owners } {
  return owners !== undefined && supports(queries.get('node', nodeId), 'formerOwners') ? { owners } : {};
}
