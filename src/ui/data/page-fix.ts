import type { ClusterProblem } from '../../model/problems/problem.ts';
import { applicationPath, containerPath } from '../paths.ts';

export type FixPart = string | { readonly text: string; readonly path: string };

/** The commands that only show something, and the views that show the same. */
function viewOf(command: string, application: string): FixPart | undefined {
  const [, container] = /^logs(?: --tail \d+)? (\S+)$/.exec(command) ?? [];
  if (container !== undefined) return { text: 'its log', path: `${containerPath(container)}/logs` };
  const views: readonly (readonly [RegExp, string, string])[] = [
    [/^git logs /, 'the output of the run', `${application}/repository`],
    [/^git update /, 'the settings of the repository', `${application}/repository`],
    [
      /^(?:compose -p \S+ logs|logs -p \S+) --previous/,
      'the log of replaced containers',
      `${application}/logs?of=replaced`,
    ],
    [/^(?:compose -p \S+|service) logs|^logs -p /, 'the log', `${application}/logs`],
    [/^compose -p \S+ history$|^app history -p \S+$/, 'the history', `${application}/history`],
    [/^job logs /, 'the last run of the job', `${application}/jobs`],
    [/^why /, 'the page of the application', application],
    [/^backup history /, 'the page Backups', '/backups'],
    [/^(?:domain|ingress) ls$/, 'the page Routes', '/routes'],
  ];
  const [, text, path] = views.find(([pattern]) => pattern.test(command)) ?? [];
  return text === undefined || path === undefined ? undefined : { text, path };
}

/** A fix in which buttons and links have replaced the commands. A command that needs a shell stays. */
export function pageFixOf({
  fix,
  actions = [],
  projectName,
}: Pick<ClusterProblem, 'fix' | 'actions' | 'projectName'>): FixPart[] {
  const application = projectName === null ? '/applications' : applicationPath(projectName);
  return fix.split(/((?:run )?`flotilla [^`]+`|(?<=^|: )flotilla [^;`]+)/).map((part, index) => {
    if (index % 2 === 0) return part;
    const command = part.replace(/^run |`/g, '');
    const action = actions.find((one) => one.command === command);
    if (action !== undefined) return `${part.startsWith('run ') ? 'press ' : ''}“${action.label}”`;
    return (!part.startsWith('run ') && viewOf(command.slice('flotilla '.length), application)) || part;
  });
}
