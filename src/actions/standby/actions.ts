import {
  acceptVolumeLoss,
  listStandbyCopies,
  planPromotion,
  promoteVolume,
  takeStandbyStep,
} from '../../api/standby.ts';
import { assert } from '../../base/assert.ts';
import type { StandbyNodes } from '../../manager/standby/parts.ts';
import { type Action, action, managerAction } from '../action.ts';
import { asManager, type Context } from '../context.ts';
import { type Command, unattended } from '../data-steps/command.ts';
import { conduct } from '../data-steps/conduct.ts';
import { standbyStatusOf } from './statuses.ts';
import { standbyStatuses } from '../../cluster/decide/standby/status.ts';

/** Standby copies. Their code is loaded by the first one. */
export const standbyActions: readonly Action[] = [
  managerAction(listStandbyCopies, ({ queries, clock }) =>
    Promise.resolve(standbyStatuses(queries.view(), clock.nowMs())),
  ),
  managerAction(planPromotion, async (context, { name }) => {
    const standbys = await context.schedules.standbys();
    const [standby, earlier] = [standbyStatusOf(context, name), standbys.earlierPromotion(name)];
    if (standby !== null && earlier !== null)
      return {
        standby: { ...standby, node: standby.from, timeMs: earlier.copiedMs },
        nowMs: context.clock.nowMs(),
        warning: 'That copy has already taken over, so nothing changes.',
      };
    const promotion = standbys.plan(name);
    assert(standby !== null, 'a volume that can be promoted has a copy');
    const warning = await (await import('./promote.ts')).secondWriterWarning(context, promotion);
    return {
      standby: { ...standby, volumes: promotion.names.toSorted() },
      nowMs: context.clock.nowMs(),
      ...(warning !== undefined && { warning }),
    };
  }),
  managerAction(promoteVolume, (context, { name }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./promote.ts')).promote(command, name, { isAuto: false }),
    ),
  ),
  managerAction(acceptVolumeLoss, async ({ schedules }, { name }) => {
    await (await schedules.standbys()).acceptLoss(name);
    return null;
  }),
  action(takeStandbyStep, async (context, { body }) =>
    (await import('./on-node.ts')).serveStep(context, body),
  ),
];

/** What the leader does on the nodes without a command. */
export function standbyNodes(context: Context): StandbyNodes {
  const commandOf = (signal: AbortSignal): Promise<Command> => unattended(asManager(context), signal);
  return {
    copy: async (round, signal) => (await import('./copy.ts')).copyToStandby(context, round, signal),
    measure: async (nodeId, names, signal) =>
      (await import('./copy.ts')).measureVolumes(context.node(nodeId), names, signal),
    tidy: async (nodeId, kept, signal) => {
      const { takeStep } = await import('./copy.ts');
      await takeStep(context.node(nodeId), { kind: 'tidy', ...kept }, { signal });
    },
    keep: async (id, copy, signal) =>
      (await import('./promote.ts')).keepAsVolumes(await commandOf(signal), id, copy),
    promote: async (name, signal) =>
      (await import('./promote.ts')).promote(await commandOf(signal), name, { isAuto: true }),
  };
}
