import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';

/** Node gives up on an address after this time if the name has another one. Its 250 ms are too few for a far host. */
const addressAttemptMs = 3_500;

/** Each process that connects to other hosts calls this when it starts. */
export function setUpOutgoingConnections(): void {
  // NOTE: not an option of each connection, because those don't apply to the connection to a proxy.
  setDefaultAutoSelectFamilyAttemptTimeout(addressAttemptMs);
}
