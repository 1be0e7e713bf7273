import { backupStore } from '../../api/store.ts';
import { backUpVolume } from '../../api/volume-data.ts';
import type { BackupPlan } from '../../model/schedules.ts';
import { listDir, removeFile } from '../../os/files.ts';
import type { Caller } from '../caller.ts';
import type { NodeParts } from '../context.ts';
import type { Dispatch } from '../dispatch.ts';
import { createNode } from '../node.ts';

/** One run of a schedule: the call that root would make on this node, and then the removal of old backups. */
export async function performBackup(
  {
    nodeId,
    facts,
    clock,
    dispatch,
  }: Pick<NodeParts, 'nodeId' | 'facts' | 'clock'> & { readonly dispatch: Dispatch },
  { name, plan: { source, keep } }: { readonly name: string; readonly plan: BackupPlan },
  signal: AbortSignal,
): Promise<string> {
  const notes: string[] = [];
  const warn = (warning: string): void => void notes.push(warning);
  const caller: Caller = { via: 'socket', nodeId, peer: null, token: null, onNode: null, signal, warn };
  const here = createNode(
    { id: nodeId, hostname: facts.hostname, isHere: true },
    (operation, { body, ...parameters }: { readonly body?: unknown }) =>
      dispatch(operation, async () => ({ parameters, body }), caller),
  );
  if (source.kind === 'store') {
    const stamp = new Date(clock.nowMs()).toISOString().replaceAll(/[-:.]/g, '');
    const file = `${name}-${stamp}.backup`;
    const { path } = await here.call(backupStore, { body: { path: `${source.dir}/${file}` } }, signal);
    const isOwn = (one: string): boolean =>
      one.startsWith(name) && /^-\d{8}T\d{9}Z\.backup$/.test(one.slice(name.length));
    const older = (await listDir(source.dir)).filter((one) => isOwn(one) && one !== file);
    for (const one of older
      .sort()
      .reverse()
      .slice(keep - 1))
      await removeFile(`${source.dir}/${one}`);
    return [`${path} on ${facts.hostname}`, ...notes].join('; ');
  }
  const { kind: _, name: volume, ...given } = source;
  for await (const event of here.events(
    backUpVolume,
    { name: volume, body: { ...given, series: { name, keep } } },
    signal,
  )) {
    if (event.kind === 'warning') warn(event.message);
    if (event.kind === 'progress' && event.text === 'Backed up') notes.unshift(`saved ${event.details}`);
  }
  return notes.join('; ');
}
