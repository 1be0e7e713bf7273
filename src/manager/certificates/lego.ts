import { createPrivateKey } from 'node:crypto';
import { join } from 'node:path';
import { type Clock, timeout } from '../../base/clock.ts';
import type { Secret } from '../../base/secret.ts';
import type { AcmeSettings, IssuedCertificate, OrderProblem } from '../../model/ingress/certificate.ts';
import { ensureDir, listDir, readTextIfThere, removeTree } from '../../os/files.ts';
import { makeMemoryDir } from '../../os/memory-dir.ts';
import { type ProxySettings, proxyVariables } from '../../os/outbound/proxy-rules.ts';
import { run } from '../../os/spawn.ts';
import { writeFresh } from '../../os/sync-files.ts';
import { oneLine, OrderFailure, retryAfterMsMax } from './acme-session.ts';

/** One order with the challenge DNS-01. */
export type DnsOrder = {
  readonly host: string;
  readonly provider: string;
  /** From `readDnsCredentials`. */
  readonly variables: Readonly<Record<string, string>>;
  readonly accountKey: Secret;
  readonly signal: AbortSignal;
};

/** Errors: OrderFailure; the signal's reason. */
export type Lego = (order: DnsOrder) => Promise<Pick<IssuedCertificate, 'chain' | 'privateKey'>>;

type LegoOptions = {
  readonly program: string;
  /** Only lego uses it. It is kept in memory. */
  readonly dir: string;
  readonly settings: AcmeSettings;
  readonly proxies: ProxySettings;
  readonly clock: Clock;
};

/** lego waits 15 minutes for the slowest provider. */
const runMsMax = 20 * 60_000;
/** The name of the account's directory. */
const accountName = 'flotilla';

/** The directories of the orders that are running in this process. */
const running = new Set<string>();
let runs = 0;

/**
 * Has lego place a whole order with the cluster's account, which must exist. The credentials are only in lego's
 * environment. The keys are in a directory in memory while lego runs. Errors: those of `Lego`.
 */
export async function orderWithLego(order: DnsOrder, options: LegoOptions): ReturnType<Lego> {
  const name = `${process.pid}-${(runs += 1)}`;
  const dir = join(options.dir, name);
  running.add(name);
  try {
    const error = makeMemoryDir(options.dir, {
      mode: 0o700,
      sizeBytesMax: 1 << 20,
      isInUse: () => false,
    });
    if (error !== null) throw new Error(`${options.dir} is on a disk, and can't get a tmpfs (${error})`);
    // A daemon that was killed has left these.
    for (const one of await listDir(options.dir))
      if (!running.has(one)) await removeTree(join(options.dir, one));
    return await runIn(dir, order, options);
  } catch (error) {
    order.signal.throwIfAborted();
    if (error instanceof OrderFailure) throw error;
    throw new OrderFailure({ kind: 'interrupted', detail: `lego: ${String(error)}`, notBeforeMs: null });
  } finally {
    await removeTree(dir);
    running.delete(name);
  }
}

async function runIn(dir: string, order: DnsOrder, options: LegoOptions): ReturnType<Lego> {
  const { program, settings, proxies, clock } = options;
  using expiry = timeout(clock, runMsMax);
  const signal = AbortSignal.any([order.signal, expiry]);
  // NOTE: Debian's lego reports its version as "dev". Version 5 has moved the flags behind the command.
  const isVersion5 = (await run([program, 'run', '--help'], { signal })).stdout.includes('--domains');
  await writeAccount(dir, { accountKey: order.accountKey, directory: settings.directory, isVersion5 });
  const flags = [
    `--path=${dir}`,
    `--server=${settings.directory}`,
    `${isVersion5 ? '--account-id' : '--email'}=${accountName}`,
    '--accept-tos',
    '--key-type=ec256',
    `--domains=${order.host}`,
    `--dns=${order.provider}`,
    ...(settings.resolvers ?? []).map((one) => `--dns.resolvers=${one}`),
  ];
  const environment = {
    ...order.variables,
    ...proxyVariables(proxies),
    ...(settings.rootFile === null ? {} : { LEGO_CA_CERTIFICATES: settings.rootFile }),
    // The libraries of providers look for programs and credentials there.
    PATH: dir,
    HOME: dir,
  };
  const argv = isVersion5 ? [program, 'run', ...flags] : [program, ...flags, 'run'];
  const { code, stdout, stderr } = await run(argv, { environment, cwd: dir, signal });
  if (code !== 0) {
    const hidden = [
      ...Object.values(order.variables),
      proxies.httpsProxy.reveal(),
      proxies.httpProxy.reveal(),
    ];
    throw new OrderFailure(legoProblem(stdout + stderr, hidden, clock.nowMs()));
  }
  const read = async (ending: string): Promise<string> =>
    (await readTextIfThere(join(dir, 'certificates', `${order.host.replace('*', '_')}.${ending}`))) ??
    '';
  return { chain: await read('crt'), privateKey: await read('key') };
}

/** With its key alone, lego finds the account at the CA. So it needs no e-mail address, and changes none. */
async function writeAccount(
  dir: string,
  account: { readonly accountKey: Secret; readonly directory: string; readonly isVersion5: boolean },
): Promise<void> {
  const home = join(dir, 'accounts', new URL(account.directory).host.replaceAll(':', '_'), accountName);
  const keys = account.isVersion5 ? home : join(home, 'keys');
  await ensureDir(keys);
  // NOTE: version 4 does not read PKCS #8.
  const key = createPrivateKey(account.accountKey.reveal()).export({ type: 'sec1', format: 'pem' });
  writeFresh(join(keys, `${accountName}.key`), key);
  writeFresh(join(home, 'account.json'), JSON.stringify({ id: accountName, server: account.directory }));
}

/** In: all that lego has printed. Its last entry says why it has failed, and may quote the `hidden` values. */
export function legoProblem(output: string, hidden: readonly string[], nowMs: number): OrderProblem {
  const last = output.split(/^\d{4}[/-]\d\d[/-]\d\d[ T]\S+ /m).at(-1) ?? '';
  const text = hidden
    // Shorter ones are numbers of seconds, and hiding them would garble the text.
    .filter((value) => value.length > 5)
    .flatMap((value) => [value, encodeURIComponent(value)])
    .sort((a, b) => b.length - a.length)
    .reduce((rest, value) => rest.replaceAll(value, '***'), last)
    .replace(/\s+/g, ' ')
    .trim();
  const [, type, detail = text] = /urn:ietf:params:acme:error:(\w+)(?: ::)? (.*)/.exec(text) ?? [];
  // The secret was checked at the deployment. So if lego misses credentials, it does not know their newer names.
  const isTooOld = /unrecognized DNS provider|some credentials information are missing/.test(text);
  const kind = type ?? (isTooOld ? 'legoProvider' : 'lego');
  // Source: letsencrypt.org/docs/rate-limits. lego does not print the header Retry-After.
  const atMs = Date.parse(/retry after (\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC)/.exec(text)?.[1] ?? '');
  const notBeforeMs =
    type === 'rateLimited' && atMs > nowMs ? Math.min(atMs, nowMs + retryAfterMsMax) : null;
  return { kind, detail: oneLine(detail), notBeforeMs };
}
