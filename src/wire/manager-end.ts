import type { Duplex } from 'node:stream';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { parseInput, problemsText } from '../base/shape.ts';
import { validatorOf } from '../base/validator.ts';
import { validators } from './generated/session.js';
import type { SwitchedConnection } from './http-client.ts';
import { openChannel } from './message-channel.ts';
import type { AgentMessage, ManagerEnd } from './session.ts';
import { silentBeatsMax } from './session-link.ts';
import { agentMessageShape, isNewerMessage, type ManagersNews } from './session-shape.ts';
import { updateText } from './update-text.ts';

/** An authenticated node; `memberId`: which member of the store a manager is. */
type SessionPeer = NonNullable<ManagerEnd['peer']> & { readonly memberId: string | null };

/** The manager's end of a session with another node. */
export type RemoteAgent = ManagerEnd & {
  readonly peer: SessionPeer;
  /** Sends the current addresses of the managers, in case this one becomes unavailable. The agent waits for that. */
  readonly tellManagers: (known: ManagersNews) => void;
  /** Asks the node to get a certificate for its new role. */
  readonly tellRole: () => void;
  /** Requests that the node opens a connection for a call, because managers can't connect to nodes. */
  readonly askForCall: (callId: string) => void;
};

/** A refused node gets the time to read why, and then hangs up by itself. */
const refusedMs = 1_000;

/** A message with an unexpected format ends the session; one of an unknown kind is ignored. */
export function managerEnd(options: {
  readonly connection: SwitchedConnection<Duplex>;
  /** The authenticated node. */
  readonly peer: SessionPeer;
  readonly clock: Clock;
  readonly log: Log;
  /** As in `openChannel`. */
  readonly whenToRead?: (read: () => void) => void;
}): RemoteAgent {
  const { peer, log } = options;
  const validator = validatorOf(validators, 'agent');
  const closers: (() => void)[] = [];
  let listener = (_message: AgentMessage): void => undefined;
  const channel = openChannel({
    ...options,
    silentBeatsMax: silentBeatsMax.manager,
    answersBeats: false,
    onMessage: (value) => {
      // NOTE: during an upgrade, some nodes are newer than the leader.
      if (isNewerMessage(value)) return;
      const message = parseInput(agentMessageShape, value, {
        root: 'message',
        validator,
        newKeys: 'dropped',
      });
      if (message.kind === 'parsed') return listener(message.value);
      log.warn('session.message-refused', {
        node: peer.nodeId,
        code: 'WIRE_BAD_JSON',
        problems: problemsText(message.problems),
      });
      channel.close();
    },
    onClose: (reason) => {
      log.info('session.closed', { node: peer.nodeId, reason });
      for (const close of closers) close();
    },
  });
  return {
    peer,
    silentMs: channel.silentMs,
    probe: channel.probe,
    send: (message) =>
      message.kind === 'update' ? channel.sendParts(updateText(message.update)) : channel.send(message),
    unsentBytes: channel.unsentBytes,
    tellManagers: (known) => channel.send({ kind: 'managers', ...known }),
    refuse: (reason) => {
      channel.send({ kind: 'refused', reason });
      closers.push(options.clock.after(refusedMs, channel.close, true));
    },
    tellRole: () => channel.send({ kind: 'role' }),
    askForCall: (callId) => channel.send({ kind: 'call', callId }),
    // NOTE: nothing is read before this turn of the event loop has ended.
    onMessage: (next) => void (listener = next),
    onClose: (next) => void closers.push(next),
    close: channel.close,
  };
}
