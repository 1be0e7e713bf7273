import { limits } from '../base/limits.ts';
import type { SwitchedConnection } from './http-client.ts';
import type { Framing } from './session.ts';

const headBytes = 4;

/** Only for sessions with a node of version 0.1. Each message is: length u32, big endian · payload. */
export function lengthFraming({ socket, head }: SwitchedConnection): Framing {
  return (onPayload, onProblem) => {
    const read = payloadReader(onPayload);
    if (head.length > 0) socket.unshift(head);
    socket.on('data', (chunk: Buffer) => read(chunk) || onProblem('a message is too long'));
    const write = (parts: readonly string[]): void => {
      const payload = parts.join('');
      const length = Buffer.allocUnsafe(headBytes);
      length.writeUInt32BE(Buffer.byteLength(payload));
      socket.cork();
      socket.write(length);
      if (payload.length > 0) socket.write(payload);
      socket.uncork();
    };
    return { write, unsentBytes: () => socket.writableLength };
  };
}

/**
 * Passes on complete payloads. Returns false if one exceeds the limit. The chunks of a payload are only
 * joined once, when it is complete.
 */
function payloadReader(onPayload: (payload: Buffer) => void): (chunk: Buffer) => boolean {
  let chunks: Buffer[] = [];
  let [receivedBytes, neededBytes] = [0, headBytes];
  return (chunk) => {
    chunks.push(chunk);
    receivedBytes += chunk.length;
    if (receivedBytes < neededBytes) return true;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    neededBytes = headBytes;
    while (rest.length >= headBytes) {
      const length = rest.readUInt32BE();
      if (length > limits.requestBytesMax) return false;
      neededBytes = headBytes + length;
      if (rest.length < neededBytes) break;
      onPayload(rest.subarray(headBytes, neededBytes));
      rest = rest.subarray(neededBytes);
      neededBytes = headBytes;
    }
    chunks = rest.length === 0 ? [] : [rest];
    receivedBytes = rest.length;
    return true;
  };
}
