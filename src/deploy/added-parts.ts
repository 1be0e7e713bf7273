import { withOneDataMount } from '../model/data/added-database.ts';
import { withExposedPorts } from '../model/ingress/routes.ts';
import type { Project } from '../model/project.ts';
import { databasesIn } from '../spec/print/edit-databases.ts';
import { followingRoutesIn } from '../spec/print/edit-routes.ts';

/** Fits the database and the domains that commands have put into the override file to the other files. */
export function withAddedParts(project: Project, override: string): Project {
  const routed = withExposedPorts(project, followingRoutesIn(override));
  return databasesIn(override).includes('postgres') ? withOneDataMount(routed) : routed;
}
