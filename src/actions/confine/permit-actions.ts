import { addPermits, listPermits, removePermits } from '../../api/permits.ts';
import { AppError } from '../../base/app-error.ts';
import { parsePermit, permitText } from '../../model/confine/permits.ts';
import { type Action, managerAction } from '../action.ts';
import { noteLinksOnNodes } from '../own-dirs/links.ts';
import { checkProjectName } from '../projects/project-name.ts';
import { permitRecords } from './holdings.ts';

const permitsMax = 200;

export const permitActions: readonly Action[] = [
  managerAction(listPermits, async ({ queries }, { project }) =>
    queries
      .records(permitRecords)
      .filter(({ key }) => (project ?? key) === key)
      .map(({ key, value }) => ({ project: key, permits: value.permits })),
  ),
  managerAction(addPermits, async (context, { project, permits: given }, { signal }) => {
    checkProjectName(project);
    const added = given.map(normalText);
    const result = await context.records.edit((table) => {
      const permits = [
        ...new Set([...(table.get(permitRecords, project)?.permits ?? []), ...added]),
      ].sort();
      if (permits.length > permitsMax)
        throw new AppError({ code: 'BASE_LIMIT', message: `a project can have ${permitsMax} permits` });
      table.put(permitRecords, project, { permits });
      return { project, permits };
    });
    const paths = added.flatMap((one) => /^path=(.*)$/s.exec(one)?.[1] ?? []);
    await noteLinksOnNodes(context, {
      projectName: project,
      paths,
      isVouched: true,
      isDryRun: true,
      signal,
    });
    return result;
  }),
  managerAction(removePermits, async (context, { project, permits: given }) => {
    const removed = given.map(normalText);
    await context.records.edit((table) => {
      const had = table.get(permitRecords, project)?.permits ?? [];
      const unknown = removed.find((one) => !had.includes(one));
      if (unknown !== undefined)
        throw new AppError({
          code: 'DAEMON_PERMIT_NOT_FOUND',
          message: `${project} has no permit ${unknown}`,
          hint: `flotilla permit ls ${project}`,
        });
      const permits = had.filter((one) => !removed.includes(one));
      if (permits.length === 0) table.remove(permitRecords, project);
      else table.put(permitRecords, project, { permits });
    });
    const reach = new (await import('./reach.ts')).Reach(context, project);
    const using = context.queries
      .services(project)
      .filter((one) => reach.missing(reach.needsOfVersion(one.name, one)).length > 0);
    return { stillUsedBy: using.map((one) => one.name) };
  }),
];

function normalText(text: string): string {
  const permit = parsePermit(text);
  if (permit.ok) return permitText(permit.value);
  throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: permit.message });
}
