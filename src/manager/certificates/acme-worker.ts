import { assert } from '../../base/assert.ts';
import { Secret } from '../../base/secret.ts';
import type { AcmeSettings, OrderProblem } from '../../model/ingress/certificate.ts';
import { serveParent } from '../../os/node-child.ts';
import { setUpOutgoingConnections } from '../../os/outbound/set-up.ts';
import { realClock } from '../../os/real-clock.ts';
import { type AcmeSession, OrderFailure } from './acme-session.ts';
import { openAcme } from './acme.ts';

// The process of acme-process.ts. `open` is its first request.

export type AcmeRequest =
  | {
      readonly kind: 'open';
      readonly settings: AcmeSettings;
      readonly accountKey: string;
      readonly proxy: string | null;
    }
  | { readonly kind: 'begin'; readonly host: string }
  | {
      readonly kind: 'finish';
      readonly url: string;
      readonly host: string;
      readonly privateKey: string;
    };

export type AcmeResponse = { readonly id: number } & (
  | { readonly result: string }
  | { readonly problem: OrderProblem }
);

setUpOutgoingConnections();

let session: Omit<AcmeSession, 'close'> | null = null;

const respond: (response: AcmeResponse) => void = serveParent('acme', (message) => {
  // NOTE: only its parent sends messages.
  const { id, request } = message as { readonly id: number; readonly request: AcmeRequest };
  perform(request).then(
    (result) => respond({ id, result }),
    (error: unknown) => {
      if (!(error instanceof OrderFailure)) throw error;
      respond({ id, problem: error.problem });
    },
  );
});

async function perform(request: AcmeRequest): Promise<string> {
  if (request.kind === 'open') {
    const { settings, accountKey, proxy } = request;
    const secrets = {
      accountKey: new Secret(accountKey),
      proxy: proxy === null ? null : new Secret(proxy),
    };
    session = await openAcme({ settings, ...secrets }, realClock);
    return '';
  }
  assert(session !== null, 'the session is not open');
  return request.kind === 'begin'
    ? session.begin(request.host)
    : session.finish({ ...request, privateKey: new Secret(request.privateKey) });
}
