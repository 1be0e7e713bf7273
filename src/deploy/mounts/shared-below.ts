import { join, relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { firstOf } from '../../base/units.ts';
import { pathOf } from '../../model/data/mount-kinds.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Mount, Project } from '../../model/project.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import { serviceHash } from '../../spec/hash.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import type { Files } from './copies.ts';
import { allMountsOf, partlyWritten } from './project-mounts.ts';
import type { RevisionSource } from '../../model/revisions/revision-source.ts';

export type Delivered = {
  /** With the mounts that its copies need. */
  readonly deployment: LoadedProject['deployment'];
  /** What the revision notes about the delivery. */
  readonly notes: Pick<RevisionSource, 'undelivered' | 'sharesWrites'>;
};

/**
 * Mounts the written paths into the copies above them, so that a container sees the files of its own version, and the
 * data that other services write. `below`: by the path of each copy, those written paths.
 */
export function withWrittenBelow<Given extends Pick<Deployment, 'project' | 'serviceHashes'>>(
  deployment: Given,
  below: ReadonlyMap<string, readonly string[]>,
): Given {
  const changed = Object.entries(deployment.project.services).flatMap(([name, service]) => {
    const { volumes = [] } = service;
    const added = volumes.flatMap((one) => mountsInto(one, volumes, below.get(pathOf(one) ?? '') ?? []));
    return added.length === 0 ? [] : [[name, { ...service, volumes: [...volumes, ...added] }] as const];
  });
  if (changed.length === 0) return deployment;
  const services: Project['services'] = {
    ...deployment.project.services,
    ...Object.fromEntries(changed),
  };
  const hashes = Object.fromEntries(changed.map(([name, service]) => [name, serviceHash(service)]));
  return {
    ...deployment,
    project: { ...deployment.project, services },
    serviceHashes: { ...deployment.serviceHashes, ...hashes },
  };
}

/** The same for a project that is loaded from a revision, which has these files. It keeps the revision's notes. */
export function deliveredAgain(loaded: LoadedProject, files: Files): Delivered {
  const { undelivered, sharesWrites } = loaded.source.revision?.source ?? {};
  const below = [...(sharesWrites === true ? partlyWritten(allMountsOf(loaded)) : [])];
  return {
    deployment: withWrittenBelow(loaded.deployment, new Map(below.filter(([path]) => path in files))),
    notes: { ...(undelivered && { undelivered }), ...(sharesWrites && { sharesWrites }) },
  };
}

/** Returns the mounts of the written paths in a copy, except those that another mount of the service covers. */
function mountsInto(copy: Mount, all: readonly Mount[], written: readonly string[]): Mount[] {
  const inner = all.flatMap(({ target = '' }) =>
    target !== copy.target && isWithin(copy.target ?? '', target) ? target : [],
  );
  return written.flatMap((source): Mount[] => {
    const target = join(copy.target ?? '', relative(pathOf(copy) ?? '', source));
    return inner.some((one) => isWithin(one, target))
      ? []
      : [{ type: 'bind', source, target, read_only: true, bind: { create_host_path: true } }];
  });
}

/** Warns if the running containers have such a copy without the written paths, as version 0.4 has deployed it. */
export async function* warnOfNewlyVisibleData(
  workingDir: string,
  below: ReadonlyMap<string, readonly string[]>,
  running: StoredRevision | null,
): Reporting {
  const formerDir = running?.source?.workingDir ?? workingDir;
  for (const [path, written] of running?.source?.sharesWrites === true ? [] : below) {
    if (running?.mounted[join(formerDir, relative(workingDir, path))] === undefined) continue;
    const [outer, inner] = [
      mountName(path, workingDir),
      firstOf(written.map((one) => mountName(one, workingDir))),
    ];
    yield {
      kind: 'warning',
      message:
        `the containers that read ${outer} are going to see the data in ${inner}, and to run on its node. ` +
        'To keep them apart, mount less of the project, or cover that path with a tmpfs',
    };
  }
}
