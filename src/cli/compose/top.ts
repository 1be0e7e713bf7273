import { listContainerProcesses } from '../../api/containers.ts';
import { isAppError } from '../../base/app-error.ts';
import { isUp } from '../../model/container.ts';
import type { CliContext } from '../context.ts';
import { formatTable } from '../print/table.ts';
import { sourceOf, withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';

export async function top(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const running = (await withOneOffs(client, project, services)).filter(isUp);
  const lost: unknown[] = [];
  const results = await Promise.all(
    running.map(async (one) => {
      const { name, slot } = one;
      try {
        const { titles, processes } = await client.call(listContainerProcesses, { name });
        return [
          { titles, rows: processes.map((cells) => [sourceOf(one), String(slot ?? 1), ...cells]) },
        ];
      } catch (error) {
        if (!isAppError(error, 'DAEMON_NODE_UNREACHABLE')) throw error;
        lost.push(error);
        return [];
      }
    }),
  );
  print(context, results.flat());
  // After the processes on the other nodes.
  if (lost.length > 0) throw lost[0];
}

function print(
  context: CliContext,
  tables: readonly { readonly titles: readonly string[]; readonly rows: readonly string[][] }[],
): void {
  const [first] = tables;
  if (first === undefined) return;
  const head = ['SERVICE', '#', ...first.titles];
  context.out.write(
    formatTable(
      head,
      tables.flatMap((one) => one.rows),
      { leastWidth: 4, gap: 2 },
    ),
  );
}
