import {
  inspectContainer,
  killContainer,
  listContainerProcesses,
  listContainers,
  pauseContainer,
  pruneContainers,
  removeContainer,
  renameContainer,
  restartContainer,
  startContainer,
  stopContainer,
  unpauseContainer,
  updateContainer,
} from '../../api/containers.ts';
import { inspectImage } from '../../api/images.ts';
import { createContainer } from '../../api/runs.ts';
import { watchContainer } from '../../api/sessions.ts';
import { createMissingVolumes } from '../../api/missing-volumes.ts';
import { type AppError, isAppError } from '../../base/app-error.ts';
import { graceMsOf, readCreate } from '../../docker/containers/create.ts';
import { readUpdate } from '../../docker/containers/host-config.ts';
import { dockerContainer } from '../../docker/containers/inspect.ts';
import { containerFilters, containerMatcher, includesStopped } from '../../docker/containers/filters.ts';
import { dockerSummary, linkedNames } from '../../docker/containers/list.ts';
import {
  badRequest,
  conflict,
  messageOf,
  prefixed,
  type Statuses,
  unsupported,
  withoutService,
} from '../../docker/errors.ts';
import { labelFiltersOf, untilOf } from '../../docker/prune-filters.ts';
import { isUp } from '../../model/container.ts';
import { realClock } from '../../os/real-clock.ts';
import { containerRoute, type Handler } from './container-route.ts';
import {
  type DockerReply,
  type DockerRequest,
  type DockerRoute,
  empty,
  json,
  jsonStream,
  route,
  started,
} from './route.ts';
import { runsHooksItself } from '../../docker/containers/client-hooks.ts';

/** NOTE: after a 404, clients pull the image and try again. */
const createStatuses: Statuses = { CLUSTER_NETWORK_NOT_FOUND: 400, DAEMON_CONTAINER_NOT_FOUND: 400 };
const startStatuses: Statuses = { CLUSTER_PORT_IN_USE: 500, NET_PORT_IN_USE: 500 };

export const containerRoutes: readonly DockerRoute[] = [
  route('GET', '/containers/json', list),
  route('POST', '/containers/create', create, { statuses: createStatuses }),
  route('POST', '/containers/prune', async ({ call, query }) => {
    const filters = query.filters(['until', 'label', 'label!']);
    const body = { untilMs: untilOf(filters, realClock.nowMs()), ...labelFiltersOf(filters) };
    const { removed, reclaimedBytes } = await call(pruneContainers, { body });
    return json({
      ContainersDeleted: removed.length === 0 ? null : removed,
      SpaceReclaimed: reclaimedBytes,
    });
  }),
  containerRoute('GET', '/json', async ({ call, query, version }, name) =>
    json(dockerContainer(await call(inspectContainer, { name, size: query.flag('size') }), version)),
  ),
  containerRoute('GET', '/top', async ({ call, query }, name) => {
    const option = query.text('ps_args')?.trim().split(/\s+/);
    const { titles, processes } = await call(listContainerProcesses, { name, option });
    return json({ Titles: titles, Processes: processes });
  }),
  containerRoute('POST', '/start', start, { statuses: startStatuses }),
  containerRoute('POST', '/stop', async (request, name) => {
    const { State } = await request.call(inspectContainer, { name });
    await request.call(stopContainer, { name, ...stopOptionsOf(request), ...hooksOf(request, 'stop') });
    return empty(State.Running ? 204 : 304);
  }),
  containerRoute(
    'POST',
    '/restart',
    async (request, name) =>
      done(
        request
          .call(restartContainer, {
            name,
            ...stopOptionsOf(request),
            ...hooksOf(request, 'restart'),
          })
          .catch(prefixed(`Cannot restart container ${name}`, isFound)),
      ),
    { statuses: startStatuses },
  ),
  containerRoute('POST', '/kill', async ({ call, query }, name) =>
    done(
      call(killContainer, { name, signal: query.text('signal') }).catch(
        prefixed(`cannot kill container: ${name}`),
      ),
    ),
  ),
  containerRoute('POST', '/pause', setPaused(true)),
  containerRoute('POST', '/unpause', setPaused(false)),
  containerRoute('POST', '/rename', async ({ call, query }, name) =>
    done(
      call(renameContainer, { name, to: query.required('name').replace(/^\//, '') }).catch(
        prefixed('Error when allocating new name', ({ code }) => code === 'CLUSTER_NAME_IN_USE'),
      ),
    ),
  ),
  containerRoute('POST', '/update', async ({ call, settings }, name) => {
    const body = await settings();
    await call(updateContainer, { name, body: readUpdate(body) }).catch(withoutService);
    return json({ Warnings: body.warnings() });
  }),
  containerRoute('POST', '/wait', wait),
  containerRoute('DELETE', '', remove),
];

function isFound({ code }: AppError): boolean {
  return code !== 'DAEMON_CONTAINER_NOT_FOUND';
}

async function done(call: Promise<unknown>): Promise<DockerReply> {
  await call;
  return empty();
}

async function list({ call, query }: DockerRequest): Promise<DockerReply> {
  const filters = query.filters(containerFilters);
  for (const name of ['before', 'since']) filters.add(name, query.texts(name));
  const matches = await containerMatcher(filters, {
    container: (name) => call(inspectContainer, { name }),
    image: (name) => call(inspectImage, { name }),
  });
  const limit = Math.max(0, query.integer('limit') ?? 0);
  const all = query.flag('all') || limit > 0 || includesStopped(filters);
  const sizes = query.flag('size');
  // The links of stopped containers also give names to running ones. That is not worth measuring their sizes.
  const found = await call(listContainers, { all: all || !sizes, sizes, details: true });
  const newest = found
    .filter((one) => (all || isUp(one) || one.state === 'restarting') && matches(one))
    .sort((a, b) => b.createdMs - a.createdMs);
  const [nowMs, linked] = [realClock.nowMs(), linkedNames(found)];
  return json(
    newest.slice(0, limit || undefined).map((one) => dockerSummary(one, nowMs, linked.get(one.name))),
  );
}

async function create({ call, query, settings }: DockerRequest): Promise<DockerReply> {
  const body = await settings();
  const { container, volumes } = readCreate(body, query);
  await createMissingVolumes(call, volumes);
  const { id, warnings } = await call(createContainer, { body: { container } }).catch(withoutService);
  return json({ Id: id, Warnings: [...body.warnings(), ...warnings] }, 201);
}

async function start(request: DockerRequest, name: string): Promise<DockerReply> {
  const { call, query } = request;
  if (query.text('checkpoint') !== undefined) throw unsupported('the parameter checkpoint');
  // Old clients send an empty object.
  if (Number(request.headers['content-length']) > 7)
    throw badRequest(
      'starting container with non-empty request body was deprecated since API v1.22 and removed in v1.24',
    );
  const { State } = await call(inspectContainer, { name });
  await call(startContainer, { name, ...hooksOf(request, 'start') });
  return empty(State.Running ? 304 : 204);
}

function hooksOf(
  { headers }: DockerRequest,
  command: Parameters<typeof runsHooksItself>[1],
): { readonly noHooks?: boolean } {
  return runsHooksItself(headers['user-agent'] ?? '', command) ? { noHooks: true } : {};
}

function stopOptionsOf({ query }: DockerRequest): {
  graceMs: number | undefined;
  signal: string | undefined;
} {
  const seconds = query.integer('t');
  return {
    graceMs: seconds === undefined ? undefined : graceMsOf(seconds),
    signal: query.text('signal'),
  };
}

function setPaused(isPaused: boolean): Handler {
  return async ({ call }, name) => {
    const { State } = await call(inspectContainer, { name });
    if (isPaused || State.Running) await call(isPaused ? pauseContainer : unpauseContainer, { name });
    if (State.Paused === isPaused)
      throw conflict(`Container ${name} is ${isPaused ? 'already' : 'not'} paused`);
    return empty();
  };
}

const conditions = { 'not-running': 'stopped', 'next-exit': 'exited', removed: 'removed' } as const;

/** Clients start the container when the headers have arrived, so the subscription comes first. */
async function wait({ events, query }: DockerRequest, name: string): Promise<DockerReply> {
  const condition = query.text('condition') ?? 'not-running';
  const [, until] = Object.entries(conditions).find(([key]) => key === condition) ?? [];
  if (until === undefined) throw badRequest(`invalid condition: ${JSON.stringify(condition)}`);
  const watched = await started(await events(watchContainer, { name, until }));
  async function* result(): AsyncIterable<object> {
    try {
      for await (const event of watched)
        if (event.kind === 'ended') yield { StatusCode: event.exitCode };
    } catch (error) {
      if (!isAppError(error)) throw error;
      yield { StatusCode: 125, Error: { Message: messageOf(error) } };
    }
  }
  return jsonStream(result());
}

async function remove({ call, query }: DockerRequest, name: string): Promise<DockerReply> {
  if (query.flag('link'))
    throw unsupported('the parameter link', 'create the container again without the link');
  const force = query.flag('force');
  // A container that waits for its restart also counts as running.
  const found = force ? null : await call(inspectContainer, { name }).catch(unlessUnreachable);
  if (found?.State.Running === true)
    throw conflict(
      `cannot remove container "${name}": container is ${found.State.Status}` +
        (found.State.Paused
          ? ' and must be unpaused first'
          : ': stop the container before removing or force remove'),
    );
  return done(call(removeContainer, { name, force, volumes: query.flag('v'), release: true }));
}

function unlessUnreachable(error: unknown): null {
  if (isAppError(error, 'DAEMON_NODE_UNREACHABLE')) return null;
  throw error;
}
