import {
  createAccessToken,
  createJoinToken,
  getCa,
  getUnlockKey,
  inspectAccess,
  inspectSwarm,
  rotateCa,
  setSwarmSettings,
  showJoinTokens,
  updateSwarm,
} from '../../api/swarm.ts';
import { certificateMsUsual } from '../../manager/admission.ts';
import type { Manager } from '../../manager/manager.ts';
import { clusterLimits, tunedLimits } from '../../manager/store/store-limits.ts';
import { nextNode } from '../../membership/ca-rotation.ts';
import { poolsOf } from '../../model/address-pools.ts';
import { unnamed } from '../../model/access/audit.ts';
import { permissionOf, roles, root } from '../../model/access/user.ts';
import { type Action, managerAction } from '../action.ts';
import type { ManagerContext } from '../context.ts';
import { checkPools, notLocked, required } from './swarm.ts';
import { heartbeatMsOf } from '../../cluster/decide/node-health.ts';

/** The leader creates join tokens, and changes the settings. */
export const swarmSettingActions: readonly Action[] = [
  managerAction(getCa, async (context) => {
    const { queries, nodeId } = context;
    const isRotating = admissionOf(context).isRotating();
    const next = isRotating
      ? nextNode(queries.all('node'), admissionOf(context).trustDigest(), nodeId)
      : null;
    return {
      certificate: admissionOf(context).caCertificate(),
      isRotating,
      ...(next === null ? {} : { nextNode: next.hostname }),
    };
  }),
  managerAction(rotateCa, async (context) => {
    await admissionOf(context).rotateCa();
    return null;
  }),
  // NOTE: only these two operations return the unlock key.
  managerAction(updateSwarm, async (context, { body }) => {
    await admissionOf(context).update(body);
    return {
      unlockKey:
        body.isAutolocked === true ? (admissionOf(context).unlockKey()?.reveal() ?? null) : null,
    };
  }),
  managerAction(inspectSwarm, async (context) => {
    const { queries } = context;
    const admission = admissionOf(context);
    const [cluster] = queries.all('cluster');
    const { version = 0, createdMs = 0, updatedMs = 0, trust, tuning } = cluster ?? {};
    const { snapshotEntries, trailingEntries } = tunedLimits(clusterLimits, tuning);
    return {
      id: context.store.cluster().clusterId,
      version,
      createdMs,
      updatedMs,
      settings: {
        isAutolocked: admission.unlockKey() !== null,
        certificateMs: trust?.certificateMs ?? certificateMsUsual,
        heartbeatMs: heartbeatMsOf(queries.view()),
        tuning: { ...tuning, addressPools: poolsOf(cluster), snapshotEntries, trailingEntries },
      },
      certificate: admission.caCertificate(),
      isRotating: admission.isRotating(),
    };
  }),
  managerAction(setSwarmSettings, async (context, { body }) => {
    checkPools(body);
    const generation = context.queries.all('cluster')[0]?.tuning?.caGeneration ?? 0;
    if ((body.tuning?.caGeneration ?? 0) > generation) await admissionOf(context).rotateCa();
    await admissionOf(context).update(body);
    return null;
  }),
  managerAction(getUnlockKey, async (context, { body }) => {
    if (admissionOf(context).unlockKey() === null) throw notLocked('no unlock key is set');
    if (body.rotate === true)
      await admissionOf(context).update({ isAutolocked: true, isRotation: true });
    return { unlockKey: admissionOf(context).unlockKey()?.reveal() ?? '' };
  }),
  managerAction(createAccessToken, async (context, { body }) => {
    const { permission, lifetimeMs, rotate = false } = body;
    const { text, expiresMs } = await admissionOf(context).createAccess(permission, {
      isRotation: rotate,
      lifetimeMs,
    });
    // NOTE: this is the only place where an access token leaves the process.
    return { token: text.reveal(), expiresMs };
  }),
  managerAction(createJoinToken, async (context, { body }) => {
    const { now } = required(context.membership);
    const { text, expiresMs } = await context.admission.createToken(body.role, {
      isRotation: body.rotate === true,
    });
    // NOTE: a join token only leaves the process here and in the next action.
    return { token: text.reveal(), expiresMs, address: now.advertiseAddress };
  }),
  managerAction(showJoinTokens, async (context) => ({
    worker: (await admissionOf(context).standingToken('worker')).reveal(),
    manager: (await admissionOf(context).standingToken('manager')).reveal(),
  })),
  managerAction(inspectAccess, async (_context, _input, { user = root }) => {
    const role = roles.find((one) => one === user.role);
    const hasName =
      role !== undefined && user.name !== unnamed.socket && user.name !== unnamed.swarmToken;
    return { permission: permissionOf(user), ...(hasName ? { user: { ...user, role } } : {}) };
  }),
];

/** Errors: DAEMON_NOT_IN_CLUSTER. */
function admissionOf({ membership, admission }: ManagerContext): Manager['admission'] {
  required(membership);
  return admission;
}
