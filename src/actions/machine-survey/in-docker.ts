import { isWithin } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import { isRecord, listIn, recordIn, textIn, textMapIn } from '../../base/record.ts';
import { databaseNamed, isDataDir, programOf } from '../../model/data/databases.ts';
import {
  boundDevice,
  type Claims,
  type Conflict,
  type WriteClaim,
  writeKey,
} from '../../model/machine-survey.ts';
import { fileFacts, realPathOrSame } from '../../os/files.ts';
import {
  type DockerApplication,
  type DockerContainer,
  listApplications,
} from '../../wire/docker-engine/applications.ts';
import type { DockerEngine } from '../../wire/docker-engine/client.ts';

type Writer = {
  readonly application: DockerApplication;
  readonly container: DockerContainer;
  readonly path: string;
  readonly target: string;
};

/** Compares claims with the applications and volumes of a real Docker. Errors: those of `DockerEngine`. */
export async function conflictsInDocker(
  docker: DockerEngine,
  claims: Claims,
  signal: AbortSignal,
): Promise<Conflict[]> {
  const [applications, listed] = await Promise.all([
    listApplications(docker, { signal }),
    docker.call('GET', '/volumes', { signal }),
  ]);
  const volumes = ((isRecord(listed) ? listIn(listed, 'Volumes') : null) ?? []).filter(isRecord);
  const devices = new Map(
    volumes.map((one) => [textIn(one, 'Name'), boundDevice(textMapIn(one, 'Options'))]),
  );
  const writers: Writer[] = [];
  for (const application of claims.writes.length === 0 ? [] : applications)
    for (const container of application.containers)
      for (const { name, source, target } of container.mounts.filter(
        (one) => one.isWritable && one.source.length > 1,
      ))
        writers.push({
          application,
          container,
          target,
          path: await realPathOrSame(devices.get(name) ?? source),
        });
  const found = dataLeft(
    applications,
    claims.projects,
    claims.volumes.filter((one) => devices.has(one)),
  );
  for (const claim of claims.writes) {
    const path = await realPathOrSame(claim.source);
    for (const writer of writers.filter((one) => isWithin(one.path, path) || isWithin(path, one.path))) {
      if (!writer.container.isRunning && !(await startsAtBoot(docker, writer.container, signal)))
        continue;
      // A single file is nearly always configuration that only lacks `:ro`.
      const isTwice =
        writer.path === path && isSameService(claim, writer) && (await fileFacts(path))?.kind === 'dir';
      found.push(writerConflict(claim, writer, isTwice));
    }
  }
  return found;
}

function dataLeft(
  applications: readonly DockerApplication[],
  projects: readonly string[],
  volumes: readonly string[],
): Conflict[] {
  const base = { kind: 'data', isHarmful: false } as const;
  const ofVolumes = volumes.map((name) => {
    const owner = applications.find((one) => one.volumes.includes(name));
    const message = `volume ${name} starts empty, and Docker has a volume of that name`;
    const fixes =
      owner === undefined ? { fix: 'to bring its data, see docs/migrating.md' } : fixesFor(owner);
    return { ...base, key: name, message, ...fixes };
  });
  const twins = applications
    .filter((one) => projects.includes(one.name) && !one.volumes.some((name) => volumes.includes(name)))
    .filter((one) => one.volumes.length > 0 || one.containers.some(({ isRunning }) => isRunning))
    .map((one) => {
      const message = `Docker also has an application ${one.name}; this is a second one, with volumes of its own`;
      return { ...base, key: one.name, message, ...fixesFor(one) };
    });
  return [...ofVolumes, ...twins];
}

/** `otherwise`: what else helps, if the application has not moved. */
function fixesFor(
  application: DockerApplication,
  otherwise: string = '',
): Pick<Conflict, 'fix' | 'inDocker'> {
  const { name, containers } = application;
  return {
    fix: `to move Docker's application here with its data: flotilla import-docker ${name}${otherwise}`,
    inDocker: {
      name,
      createdMs: Math.min(...containers.map((one) => one.createdMs)),
      fixIfMoved:
        `${name} has moved to Flotilla, and Docker's copy is outdated. Stop that for good: ` +
        `${stopCommand(application, containers)}; then disable the script or unit that starts it`,
    },
  };
}

function stopCommand({ kind, name }: DockerApplication, containers: readonly DockerContainer[]): string {
  if (kind === 'stack')
    return `docker service scale ${[...new Set(containers.map((one) => `${name}_${one.service}=0`))].join(' ')}`;
  const names = containers.map((one) => one.name).join(' ');
  return `docker update --restart=no ${names} && docker stop ${names}`;
}

/** With `unless-stopped`, a stopped container stays stopped. */
async function startsAtBoot(
  docker: DockerEngine,
  { id }: DockerContainer,
  signal: AbortSignal,
): Promise<boolean> {
  const details = await docker
    .call('GET', `/containers/${id}/json`, { signal })
    .catch((error: unknown) => {
      if (!isAppError(error, 'DOCKER_NOT_FOUND')) throw error;
    });
  const config = isRecord(details) ? recordIn(details, 'HostConfig') : null;
  return textMapIn(config ?? {}, 'RestartPolicy')['Name'] === 'always';
}

/** Also in a trial under another project name, or with another tag. A database may also have another name. */
function isSameService(claim: WriteClaim, { application, container, target }: Writer): boolean {
  const isSameProgram = programOf(container.image) === programOf(claim.image) && target === claim.target;
  if ((container.service || container.name) !== claim.service)
    return isSameProgram && isDataDir(databaseNamed(claim.image), target);
  return application.name === claim.projectName || isSameProgram;
}

function writerConflict(
  claim: WriteClaim,
  { application, container }: Writer,
  isHarmful: boolean,
): Conflict {
  const { name, isRunning } = container;
  const otherwise =
    `; or, if nothing in Docker needs that container, stop it for good: ${stopCommand(application, [container])}; ` +
    'if the service only reads, mount the path with :ro';
  return {
    kind: 'writer',
    key: writeKey(claim),
    projectName: claim.projectName,
    isHarmful,
    message:
      `service ${claim.service} and Docker's container ${name} can both write to ${claim.source}` +
      (isRunning ? '' : ' after the next boot (restart: always)') +
      (isHarmful ? ': the same service twice on one directory damages its data' : ''),
    ...fixesFor(application, isHarmful ? otherwise : ''),
  };
}
