import { isLogOfMountedFile, isScratchPath, logAdvice } from '../../../model/data/own-files.ts';
import type { DockerImport } from '../../../api/docker-import.ts';
import type { Reporting } from '../../../deploy/events.ts';
import type { Details } from '../../../docker/import/describe.ts';
import {
  type Application,
  applicationsOf,
  companionsOf,
  type Container,
  type Inventory,
  lostImagesOf,
  obstaclesOf,
} from '../../../docker/import/inventory.ts';
import { type Loaded, requestOf } from '../../../docker/import/request.ts';
import { importFailure, manualWay } from '../../../model/backups/docker-import.ts';
import { isDockersSocket } from '../../../model/services/docker-socket.ts';
import { readProcessFile } from '../../../os/paths/process-file.ts';
import { realClock } from '../../../os/real-clock.ts';
import { normalizeName } from '../../../spec/project-name.ts';
import { dockerEngine } from '../../../wire/docker-engine/client.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { loadApplication } from './files.ts';
import { readDetails, readInventory, socketOf } from './read-docker.ts';

const secretBytesMax = 1024 ** 2;
const shownPathsMax = 5;

/** Finds out what an import of these applications consists of, and says what it leaves behind. */
export async function* planImport(
  context: CliContext,
  names: readonly string[],
): Reporting<DockerImport> {
  const socketPath = await socketOf(context);
  const docker = dockerEngine(socketPath, realClock);
  const inventory = await readInventory(docker);
  const chosen = choose(names, inventory);
  const details = await readDetails(
    docker,
    inventory,
    chosen.flatMap((one) => one.containers),
  );
  const loaded: Loaded[] = [];
  for (const application of chosen) {
    const one = yield* loadApplication(context, application, details);
    loaded.push(one);
    for (const container of one.containers) yield* notesOn(container, one, details);
  }
  const request = requestOf(loaded, details, { socketPath, readFile });
  for (const { name, replicas, anonymous } of request.docker.services)
    if (replicas > 1 && anonymous.length > 0)
      yield {
        kind: 'warning',
        message: `after a return to Docker, Swarm gives the replicas of ${name} empty anonymous volumes`,
      };
  for (const { kind, name } of [
    ...request.networks.map((one) => ({ ...one, kind: 'network' })),
    ...request.data,
  ])
    yield { kind: 'note', text: plainLine(`  with the ${kind} ${name}`) };
  return request;
}

function choose(names: readonly string[], inventory: Inventory): Application[] {
  const all = applicationsOf(inventory);
  const chosen = all.filter((one) => names.includes(one.name));
  for (const name of names) {
    const [found, other] = chosen.filter((one) => normalizeName(one.name) === normalizeName(name));
    const owner = all.find(({ containers }) => containers.some((one) => one.name === name));
    const swarm = inventory.info.object('Swarm');
    if (found === undefined && owner !== undefined)
      throw importFailure(`${name} is a part of ${owner.name}`, `flotilla import-docker ${owner.name}`);
    if (
      found === undefined &&
      swarm.text('NodeID') !== undefined &&
      swarm.flag('ControlAvailable') !== true
    )
      throw importFailure(
        `Docker has no project or container ${name}, and its Swarm has several nodes`,
        manualWay,
      );
    if (found === undefined)
      throw importFailure(
        `Docker has no project, stack or container ${name}`,
        'to list them: flotilla import-docker',
      );
    if (other !== undefined)
      throw importFailure(
        `two of Docker's applications would be named ${normalizeName(name)}`,
        'give the container another name: docker rename',
      );
    const obstacles = obstaclesOf(found, inventory);
    if (obstacles.length > 0)
      throw importFailure(`${name} can't be moved safely: ${obstacles.join('; ')}`, manualWay);
    const lost = lostImagesOf(found, inventory);
    if (lost !== null) throw importFailure(`${name} can't be moved yet: ${lost.reason}`, lost.remedy);
  }
  const companions = [...companionsOf(chosen, all)];
  if (companions.length === 0) return chosen;
  throw importFailure(
    `${names.join(', ')} can't move alone: ` +
      companions.map(([{ name }, shared]) => `${name} shares ${shared}`).join('; '),
    `move them together: flotilla import-docker ${[...names, ...companions.map(([{ name }]) => name)].join(' ')}`,
  );
}

async function* notesOn(
  { id, name, serviceName, imageId, isRunning, mounts }: Container,
  { deployment }: Loaded,
  { changes }: Details,
): Reporting {
  const { image, configs = [], secrets = [] } = deployment.project.services[serviceName] ?? {};
  const paths = mounts.flatMap(({ type, source }) => (type === 'bind' ? source : []));
  const facts = [
    `${image} (${imageId.slice(7, 19)})`,
    ...(isRunning ? [] : ['stopped']),
    ...paths.map((one) => `${one} stays in place`),
  ];
  yield { kind: 'note', text: plainLine(`  ${name}: ${facts.join(', ')}`) };
  const given = [...configs, ...secrets].map(({ source = '', target = source }) =>
    target.replace(/^\/?/, '/'),
  );
  const lost = (changes.get(id) ?? []).filter((one) => !isScratchPath(one) && !given.includes(one));
  const more = lost.length > shownPathsMax ? `, and more (docker diff ${name})` : '';
  if (lost.length > 0)
    yield {
      kind: 'warning',
      message: plainLine(
        `${name} has changed files outside of its volumes, which don't move: ` +
          `${lost.slice(0, shownPathsMax).join(', ')}${more}`,
      ),
    };
  const targets = mounts.map((one) => one.target);
  for (const path of (changes.get(id) ?? []).filter((one) => isLogOfMountedFile(one, targets)))
    yield { kind: 'warning', message: plainLine(`${name} may lose rows: ${logAdvice(path)}`) };
  if (paths.some(isDockersSocket))
    yield {
      kind: 'warning',
      message: `${name} mounts Docker's socket, which still leads to Docker: see dockerSocket in docs/configuration.md`,
    };
}

function readFile({ inspected }: Container, path: string): string | null {
  const content = readProcessFile(inspected.object('State').integer('Pid') ?? 0, path, secretBytesMax);
  return content && Buffer.from(content).toString('base64');
}
