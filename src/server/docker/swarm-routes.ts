import { listNodes } from '../../api/nodes.ts';
import {
  createJoinToken,
  getUnlockKey,
  initSwarm,
  inspectSwarm,
  joinSwarm,
  leaveSwarm,
  setSwarmSettings,
  showJoinTokens,
  type SwarmStatus,
  swarmStatus,
  unlockSwarm,
} from '../../api/swarm.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import {
  clusterJson,
  readAddresses,
  readInit,
  readSwarmSpec,
  swarmInfoJson,
} from '../../docker/swarm/cluster.ts';
import { requireVersion } from '../../docker/swarm/objects.ts';
import type { Json } from '../../docker/swarm/service-spec.ts';
import { realClock } from '../../os/real-clock.ts';
import type { Calls } from './calls.ts';
import { type DockerReply, type DockerRequest, type DockerRoute, empty, json, route } from './route.ts';

/** Like `route`, for what only exists after `swarm init`. */
export function clusterRoute(...[method, path, handle, options]: Parameters<typeof route>): DockerRoute {
  const handleInCluster: DockerRoute['handle'] = async (request) => {
    if ((await settledStatus(request)).state !== 'inactive') return handle(request);
    throw new AppError({
      code: 'DAEMON_NOT_IN_CLUSTER',
      message: 'This node is not a swarm manager.',
      hint: 'docker swarm init, or docker swarm join',
    });
  };
  return route(method, path, handleInCluster, options);
}

const settling = { triesMax: 100, pauseMs: 20 };

/** Clients continue at once after `init` or `join`, when the node has not told the leader about itself yet. */
async function settledStatus({ call, signal }: DockerRequest): Promise<SwarmStatus> {
  for (let tries = 1; ; tries += 1) {
    const status = await call(swarmStatus, {});
    if (status.isReady !== false || tries === settling.triesMax) return status;
    await realClock.sleep(settling.pauseMs, signal);
  }
}

/** The part `Swarm` of `/info`. */
export async function swarmInfo({ call }: Pick<Calls, 'call'>): Promise<Json> {
  const status = await call(swarmStatus, {});
  if (status.state !== 'active' || status.role !== 'manager') return swarmInfoJson(status, null);
  const [cluster, nodes] = await Promise.all([call(inspectSwarm, {}), call(listNodes, {})]);
  return swarmInfoJson(status, { cluster, nodes });
}

const refused = {
  statuses: {
    DAEMON_ADDRESS_UNCLEAR: 400,
    DAEMON_IS_MANAGER: 503,
    DAEMON_LAST_MANAGER: 503,
    DAEMON_NOT_LOCKED: 409,
    MANAGER_JOIN_REFUSED: 400,
    TRUST_BAD_TOKEN: 400,
  },
};

export const swarmRoutes: readonly DockerRoute[] = [
  clusterRoute('GET', '/swarm', async ({ call, permission }) => {
    const { worker, manager } =
      permission === 'admin'
        ? await call(showJoinTokens, {}).catch(withoutTokens)
        : { worker: '', manager: '' };
    const cluster = clusterJson(await call(inspectSwarm, {}));
    return json({ ...cluster, JoinTokens: { Worker: worker, Manager: manager } });
  }),
  route(
    'POST',
    '/swarm/init',
    async ({ call, settings }) => {
      const given = await settings();
      const { nodeId } = await call(initSwarm, {
        body: { ...readAddresses(given), settings: readInit(given) },
      });
      return last(json(nodeId));
    },
    refused,
  ),
  route(
    'POST',
    '/swarm/join',
    async ({ call, settings }) => {
      const given = await settings();
      if ((await call(swarmStatus, {})).state !== 'inactive')
        throw new AppError({
          code: 'DAEMON_IN_CLUSTER',
          message: 'This node is already part of a swarm.',
          hint: 'docker swarm leave; to return to a restored cluster: flotilla swarm join',
        });
      const [token, managers] = [given.text('JoinToken') ?? '', given.texts('RemoteAddrs') ?? []];
      await call(joinSwarm, { body: { token, managers, ...readAddresses(given) } });
      return last(empty(200));
    },
    refused,
  ),
  route(
    'POST',
    '/swarm/leave',
    async ({ call, query }) => {
      await call(leaveSwarm, { body: { force: query.flag('force') } });
      return last(empty(200));
    },
    refused,
  ),
  clusterRoute(
    'POST',
    '/swarm/update',
    async ({ call, query, settings }) => {
      const body = readSwarmSpec(await settings());
      requireVersion(query, await call(inspectSwarm, {}));
      await call(setSwarmSettings, { body });
      if (query.flag('rotateWorkerToken'))
        await call(createJoinToken, { body: { role: 'worker', rotate: true } });
      if (query.flag('rotateManagerToken'))
        await call(createJoinToken, { body: { role: 'manager', rotate: true } });
      if (query.flag('rotateManagerUnlockKey')) await call(getUnlockKey, { body: { rotate: true } });
      return empty(200);
    },
    refused,
  ),
  clusterRoute('GET', '/swarm/unlockkey', async ({ call }) => {
    const { unlockKey } = await call(getUnlockKey, { body: {} }).catch((error: unknown) => {
      if (isAppError(error, 'DAEMON_NOT_LOCKED')) return { unlockKey: '' };
      throw error;
    });
    return json({ UnlockKey: unlockKey });
  }),
  route(
    'POST',
    '/swarm/unlock',
    async ({ call, settings }) => {
      await call(unlockSwarm, { body: { unlockKey: (await settings()).text('UnlockKey') ?? '' } });
      return last(empty(200));
    },
    refused,
  ),
];

/** The settings can be read while no token can be made. */
function withoutTokens(error: unknown): { readonly worker: string; readonly manager: string } {
  const codes = [
    'MANAGER_NO_QUORUM',
    'MANAGER_STORE_UNAVAILABLE',
    'DAEMON_NODE_OUTDATED',
    'DAEMON_NOT_PERMITTED',
  ];
  if (isAppError(error) && codes.includes(error.code)) return { worker: '', manager: '' };
  throw error;
}

/** The daemon restarts after this reply, so the client must not use the connection again. */
function last(reply: DockerReply): DockerReply {
  return { ...reply, isLast: true, headers: { ...reply.headers, Connection: 'close' } };
}
