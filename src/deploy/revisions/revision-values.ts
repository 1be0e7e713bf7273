import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import type { Variables } from '../../model/revisions/variables.ts';
import { findProject } from '../read-project.ts';
import { fromRevision } from './from-revision.ts';

/**
 * The variables that the files of a revision get, wherever they come from. Without the stored `variables`, these are
 * the values that it was deployed with.
 */
export function valuesOfRevision(
  revision: StoredRevision,
  projectName: string,
  variables: Variables = storedIn(revision),
): ReadonlyMap<string, string> {
  const source = fromRevision(
    { ...revision, hasDirectory: false },
    { cwd: '/', env: {}, projectName, variables },
  );
  return findProject(source, source).input.environment;
}

function storedIn({ source }: StoredRevision): Variables {
  const all = Object.entries({ ...source?.stored, ...source?.shadowed });
  return Object.fromEntries(all.map(([name, value]) => [name, { value }]));
}
