import { explainServices } from '../api/projects.ts';
import { getStatus } from '../api/status.ts';
import { isAppError } from '../base/app-error.ts';
import type { ClusterProblem } from '../model/problems/problem.ts';
import type { ApiClient, CliContext } from './context.ts';
import { explanationText } from './print/explanation.ts';
import { problemTexts } from './print/status-text.ts';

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
  return [explanationText(explanations), ...problemTexts(own.map(withoutWhy), context.nowMs())].join(
    '\n',
  );
}

/** A fix must not send its reader to the command that prints it. */
export function withoutWhy(problem: ClusterProblem): ClusterProblem {
  return { ...problem, fix: problem.fix.replace(/`flotilla why \S+` shows/, 'is shown above') };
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
