import { AppError } from '../../base/app-error.ts';
import type { RpcError } from '../../rpc/grpc.ts';
import type { EtcdAccess } from './access.ts';
import { Keys } from './keys.ts';

/** The steps that begin a new incarnation, to which all nodes return. */
const moveHint =
  'flotilla store backup FILE, and restore it into an empty prefix: see "Move a swarm" in docs/etcd.md';

/** gRPC's codes for: cancelled, deadline exceeded, unavailable. */
const unavailableCodes: readonly number[] = [1, 4, 14];

/** What a failed call means. etcd's own clients also recognize its errors by their texts. */
export function errorOfCall({ status }: RpcError, endpoint: string, access: EtcdAccess): AppError {
  const text = status.message.replace(/^etcdserver: /, '');
  const user =
    access.login === null ? 'the user of the client certificate' : `user ${access.login.user}`;
  const { prefix } = new Keys(access.prefix);
  if (text.includes('database space exceeded')) return full();
  if (text.includes('has been compacted')) return compacted();
  if (text.includes('authentication failed'))
    return new AppError({
      code: 'MANAGER_ETCD_LOGIN',
      message: `etcd at ${endpoint} does not accept the password of ${user}`,
      hint: 'check both: etcdctl --user NAME endpoint health; if they have changed: flotilla swarm set-store',
    });
  if (text.includes('user name is empty'))
    return new AppError({
      code: 'MANAGER_ETCD_LOGIN',
      message: `etcd at ${endpoint} requires authentication`,
      hint: 'give --store-user and --store-password-file, or a client certificate whose common name is a user of etcd',
    });
  if (text.includes('permission denied'))
    return new AppError({
      code: 'MANAGER_ETCD_DENIED',
      message: `${user} may not read and write ${prefix} in etcd at ${endpoint}`,
      hint:
        `etcdctl role grant-permission ROLE --prefix=true readwrite ${prefix}, ` +
        'and etcdctl user grant-role USER ROLE',
    });
  if (/request is too large|larger than max/.test(text))
    return new AppError({
      code: 'MANAGER_OBJECT_TOO_LARGE',
      message: `etcd at ${endpoint} refuses a write because of its size`,
      hint: 'start etcd with --max-request-bytes=1572864, its default, or more',
    });
  if (unavailableCodes.includes(status.code))
    return unreachable(`${endpoint}: ${text === 'no leader' ? 'it has no leader' : text}`, access);
  return new AppError({
    code: 'MANAGER_ETCD_FAILED',
    message: `etcd at ${endpoint} refuses a request: ${text}`,
    hint: 'check that this is the client port of etcd 3.4 or newer, and see etcdctl alarm list',
  });
}

/** What the failure of a connection means. `isHandshake`: TCP has worked, and TLS has not yet. */
export function errorOfSocket(
  error: unknown,
  {
    endpoint,
    access,
    isHandshake,
  }: { readonly endpoint: string; readonly access: EtcdAccess; readonly isHandshake: boolean },
): AppError {
  const {
    code = '',
    reason,
    message,
  }: { code?: string; reason?: string; message?: string } = Object(error);
  const isOfTls = /^ERR_(SSL|TLS|OSSL)_/.test(code) || (isHandshake && !/^E[A-Z]+$/.test(code));
  if (!isOfTls) return unreachable(`${endpoint}: ${socketReasons[code] ?? message}`, access);
  return new AppError({
    code: 'MANAGER_ETCD_TLS',
    message: `TLS with etcd at ${endpoint} failed: ${(reason ?? message ?? '').replace(/; .*Node\.js.*/, '')}`,
    hint: tlsHint(code),
    cause: error,
  });
}

const socketReasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'it closed the connection',
  EPIPE: 'it closed the connection',
  ENOTFOUND: 'the name is unknown',
};

function tlsHint(code: string): string {
  if (code.includes('ALERT'))
    return "give a client certificate that etcd's --trusted-ca-file has signed: --store-cert, --store-key";
  if (code.includes('ALTNAME')) return "use a name or an address that is in etcd's certificate";
  if (code.includes('OSSL'))
    return 'the client certificate and its key must be PEM files that belong together, without a passphrase';
  if (code.includes('SSL')) return 'check that etcd serves TLS on this port';
  return "give the CA that has signed etcd's certificate (--store-ca), and check that neither has expired";
}

export function unreachable(why: string, { tls }: EtcdAccess): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_UNREACHABLE',
    message: `etcd can't be reached: ${why}`,
    fact: { kind: 'etcd-unreachable', reason: why },
    hint:
      "check that a majority of etcd's members runs (etcdctl endpoint health), " +
      (tls === null ? 'and give --store-ca if they use TLS' : 'and that they use TLS'),
  });
}

/** One error for all endpoints: a member that has responded knows more than those that haven't. */
export function errorOfAll(errors: readonly AppError[], access: EtcdAccess): AppError {
  const reasons = errors.map(({ fact, message }) =>
    fact?.kind === 'etcd-unreachable' ? fact.reason : message,
  );
  return (
    errors.find((one) => one.code !== 'MANAGER_ETCD_UNREACHABLE') ??
    unreachable(reasons.sort().join('; ') || 'no endpoint is given', access)
  );
}

export function full(): AppError {
  return new AppError({
    code: 'MANAGER_STORE_FULL',
    message: "etcd's quota is used up: nothing can be changed",
    hint:
      'etcdctl compact REVISION (see etcdctl endpoint status -w json), etcdctl defrag --cluster, ' +
      'etcdctl alarm disarm; run etcd with --auto-compaction-retention=1h, and if that is not enough, ' +
      'with a higher --quota-backend-bytes',
  });
}

export function compacted(): AppError {
  return new AppError({
    code: 'MANAGER_REVISION_COMPACTED',
    message: 'etcd has compacted its history while this manager was reading it',
    hint: 'try again',
  });
}

export function missing({ prefix }: Keys): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_MISSING',
    message: `etcd has no cluster at ${prefix}`,
    hint: `check that the endpoints belong to the right etcd. If its data is lost, on a manager that runs: ${moveHint}`,
  });
}

export function taken({ prefix }: Keys, holder: string): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_PREFIX_TAKEN',
    message: `${prefix} in etcd holds ${holder}`,
    hint: `use another prefix; or, if nothing needs that data any more: etcdctl del --prefix ${prefix}`,
  });
}

export function damaged(what: string): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_DAMAGED',
    message: `the cluster's data in etcd is damaged: ${what}`,
    hint: `on a manager that still runs, or with an earlier backup: ${moveHint}`,
  });
}

export function rewound(): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_REWOUND',
    message:
      'etcd has lost changes that this manager has seen, as after a restore of an older snapshot: ' +
      'this manager writes nothing',
    hint: `a manager that is still running has the lost changes. To continue: ${moveHint}`,
  });
}

export function rotationRefused(): AppError {
  return new AppError({
    code: 'MANAGER_ETCD_KEY',
    message: "the key of a store in etcd can't be rotated in place, because all managers share it",
    hint: `a new store gets a new key: ${moveHint}`,
  });
}

export function removed(memberId: string): AppError {
  return new AppError({
    code: 'MANAGER_REMOVED',
    message: `member ${memberId} was removed from the cluster`,
    hint: 'on another manager, promote this node again',
  });
}

/** For callers of the store, which retry this code. Nothing was written. */
export function unavailable(problem: AppError): AppError {
  if (problem.code === 'MANAGER_CLOSED') return problem;
  return new AppError({
    code: 'MANAGER_NO_LEADER',
    message: problem.message,
    hint: problem.hint,
    cause: problem,
  });
}

/** For the status. */
export function alarmOf(name: string, { message, hint }: AppError): string {
  return `${name}: ${message}${hint === undefined ? '' : `; ${hint}`}`;
}

export const authOff =
  'etcd-auth-off: etcd asks for no password, so everyone who can connect can delete the cluster; etcdctl auth enable';
