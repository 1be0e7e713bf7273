import { isWithin } from '../../../base/absolute-path.ts';
import { isLeftOut } from '../../../model/backups/backup-key.ts';
import { isWrittenData, pathsOf, projectDirOf } from '../../../model/data/mount-kinds.ts';
import { isSystemPath } from '../../../model/data/system-paths.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { type Location, locationsOf } from './record.ts';

/**
 * The paths that services have written to which are not deployed, such as those with a profile. A backup saves them
 * too. The store lacks the definitions of these services, so only their records tell.
 */
export function idlePathsOf(view: View, projectName: string): Location[] {
  const project = get(view, 'project', projectName);
  const dir = project === undefined ? '' : projectDirOf(project);
  if (dir === '') return [];
  const services = servicesOfProject(view, projectName).filter((one) => one.run === undefined);
  // What a deployed service writes to, or leaves out, follows that service's settings.
  const mounts = services.flatMap(({ spec }) => spec.volumes ?? []);
  const inUse = [
    dir,
    ...pathsOf({ volumes: mounts.filter((one) => isWrittenData(one) || isLeftOut(one)) }),
  ];
  const paths = locationsOf(view, projectName).filter((one) => one.kind === 'path');
  return paths.filter(
    ({ source, serviceName, isLeftOut: mark }) =>
      // Outside of the project, an unmarked path may be that of a removed service, and have another use by now.
      (isWithin(dir, source) || (mark === false && !isSystemPath(source))) &&
      !services.some((one) => one.name === serviceName) &&
      !paths.some((one) => one.isLeftOut === true && isWithin(source, one.source)) &&
      !inUse.some((one) => isWithin(source, one)),
  );
}
