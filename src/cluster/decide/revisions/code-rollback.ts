import { AppError } from '../../../base/app-error.ts';
import type { Deployment, PreparedDeployment } from '../../../model/deployment.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { builtImageId, builtImageKey } from '../../../model/services/borrowed.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { presentRevision, versionsOf } from '../revisions.ts';
import { chosenRevision, skippedOneOffs } from '../rollback.ts';
import { formerCode } from './former-code.ts';
import { badVersionWarnings } from '../harms/former-settings.ts';
import { filesAfterMove } from './rollback-files.ts';

// `flotilla rollback` deploys the code of a revision with the present settings. The loader merges the two:
// deploy/revisions/roll-back.ts.

export type RollbackTarget = {
  readonly number: number;
  readonly warnings: readonly {
    readonly code: string;
    readonly message: string;
    readonly hint?: string | undefined;
  }[];
};

/**
 * The revision to return to: by default, the last one that has worked, and that has other code than the last
 * deployment. Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_REVISION_NOT_FOUND.
 */
export function rollbackTarget(view: View, projectName: string, number: number | null): RollbackTarget {
  const [last] = revisionsOfProject(view, projectName);
  const target =
    number === null && last !== undefined
      ? formerCode(view, last)
      : chosenRevision(view, projectName, number);
  const edited = number === null ? last?.deployment?.editedFiles : undefined;
  if (edited !== undefined)
    throw new AppError({
      code: 'CLUSTER_REVISION_NOT_FOUND',
      message: `the last change of ${projectName} was an edit of ${edited.join(', ')}, which a rollback can't undo`,
      hint:
        `put the former content back, and run: flotilla restart -p ${projectName}` +
        (target === undefined
          ? ''
          : `; to undo the change before that: flotilla rollback -p ${projectName} ${target.number}`),
    });
  if (target === undefined)
    throw new AppError({
      code: 'CLUSTER_REVISION_NOT_FOUND',
      message: `${projectName} has no earlier code to return to, apart from versions that failed or were undone`,
      hint:
        `\`flotilla app history -p ${projectName}\` lists the revisions` +
        // The former settings may not fit the data of a restore or of an upgraded database.
        (last?.deployment?.restoredFrom === undefined
          ? `; to undo a change of the settings: flotilla compose -p ${projectName} rollback`
          : ''),
    });
  const isRunning = number === null && presentRevision(view, projectName) === target;
  return {
    number: target.number,
    warnings: isRunning ? [alreadyRunning(view, target)] : badVersionWarnings(view, target),
  };
}

function alreadyRunning(view: View, running: RevisionObject): RollbackTarget['warnings'][number] {
  const { projectName, number } = running;
  const former = formerCode(view, running);
  return {
    code: 'CLUSTER_ROLLED_BACK',
    message: `the last deployment of ${projectName} failed and was undone: revision ${number} is already running`,
    hint: former && `to go back further: flotilla rollback -p ${projectName} ${former.number}`,
  };
}

/**
 * Completes a deployment of a revision's files. It adds the revision's images, the one-offs that must not run again,
 * and the services that those files lack. Errors: as `rollbackTarget`.
 */
export function asRollback<Given extends Deployment>(
  view: View,
  given: Given,
): Given & Pick<PreparedDeployment, 'images' | 'completed' | 'restores'> {
  const { project, redeploy, disabledServices = [] } = given;
  if (redeploy?.restores === undefined) return given;
  const revision = chosenRevision(view, project.name, redeploy.restores);
  const versions = versionsOf(view, revision);
  const services = Object.entries(project.services);
  const images = services.flatMap(([name, { image: reference, platform }]) => {
    const { spec, image } = versions[name] ?? {};
    // A setting may name another image.
    return image != null && spec?.image === reference && spec?.platform === platform
      ? [[name, image] as const]
      : [];
  });
  const former = services.map(
    ([name, one]) => [name, withFormerBuilds(one, versions[name]?.spec ?? one)] as const,
  );
  const files = { ...filesAfterMove(view, revision), ...given.files };
  return {
    ...given,
    ...(Object.keys(files).length > 0 && { files }),
    project: { ...project, services: Object.fromEntries(former) },
    disabledServices: [
      ...disabledServices,
      ...Object.keys(versions).filter((name) => !Object.hasOwn(project.services, name)),
    ],
    images: Object.fromEntries(images),
    completed: skippedOneOffs(view, revision),
    restores: revision.number,
  };
}

/** Pins the built images that a service mounts, or runs before its start, to those of the former version. */
function withFormerBuilds(service: Service, former: Service): Service {
  const pinned = <One extends object>(one: One, reference: string | undefined): One => {
    const id = builtImageId(former, reference ?? '');
    return id === null ? one : { ...one, [builtImageKey]: id };
  };
  const { volumes, pre_start: steps } = service;
  return {
    ...service,
    ...(volumes && {
      volumes: volumes.map((one) => (one.type === 'image' ? pinned(one, one.source) : one)),
    }),
    ...(steps && { pre_start: steps.map((one) => pinned(one, one.image)) }),
  };
}
