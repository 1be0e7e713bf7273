import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import {
  type Claims,
  type Conflict,
  subnetClaims,
  writeClaims,
  writeKey,
} from '../../model/machine-survey.ts';
import { containerWriters } from '../../os/paths/container-writers.ts';
import { dockerEngine } from '../../wire/docker-engine/client.ts';
import { dockerGlanceMsMax } from '../../wire/docker-engine/socket.ts';
import type { Context } from '../context.ts';
import { isAtRest } from '../projects/needs.ts';
import { conflictsInDocker } from './in-docker.ts';

/** Everything on this machine that meets the claims of a deployment. */
export async function surveyMachine(context: Context, claims: Claims): Promise<Conflict[]> {
  const found = [...onLinks(context, claims), ...(await askDocker(context, claims))];
  const open = claims.writes.filter((claim) => found.every((one) => one.key !== writeKey(claim)));
  if (open.length === 0 || context.dockerSocket === undefined) return found;
  const ownPids = context.engine.containers.list().flatMap((one) => one.pid ?? []);
  const writers = await containerWriters(
    open.map((one) => one.source),
    ownPids,
  );
  for (const claim of open.filter((one) => writers.has(one.source)))
    found.push({
      kind: 'writer',
      key: writeKey(claim),
      isHarmful: false,
      message:
        `service ${claim.service} and ${writers.get(claim.source)}, in a container of another engine, ` +
        `can both write to ${claim.source}`,
      fix: 'if they are the same service, stop one; to move an application of Docker: flotilla import-docker',
    });
  return found;
}

/** The certain harm to and from what this node runs now. */
export async function presentHarm(context: Context): Promise<Conflict[]> {
  const { tasks, networks, volumes } = context.assigned();
  const writes = tasks.flatMap(({ task, service, spec, refs }) =>
    spec?.volumes === undefined || refs === null || task.desired !== 'running' || isAtRest(task)
      ? []
      : writeClaims({ ...service, spec, refs }, (id) => volumes.find((one) => one.id === id)),
  );
  const claims = {
    projects: [],
    volumes: [],
    writes: [...new Map(writes.map((one) => [writeKey(one), one])).values()],
    subnets: networks.flatMap(subnetClaims),
  };
  return [...onLinks(context, claims), ...(await askDocker(context, claims))].filter(
    (one) => one.isHarmful,
  );
}

function onLinks({ net }: Context, { subnets }: Claims): Conflict[] {
  if (subnets.length === 0) return [];
  return net.overlappingLinks(subnets.map((one) => one.subnet)).map((overlap) => {
    const { subnet, link, other, hasCarrier, usedAddress } = overlap;
    // The host may never have talked to Docker's containers, so they need not be known neighbours.
    const isOfDocker = /^(br-[\da-f]{12}$|docker)/.test(link);
    const effect = !hasCarrier
      ? 'takes its traffic once that link is in use'
      : isOfDocker
        ? 'takes its traffic'
        : `takes the traffic of ${usedAddress ?? 'any machine that has such an address there'}`;
    return {
      kind: 'subnet',
      key: subnet,
      isHarmful: hasCarrier && (isOfDocker || usedAddress !== null),
      message:
        `network ${subnets.find((one) => one.subnet === subnet)?.network} (${subnet}) overlaps with ${other} ` +
        `on the link ${link}, and ${effect}`,
      fix:
        'give the network another subnet (ipam in the compose file)' +
        (isOfDocker ? ", or move Docker's application here: flotilla import-docker" : ''),
    };
  });
}

/** A Docker that is stopped, or closed to this user, has nothing to tell. */
async function askDocker({ dockerSocket, clock, engine }: Context, claims: Claims): Promise<Conflict[]> {
  const path =
    claims.projects.length + claims.volumes.length + claims.writes.length === 0
      ? null
      : dockerSocket?.();
  if (path == null) return [];
  using late = timeout(clock, dockerGlanceMsMax);
  try {
    // A path of one of its containers may hang, too.
    const over = new Promise<never>((_, reject) => late.addEventListener('abort', reject));
    const volumes: string[] = [];
    for (const name of claims.volumes) if (await engine.volumes.isEmpty(name)) volumes.push(name);
    return await Promise.race([
      conflictsInDocker(dockerEngine(path, clock), { ...claims, volumes }, late),
      over,
    ]);
  } catch (error) {
    if (!late.aborted && !isAppError(error)) throw error;
    const message = `Docker does not answer at ${path}, so its containers and volumes were not checked`;
    const fix = 'to list them once it answers: flotilla import-docker';
    return late.aborted ? [{ kind: 'silence', key: path, isHarmful: false, message, fix }] : [];
  }
}
