import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { waitUntil } from '../../base/wait-until.ts';
import { certificateNeeds } from '../../cluster/certificates/needs.ts';
import { hostAt, isRefusedBy, nextOrderMs } from '../../cluster/certificates/order-times.ts';
import { orderContext } from '../../cluster/certificates/plan.ts';
import { putRecord, recordOf } from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import {
  acmeAccounts,
  acmeHosts,
  type CertificateStatus,
  internalCas,
  onlyKey,
} from '../../model/ingress/certificate.ts';
import { renewCommand } from '../../model/ingress/certificate-text.ts';
import type { Change } from '../../model/transaction.ts';
import type { PreviewLookup } from '../../model/git-previews.ts';
import { hasProject } from '../../model/access/has-project.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import type { Records } from '../records.ts';
import type { ClusterStore } from '../store/store.ts';
import { issueInternal } from './internal.ts';
import { certificateStatuses } from './status.ts';

type Parts = {
  readonly records: Pick<Records, 'read' | 'write'>;
  readonly store: Pick<ClusterStore, 'onCommit'>;
  readonly clock: Clock;
  readonly random: Random;
};

const orderMsMax = 3 * 60_000;

/** Errors: TRUST_NO_CERTIFICATE. */
export function internalRoot(view: View): string {
  const ca = recordOf(view, internalCas, onlyKey);
  if (ca !== null) return ca.value.certificate;
  throw new AppError({
    code: 'TRUST_NO_CERTIFICATE',
    message: 'there is no internal CA yet',
    hint: 'it is created with the first route that needs it: deploy one for NAME.localhost, or with tls: internal',
  });
}

/** Gets a host a new certificate now, without the back-off. Errors: TRUST_*, DAEMON_NOT_PERMITTED. */
export async function renewNow(
  host: string,
  parts: Parts,
  user?: Principal,
): Promise<CertificateStatus> {
  const { records, store, clock } = parts;
  const projectName = certificateNeeds(records.read()).get(host)?.service?.projectName;
  const previews: PreviewLookup = { record: (of, key) => recordOf(records.read(), of, key) };
  if (isLimited(user) && !(projectName !== undefined && hasProject(user, projectName, previews)))
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: `no project of ${user.name} serves ${host} over HTTPS`,
      hint: 'flotilla domain ls',
    });
  const certified = certificateNeeds(records.read()).get(host)?.certified ?? host;
  if (certified !== host)
    throw notRenewed(host, {
      message: `it shares the certificate of ${certified}`,
      hint: renewCommand(certified),
    });
  const statusNow = (): CertificateStatus => renewable(records.read(), host, clock.nowMs());
  if (statusNow().source === 'internal') await issueInternal([host], parts);
  else {
    await records.write((view) => ({ changes: decideRequest(view, host, clock.nowMs()), result: null }));
    const isOver = (): boolean => recordOf(records.read(), acmeHosts, host)?.value.isRequested !== true;
    await waitUntil(isOver, (listener) => store.onCommit(listener), { clock, msMax: orderMsMax });
    const waiting = {
      message: 'the order has not ended yet, and continues',
      hint: 'flotilla domain ls',
    };
    const problem = isOver() ? statusNow().problem : waiting;
    if (problem !== null) throw notRenewed(host, problem);
  }
  return statusNow();
}

function renewable(view: View, host: string, nowMs: number): CertificateStatus {
  const status = certificateStatuses(view, nowMs).get(host);
  if (status !== undefined && status.source !== 'secret') return status;
  throw new AppError({
    code: 'TRUST_NO_CERTIFICATE',
    ...(status === undefined
      ? { message: `no route serves ${host} over HTTPS`, hint: 'flotilla domain ls' }
      : {
          message: `the certificate of ${host} is from a secret`,
          hint: 'put a new certificate into the secret, and deploy again',
        }),
  });
}

function decideRequest(view: View, host: string, nowMs: number): Change[] {
  const directory = recordOf(view, acmeAccounts, onlyKey)?.value.directory ?? '';
  const { problem } = renewable(view, host, nowMs);
  if (problem !== null && isRefusedBy(directory, host)) throw notRenewed(host, problem);
  const requested = { ...hostAt(recordOf(view, acmeHosts, host)?.value, directory), isRequested: true };
  const allowedMs = nextOrderMs(requested, orderContext(view, directory));
  if (allowedMs <= nowMs) return [putRecord(acmeHosts, host, requested)];
  throw notRenewed(host, {
    message: `a rate limit of the CA allows no order before ${new Date(allowedMs).toISOString()}`,
    hint: 'try again then',
  });
}

function notRenewed(
  host: string,
  { message, hint }: NonNullable<CertificateStatus['problem']>,
): AppError {
  return new AppError({ code: 'TRUST_NOT_RENEWED', message: `${host}: ${message}`, hint });
}
