import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { NodeNetworkState } from '../../model/node-network.ts';
import { deleteFlows, type Flow, listFlowsFrom, markFlows } from '../../os/netlink-conntrack.ts';
import { netlinkFamily, openNetlink } from '../../os/netlink-socket.ts';
import { promptSenders } from '../../os/sockets/tcp-prompt.ts';
import type { KernelNames } from '../link-names.ts';
import { type IsLost, newlyLost, survivorOf } from './lost-flows.ts';
import { lostMark } from './ways.ts';

export type ConnectionResets = {
  /** Call it with each state whose rules are in effect. It works in the background. */
  readonly follow: (state: NodeNetworkState) => void;
  readonly close: () => void;
};

type Parts = {
  readonly clock: Pick<Clock, 'sleep'>;
  readonly log: Log;
};

/** The daemon does other work after this many connections. */
const batchSize = 256;
/** A prompt or its answer may get lost. */
const promptDelaysMs = [0, 1000, 4000];
const tcp = 6;

/**
 * Resets the TCP connections of containers that were lost with their node or its boot. They would otherwise hang for 15
 * minutes, or for ever if they are idle. Their tracked state gets a mark, for which the rules answer each packet with a
 * reset (overlay-chains.ts); then the end that is left is made to send one. Other flows are deleted, and find a new
 * target.
 */
export function createConnectionResets(names: KernelNames, parts: Parts): ConnectionResets {
  const closed = new AbortController();
  let before: NodeNetworkState | null = null;
  return {
    follow: (state) => {
      const isLost = newlyLost(before, state);
      before = state;
      if (isLost === null) return;
      reset(isLost, { ...parts, mark: lostMark(names), signal: closed.signal }).catch(
        (error: unknown) => {
          if (!closed.signal.aborted)
            parts.log.error('net.connections-not-reset', { error: String(error) });
        },
      );
    },
    close: () => closed.abort(),
  };
}

async function reset(
  isLost: IsLost,
  { clock, log, mark, signal }: Parts & { readonly mark: number; readonly signal: AbortSignal },
): Promise<void> {
  const inBatches = async (
    flows: readonly Flow[],
    run: (some: readonly Flow[]) => void,
  ): Promise<void> => {
    for (let at = 0; at < flows.length; at += batchSize) {
      run(flows.slice(at, at + batchSize));
      await clock.sleep(0, signal);
    }
  };
  const socket = openNetlink(netlinkFamily.netfilter);
  let connections: readonly Flow[];
  try {
    const flows = await listFlowsFrom(socket, isLost);
    const isConnection = (one: Flow): boolean =>
      one.original.protocol === tcp && one.isAnswered === true;
    connections = flows.filter(isConnection);
    await inBatches(
      flows.filter((one) => !isConnection(one)),
      (some) => deleteFlows(socket, some),
    );
    await inBatches(connections, (some) => markFlows(socket, some, mark));
  } finally {
    socket.close();
  }
  if (connections.length === 0) return;
  log.info('net.connections-reset', { count: connections.length });
  const open = connections.filter((one) => one.isOpen === true);
  for (const delayMs of promptDelaysMs) {
    await clock.sleep(delayMs, signal);
    let count = 0;
    await inBatches(open, (some) => {
      count += promptSenders(some.flatMap((one) => survivorOf(one, isLost) ?? []));
    });
    if (count > 0) log.warn('net.connections-not-prompted', { count });
  }
}
