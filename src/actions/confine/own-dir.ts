import { isPermitted } from '../../model/confine/permits.ts';
import { nodesLacking } from '../../model/node-version.ts';
import type { Context } from '../context.ts';
import { type Holdings, permitsOf } from './holdings.ts';
import { pathsInPlace } from '../../cluster/lower/project-files.ts';

type Parts = Pick<Context, 'queries' | 'daemon'>;

/** Where a push and the editor have the files of an application. */
export function defaultDirOf({ daemon }: Pick<Context, 'daemon'>, projectName: string): string {
  return `${daemon.rootDir}/projects/${projectName}`;
}

/** The directory in which an application may mount anything. It has none while a node is too old to guard it. */
export function ownDirFor(parts: Parts, projectName: string): string | undefined {
  if (nodesLacking(parts.queries.all('node'), 'ownDirectories').length > 0) return undefined;
  return parts.queries.get('project', projectName)?.ownDir ?? defaultDirOf(parts, projectName);
}

/** Whether a path of a deployer's project keeps its place on the node: it has a permit, or the application uses it. */
export function staysInPlace(holdings: Holdings, projectName: string): (path: string) => boolean {
  const permits = permitsOf(holdings, projectName);
  const withData = new Set(
    holdings.queries
      .all('node')
      .flatMap(({ data = [] }) =>
        data.flatMap((one) => (one.projectName === projectName ? one.source : [])),
      ),
  );
  const mounted = pathsInPlace(holdings.queries.services(projectName));
  return (value) =>
    withData.has(value) || mounted.includes(value) || isPermitted(permits, { kind: 'path-ro', value });
}
