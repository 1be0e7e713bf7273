import { explainServices } from '../api/projects.ts';
import { getStatus } from '../api/status.ts';
import { isAppError } from '../base/app-error.ts';
import type { ClusterProblem } from '../model/problems/problem.ts';
import { withoutWhy } from '../model/released-texts.ts';
import type { ApiClient, CliContext } from './context.ts';
import { explanationText } from './print/explanation.ts';
import { problemTexts } from './print/status-text.ts';
import { forShell } from './application/hints.ts';

/** `why` for services or jobs of one application; none: all. Out: their history, and then their problems. */
export async function explain(
  context: CliContext,
  { project, services }: { readonly project: string; readonly services: readonly string[] },
): Promise<string> {
  const client = await context.daemon();
  const [explanations, problems] = await Promise.all([
    client.call(explainServices, { project, service: services }),
    problemsOf(client, project),
  ]);
  const own = problems.filter(
    (one) =>
      services.length === 0 || one.projectName === null || services.includes(one.serviceName ?? ''),
  );
  const shown = own.map((one) => ({ ...one, fix: forShell(context, withoutWhy(one.fix)) }));
  return [explanationText(explanations), ...problemTexts(shown, context.nowMs())].join('\n');
}

/** A daemon of version 0.2 has no list. */
async function problemsOf(client: ApiClient, project: string): Promise<readonly ClusterProblem[]> {
  try {
    return (await client.call(getStatus, { project })).problems;
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [];
  }
}
