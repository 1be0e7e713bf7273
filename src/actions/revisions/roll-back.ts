import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../base/assert.ts';
import type { ValueOf } from '../../base/shape.ts';
import { firstOf } from '../../base/units.ts';
import { rollbackCode } from '../../api/projects.ts';
import { supports } from '../../model/node-version.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { homeOf, runJobAs } from '../projects/sources.ts';
import { revisionFor } from './actions.ts';
import { overrideOf, variablesOf } from './variables.ts';
import { type RollbackReport, unrestoredFiles } from '../project-files/unrestored.ts';
import { rollbackTarget } from '../../cluster/decide/revisions/code-rollback.ts';
import type { RollbackJob } from '../../model/source-jobs.ts';

type Request = { readonly project: string; readonly body: ValueOf<typeof rollbackCode.body.shape> };

/** `flotilla rollback`: chooses the revision, and has a process load and deploy it with the rights of the caller. */
export async function* rollBackCode(
  context: Context,
  { project, body }: Request,
  caller: Caller,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { queries, nodeId } = context;
  const home = homeOf(context, project, caller);
  // The revision has what a rollback needs, so an older node with the files doesn't hold it up.
  if (!home.isHere && supports(queries.get('node', home.id), 'codeRollback'))
    return yield* home.events(rollbackCode, { project, body }, caller.signal);
  const { number, warnings } = rollbackTarget(queries.view(), project, body.revision ?? null);
  const [target, running] = [number, null].map((one) =>
    revisionFor(context, { project, number: one }, { nodeId, user: caller.user }),
  );
  assert(target != null && running != null, 'the chosen revision is stored');
  const job: RollbackJob = {
    kind: 'rollback',
    projectName: project,
    target,
    running,
    variables: variablesOf(queries, { project }),
    override: overrideOf(queries, project),
    isDryRun: body.dryRun === true,
    timeoutMs: body.timeoutMs ?? null,
  };
  for (const one of warnings) yield warningOf(one);
  const files = await unrestoredFiles(context, { project, number }, caller.signal);
  yield* files.warnings;
  // A revision without its source is restored as by `compose rollback`, which gives the same warnings.
  const isRepeated = (event: ChangeEvent): boolean =>
    files.warnings.some((one) => isDeepStrictEqual(one, event));
  const id = `Code of revision ${number}`;
  let reported = 0;
  for await (const one of runJobAs(context, job, caller)) {
    if (one.kind === 'diagnostics') {
      // Each list has the earlier findings, too. The error that follows has the errors.
      yield* one.diagnostics
        .slice(reported)
        .flatMap((found) => (found.severity === 'error' ? [] : warningOf(found)));
      reported = Math.max(reported, one.diagnostics.length);
    } else if (one.kind === 'change') {
      if (one.event.kind === 'done')
        yield { kind: 'progress', id, status: 'done', ...endingOf(files, one.event.spared) };
      if (!isRepeated(one.event)) yield one.event;
    }
  }
}

/** The words of the last line, which names the services that have not gone back. */
function endingOf({ ending }: RollbackReport, spared: readonly string[] = []): RollbackReport['ending'] {
  if (spared.length === 0) return ending;
  const staying = `${firstOf(spared)} ${spared.length === 1 ? 'stays' : 'stay'} on the newer code`;
  return { text: 'Partly restored', details: [ending.details ?? [], staying].flat().join('; ') };
}

function warningOf(found: { code: string; message: string; hint?: string | undefined }): ChangeEvent {
  const { code, message, hint } = found;
  return { kind: 'warning', code, message: hint === undefined ? message : `${message} (${hint})` };
}
