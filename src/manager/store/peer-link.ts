import { AppError } from '../../base/app-error.ts';
import type { Log } from '../../base/log.ts';
import type { Clock } from '../../base/clock.ts';
import type { MemberId } from '../../raft/types.ts';
import type { PeerFrames } from '../../wire/peer-frames.ts';
import { openPeerTransport } from '../../wire/peer-transport.ts';
import type { PeerSecurity, PeerTransportOptions } from '../../wire/peer-transport.ts';
import type { Envelope, PeerTransport } from './member-messages.ts';
import { clusterKey } from './identity.ts';
import type { Identity } from './identity.ts';
import { decodeEnvelope, encodeEnvelope } from './message-codec.ts';

/** Creates the transport of one member; `lost` is called when a connection to another member breaks. */
export type ConnectPeers = (self: {
  readonly identity: Identity;
  readonly address: string;
  readonly introduced: (member: MemberId, address: string) => void;
  readonly receive: (envelope: Envelope) => void;
  readonly lost: (member: MemberId) => void;
}) => Promise<PeerTransport>;

/** Connects peers over WebSocket, with TLS if `security` is set. */
export function wsPeers(options: {
  readonly listen: PeerTransportOptions['listen'];
  readonly otherAddresses?: (address: string) => readonly string[];
  readonly security: PeerSecurity | null;
  readonly clock: Clock;
  readonly log: Log;
}): ConnectPeers {
  return async ({ identity, address, introduced, receive, lost }) => {
    const frames = await openPeerTransport({
      ...options,
      memberId: identity.memberId,
      clusterKey: clusterKey(identity),
      address,
      onIntroduced: introduced,
      onLost: lost,
      onFrame: (from, frame) => {
        const envelope = readFrame(from, frame, options.log);
        if (envelope !== null) receive(envelope);
      },
    });
    return peerLink(frames);
  };
}

/** Sends messages as frames. */
function peerLink(frames: PeerFrames): PeerTransport {
  return {
    send: (envelope, lane) => frames.send(envelope.to, lane, encodeEnvelope(envelope)),
    setPeers: frames.setPeers,
    isOpen: frames.isOpen,
    close: frames.close,
  };
}

/**
 * Decodes a frame; undefined if it is invalid or has a wrong sender: the connection has proven who sent it.
 */
function readFrame(from: string, frame: Uint8Array, log: Log): Envelope | null {
  try {
    const envelope = decodeEnvelope(frame);
    if (envelope.from === from) return envelope;
    log.warn('peer.forged', { from, claims: envelope.from });
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    log.warn('peer.unreadable', { from, code: error.code, message: error.message });
  }
  return null;
}
