import { findOwnData, saveOwnData } from '../../api/own-data.ts';
import { getNodeReport, getStatus, silenceApplication, silenceNode } from '../../api/status.ts';
import { lostAddressOf } from '../../membership/own-place.ts';
import { hostAddresses } from '../../os/host-addresses.ts';
import { validityOf } from '../../trust/certificate.ts';
import { type Action, action, managerAction } from '../action.ts';
import { largestUsers } from './largest-users.ts';

/** The list of problems. Its code is loaded by the first call. */
export const problemActions: readonly Action[] = [
  managerAction(getStatus, async (context, { project }, { nodeId }) =>
    (await import('./status.ts')).describeStatus(context, { project, nodeId }),
  ),
  managerAction(silenceApplication, async (context, { project: name, body }) =>
    (await import('./silences.ts')).silence(context, { type: 'application', name, ...body }),
  ),
  managerAction(silenceNode, async (context, { node: name, body }) =>
    (await import('./silences.ts')).silence(context, { type: 'node', name, ...body }),
  ),
  action(findOwnData, async ({ engine }, { body }) => {
    const found = Object.entries(body.containers).map(([id, named]) => engine.ownData(id, named));
    return (await Promise.all(found)).flat();
  }),
  action(saveOwnData, async ({ engine }, { body }) => {
    await engine.saveOwnData(body.containerId, body);
    return null;
  }),
  action(getNodeReport, async (context) => {
    const { vitals, net, manager, membership, clock } = context;
    const usage = await vitals.usage();
    const lost = membership && lostAddressOf(membership.now);
    return {
      usage,
      ...(await largestUsers(context, usage)),
      conflicts: await (await import('../machine-survey/on-node.ts')).presentHarm(context),
      ownData: await (await import('../own-data/report.ts')).reportedOwnData(context),
      keptChanges: await context.engine.keptChanges(),
      timeMs: clock.nowMs(),
      closedListeners: vitals.closedListeners(),
      silentNodes: net.status().silentNodes ?? [],
      narrowPaths: net.paths.narrowPaths(),
      reachedNodes: net.paths.reachedNodes(),
      refusals: manager?.gate.refusals() ?? [],
      ...(lost && {
        lostAddress: { address: lost, present: hostAddresses().map((one) => one.address) },
      }),
      ...(membership && { certificate: validityOf(membership.now.credentials.certificate) }),
      withheld: context.withheld(),
      alarms: manager?.store.status().alarms ?? [],
    };
  }),
];
