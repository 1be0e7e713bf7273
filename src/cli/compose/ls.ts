import { type ContainerSummary, listContainers } from '../../api/containers.ts';
import { listProjects } from '../../api/projects.ts';
import { swarmStatus } from '../../api/swarm.ts';
import type { CliContext } from '../context.ts';
import { readFilters } from '../filters.ts';
import { formatTable } from '../print/table.ts';
import { wordOf } from './options.ts';

/** Lists projects with a running container, and counts only such containers; with `--all`, with any container. */
export async function ls(
  context: CliContext,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const format = wordOf('--format', options['format'], ['table', 'json']);
  const filters = readFilters(options['filter'], ['name']);
  const isAll = options['all'] === true;
  const client = await context.daemon();
  const [projects, { role }] = await Promise.all([
    client.call(listProjects, {}),
    client.call(swarmStatus, {}),
  ]);
  const containers: ContainerSummary[] = [];
  // Without a project, only the containers of this node are listed.
  if (role === 'manager')
    for (const { name: project } of projects)
      containers.push(...(await client.call(listContainers, { project, all: isAll })));
  else containers.push(...(await client.call(listContainers, { all: isAll })));
  const byProject = Map.groupBy(containers, (one) => one.projectName);
  const rows = projects.flatMap((project) => {
    const own = byProject.get(project.name) ?? [];
    return own.length > 0 && filters.matches('name', project.name)
      ? [{ Name: project.name, Status: statusOf(own), ConfigFiles: project.configFiles.join(',') }]
      : [];
  });
  if (options['quiet'] === true) context.out.write(rows.map((row) => `${row.Name}\n`).join(''));
  else if (format === 'json') context.out.write(`${JSON.stringify(rows)}\n`);
  else
    context.out.write(
      formatTable(
        ['NAME', 'STATUS', 'CONFIG FILES'],
        rows.map((row) => [row.Name, row.Status, row.ConfigFiles]),
        { leastWidth: 20, gap: 3 },
      ),
    );
}

/** `exited(1), running(3)`. */
function statusOf(containers: readonly ContainerSummary[]): string {
  const counts = new Map<string, number>();
  for (const one of containers) {
    const text = stateOf(one);
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts]
    .sort()
    .map(([text, count]) => `${text}(${count})`)
    .join(', ');
}

function stateOf({ state, error }: ContainerSummary): string {
  if (error?.code !== 'CLUSTER_NODE_DOWN') return state;
  return state === 'removing' ? 'removed when its node is back' : 'node down';
}
