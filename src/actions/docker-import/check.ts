import type { DockerImport } from '../../api/docker-import.ts';
import { isAppError } from '../../base/app-error.ts';
import { refusalOf } from '../../base/refusal.ts';
import { humanSize } from '../../base/units.ts';
import { rivalsOf } from '../../manager/data-lock.ts';
import {
  hasProject,
  importFailure,
  importRecords,
  nextSteps,
} from '../../model/backups/docker-import.ts';
import { partText } from '../../model/backups/manifest.ts';
import { endCommand, ownerText } from '../../model/standalone.ts';
import type { Caller } from '../caller.ts';
import { ofProject } from '../projects/deploy.ts';
import { tryRestore } from '../projects/deployment/dry-run.ts';
import { type Measured, requireNothingNewerHere } from './newer-data.ts';
import { ask, type Importing, ownVolumeFinder, partOf, stepOn, warn } from './steps.ts';

/** A deployment has these errors only until Docker has stopped, and the import has created what is external. */
const passing =
  /^(NET_PORT_IN_USE|CLUSTER_(NETWORK|VOLUME|SECRET|CONFIG)_NOT_FOUND|DAEMON_CONTAINER_NOT_FOUND)$/;

/** Finds what would make an import fail, and reports what it would copy and replace. It changes nothing. */
export async function checkImport(
  importing: Importing,
  wanted: DockerImport,
  caller: Caller,
): Promise<void> {
  const { context, record } = importing;
  requireFree(importing);
  requireOwnVolumes(importing);
  const { hostname, availability } = context.queries.node(record.nodeId);
  if (availability !== 'active')
    throw importFailure(
      `${hostname} takes no new containers`,
      `flotilla node update --availability active ${hostname}`,
    );
  for (const { kind, name, dataBase64 } of wanted.data) {
    const own = context.queries.all(kind).find((one) => one.name === name && one.projectName === null);
    if (own === undefined && dataBase64 === null)
      throw importFailure(
        `Docker only shows the secret ${name} to root, and only in a running container`,
        `use sudo, or create it first: flotilla secret create ${name} FILE`,
      );
    if (own !== undefined && dataBase64 !== null && own.dataBase64 !== dataBase64)
      throw importFailure(
        `Flotilla has a ${kind} ${name} whose content differs from Docker's`,
        `to use Docker's, first run: ${kind === 'secret' ? 'flotilla secret rm' : 'flotilla config rm'} ${name}`,
      );
  }
  const { createdMs = 0 } = await ask(importing, {
    kind: 'docker',
    verb: 'check',
    docker: record.docker,
  });
  const measured = await measure(importing);
  if (wanted.replacesNewer !== true) requireNothingNewerHere(importing, measured, createdMs);
  const getsLabels = Object.keys(wanted.nodeLabels).length > 0;
  for (const { project, deployment, images } of wanted.applications)
    try {
      const pinned = { ...ofProject(deployment, project), images, kept: null };
      await tryRestore(context, caller, pinned);
    } catch (error) {
      if (!isAppError(error)) throw error;
      const isLasting = ({ code }: { readonly code: string }): boolean =>
        !passing.test(code) && !(getsLabels && code === 'CLUSTER_NO_NODE');
      if (error.reasons.some(isLasting)) throw refusalOf(error.reasons.filter(isLasting));
      if (error.reasons.length === 0 && isLasting(error)) throw error;
    }
  requireRoom(importing, measured);
}

/** An application that was only tried on this node is replaced. */
export function requireFree(importing: Importing): void {
  const { context, record } = importing;
  for (const { name, project } of record.applications) {
    rivalsOf(context, { operation: 'restore', project });
    const earlier = context.queries
      .records(importRecords)
      .find(({ value }) => hasProject(value, project));
    if (earlier !== undefined)
      throw importFailure(`${name} has been imported already`, nextSteps(earlier.value));
    const tasks = context.queries.tasks(project);
    if (tasks.some(({ nodeId }) => (nodeId ?? record.nodeId) !== record.nodeId))
      throw importFailure(
        `an application ${project} runs on other nodes`,
        `to replace it with Docker's application, first run: flotilla compose -p ${project} down`,
      );
    if (tasks.length > 0)
      warn(
        importing,
        `Flotilla's own ${project} is replaced, and the files of its volumes are set aside`,
      );
  }
}

/** The volumes are on Docker's node, and no other application uses them. */
export function requireOwnVolumes({ context: { queries }, record }: Importing): void {
  const names = record.applications.flatMap(({ volumes }) => volumes.map((one) => one.name));
  for (const { id, name, nodeId } of queries.all('volume').filter((one) => names.includes(one.name))) {
    if ((nodeId ?? record.nodeId) !== record.nodeId)
      throw importFailure(
        `Flotilla has the volume ${name} on another node`,
        `flotilla volume move ${name} ${queries.node(record.nodeId).hostname}`,
      );
    const user = queries
      .all('service')
      .find(
        ({ refs, projectName }) =>
          Object.values(refs.volumes).includes(id) && !hasProject(record, projectName),
      );
    if (user === undefined) continue;
    const owner = { projectName: user.projectName, serviceName: user.name };
    throw importFailure(`${ownerText(owner)} uses Flotilla's volume ${name}`, endCommand(owner, 'down'));
  }
}

async function measure(importing: Importing): Promise<Measured[]> {
  const find = await ownVolumeFinder(importing);
  const measured: Measured[] = [];
  for (const { project, volumes } of importing.record.applications)
    for (const volume of volumes) {
      const ownName = volume.owner && find(project, volume);
      const step = {
        kind: 'measure',
        ...stepOn(importing, volume),
        ...(ownName && { ownName }),
      } as const;
      measured.push({ ...(await ask(importing, step)), project, volume });
    }
  return measured;
}

function requireRoom(importing: Importing, measured: readonly Measured[]): void {
  let totalBytes = 0;
  for (const { volume, sizeBytes = 0, roomBytes = 0 } of measured) {
    const id = partText(partOf(volume));
    importing.report({
      kind: 'progress',
      id,
      status: 'done',
      text: 'To copy',
      details: humanSize(sizeBytes),
    });
    totalBytes += sizeBytes;
    if (totalBytes > roomBytes)
      throw importFailure(
        `the copies need at least ${humanSize(totalBytes)}, and there is room for ${humanSize(roomBytes)}`,
        'nothing was changed; free some space, for example with: docker builder prune',
      );
  }
}
