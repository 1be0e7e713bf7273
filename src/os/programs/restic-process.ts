import { AppError } from '../../base/app-error.ts';
import { withoutBucketInHost } from '../../base/bucket-host.ts';
import { type Clock, timeout } from '../../base/clock.ts';
import { nanosToMs, parseDuration } from '../../base/duration.ts';
import { wrongInput } from '../../base/error-fact.ts';
import { isRecord, parseTrustedJson } from '../../base/record.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { closeFd } from '../fd-ops.ts';
import { memoryFile } from '../memory-file.ts';
import { transferredBytes } from '../process-tree.ts';
import { type Pipe, type ProgramEnd, runPiped } from './program-pipe.ts';

export type Repository = {
  /** The repository, its password, the keys of its storage, and proxies. They never become arguments. */
  readonly variables: Readonly<Record<string, string>>;
  readonly cacheDir: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Gets each request that restic repeats. */
  readonly warn: (message: string) => void;
};

type Options = Partial<Pick<Pipe, 'input'>> & {
  readonly cwd?: string;
  /** For commands that may compute for a long time, and that no container waits for. */
  readonly mayBeIdle?: boolean;
  /** The repository has just been created with this password. */
  readonly isJustCreated?: boolean;
};

/** Restic has stalled if it reads and writes less than `bytes` in this time. It renews its lock with less. */
const stall = { ms: 90_000, bytes: 32 * 1024, checkMs: 5_000 } as const;
/** Restic doubles its wait after each failure of a request, and would go on for 15 minutes. */
const retryWaitMsMax = 30_000;
/** Restic 0.18 also repeats a request after these answers of S3, which are final. */
const wrongKey = /access ?key|the key '[^']*' is not valid|signature.*(?:not ?match|validation failed)/i;
const missingBucket = /specified bucket does not exist/i;
export const unreadableSnapshot: RegExp = /(?:could not|failed to) load snapshot/;
/** A process that waits for a dead network mount can't be killed. */
const endMsMax = 5_000;

/** Variables with the content of a file, and the flags that give restic that file. */
const fileFlags = { RESTIC_CACERT_PEM: '--cacert', RESTIC_TLS_CLIENT_CERT_PEM: '--tls-client-cert' };

/** Runs restic, and returns its output. Errors: ENGINE_VOLUME_BACKUP, also if it stalls; the signal's reason. */
export async function restic(
  repository: Repository,
  argv: readonly string[],
  { input = [], cwd = '/', mayBeIdle = false, isJustCreated = false }: Options = {},
): Promise<string> {
  const { variables, cacheDir, clock } = repository;
  const failed = new AbortController();
  const signal = AbortSignal.any([repository.signal, failed.signal]);
  const abandoned = Promise.withResolvers<never>();
  const giveUp = (reason: string): void => {
    failed.abort(resticFailure(repository, `restic ${argv[0] ?? ''}: ${reason}`));
    clock.after(endMsMax, () => abandoned.reject(signal.reason), true);
  };
  const watch = stallWatch(clock, () => giveUp(`no progress for ${stall.ms / 1000} seconds`));
  const files = Object.entries(fileFlags).flatMap(([name, flag]) =>
    variables[name] === undefined ? [] : [{ flag, fd: memoryFile(name, variables[name]) }],
  );
  const flags = files.map(({ flag, fd }) => `${flag}=/proc/${process.pid}/fd/${fd}`);
  const chunks: Uint8Array[] = [];
  const hasStarted = !signal.aborted;
  try {
    const running = runPiped(['restic', ...argv, ...flags], {
      input: watch.excusing(input),
      write: (chunk) => void chunks.push(chunk),
      environment: { ...variables, HOME: '/root', RESTIC_CACHE_DIR: cacheDir },
      cwd,
      signal,
      // It then removes the lock that it holds.
      stopSignal: 'SIGINT',
      onStart: (pid) => (mayBeIdle ? undefined : watch.start(pid)),
      onMessage: (line) => {
        if (unreadableSnapshot.test(line))
          repository.warn(withoutSecrets(repository, `restic: ${line}`));
        const wait = parseDuration(/returned error, retrying after (\S+):/.exec(line)?.[1] ?? '');
        if (!wait.ok || signal.aborted) return;
        const reason = line.replace(/, retrying after \S+:/, ':');
        if (wrongKey.test(line) || missingBucket.test(line)) giveUp(reason);
        else if (nanosToMs(wait.value) < retryWaitMsMax)
          repository.warn(withoutSecrets(repository, `restic: ${line}`));
        else giveUp(`the repository keeps failing: ${reason}`);
      },
    });
    const end = await Promise.race([running, abandoned.promise]);
    if (end.code !== 0)
      throw resticFailure(repository, `restic ${argv[0] ?? ''}: ${reasonOf(end)}`, { isJustCreated });
    return Buffer.concat(chunks).toString('utf8');
  } finally {
    watch.stop();
    for (const { fd } of files) closeFd(fd);
    const mayHaveLock = argv[0] !== 'unlock' && !argv.includes('--no-lock');
    if (hasStarted && mayHaveLock && repository.signal.aborted) await removeLeftLock(repository);
  }
}

/**
 * Removes the lock that restic leaves if it is stopped while it takes that lock. Only this machine can tell that the
 * process has ended, so other nodes would have to wait for half an hour.
 */
async function removeLeftLock(repository: Repository): Promise<void> {
  using signal = timeout(repository.clock, endMsMax);
  // The caller gets the reason for the stop, and a lock that stays expires by itself.
  await restic({ ...repository, signal }, ['unlock', '--quiet']).catch(() => undefined);
}

type StallWatch = {
  readonly start: (pid: number) => void;
  readonly stop: () => void;
  /** The time in which restic waits for this input does not count. */
  readonly excusing: (input: Pipe['input']) => Pipe['input'];
};

/** NOTE: restic's own progress stands still during the last uploads, which take minutes on a slow line. */
function stallWatch(clock: Clock, onStall: () => void): StallWatch {
  let isWaitingForInput = false;
  let stop = (): void => undefined;
  const checkLater = (pid: number, lastBytes: number, idleMs: number): void => {
    const check = (): void => {
      const bytes = transferredBytes(pid);
      if (bytes === null) return;
      if (isWaitingForInput || bytes - lastBytes >= stall.bytes) checkLater(pid, bytes, 0);
      else if (idleMs + stall.checkMs >= stall.ms) onStall();
      else checkLater(pid, lastBytes, idleMs + stall.checkMs);
    };
    stop = clock.after(stall.checkMs, check, true);
  };
  return {
    start: (pid) => checkLater(pid, 0, 0),
    stop: () => stop(),
    async *excusing(input) {
      isWaitingForInput = true;
      for await (const chunk of input) {
        isWaitingForInput = false;
        yield chunk;
        isWaitingForInput = true;
      }
      isWaitingForInput = false;
    },
  };
}

function reasonOf({ code, stderr, killedBy }: ProgramEnd): string {
  if (killedBy === undefined) return reasonIn(stderr) || `it has ended with ${code}`;
  return `it was killed by ${killedBy}${killedBy === 'SIGKILL' ? ', perhaps for lack of memory' : ''}`;
}

/** The end of restic's messages, without stack traces and JSON. */
export function reasonIn(stderr: string): string {
  const lines = stderr.split('\n').flatMap((line) => {
    const json = line.startsWith('{') ? parseTrustedJson(line) : null;
    if (!isRecord(json)) return [line];
    const { message } = isRecord(json['error']) ? json['error'] : json;
    return typeof message === 'string' ? message.split('\n') : [line];
  });
  const isTrace = (line: string): boolean =>
    /^\s+\S+\.(?:go|s):\d+|^[\w/-]+\.[\w./()*-]+$|^\s*$/.test(line);
  return [...new Set(lines.filter((line) => !isTrace(line)))].slice(-5).join(' ');
}

export function resticFailure(
  repository: Repository,
  text: string,
  { isJustCreated = false }: Pick<Options, 'isJustCreated'> = {},
): AppError {
  const address = repository.variables['RESTIC_REPOSITORY'] ?? '';
  const [, hint, input] = hintsFor(address, isJustCreated).find(([said]) => said.test(text)) ?? [];
  return new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message: withoutSecrets(repository, text),
    hint,
    fact: wrongInput(input),
    isTemporary: (outage.test(text) || temporary.test(text)) && !refused.test(text),
  });
}

/** Whether `restic check` has found errors in the repository, and neither an outage nor its machine explains them. */
export function isDamage({ message }: AppError): boolean {
  return verdict.test(message) && !outage.test(message) && !shortage.test(message);
}

/** Restic's last words about a damaged repository. For a file that is missing or cut off, it retries instead. */
const verdict = new RegExp(
  'repository contains errors|LoadIndex returned errors|' +
    'Load\\(<(?:data|index|snapshot)/.*(?:EOF|not exist|no such file|not found|too short|range|\\(4(?:04|16)\\))',
  'i',
);
const shortage = /cannot allocate memory|out of memory|too many open files|context canceled/i;
/** These may pass, too. But restic also repeats the request for a file that is missing or cut off. */
const temporary = /keeps failing|unexpected EOF/i;
/** The network, a busy server, a lock or a full disk. */
const outage = new RegExp(
  'already locked|dial tcp|no progress|connection (?:refused|reset|closed|lost)|broken pipe|' +
    'timeout|timed out|no route to host|network is unreachable|could not resolve|no space left|' +
    'too many requests|internal server error|bad gateway|service unavailable|\\((?:429|50[0234])\\)',
  'i',
);
/** Restic also repeats requests that a server refuses for good. */
const refused = /wrong password|x509:|unauthorized|forbidden|denied|signature|access ?key|is not valid/i;

type Hint = readonly [said: Pick<RegExp, 'test'>, hint: string, input?: string];

/** The first hint that fits restic's words is given. */
function hintsFor(address: string, isJustCreated: boolean): readonly Hint[] {
  return [
    [/wrong password/, passwordHint(address, isJustCreated)],
    ...(address.startsWith('s3:') ? s3Hints : []),
    ...commonHints,
  ];
}

/** The hint for "wrong password". Restic also says that if it can't list the keys, as with a bucket in the host. */
function passwordHint(address: string, isJustCreated: boolean): string {
  const meant = withoutBucketInHost(address);
  if (meant !== null)
    return `the host of the address begins with the bucket; write ${withoutLogins(meant)}, and use the same password`;
  return isJustCreated
    ? 'the password is right, but the new repository does not list its files: check the address, whose host must ' +
        'not begin with the bucket, and then use the same password'
    : 'give the password with which this repository was created, which may have been in an attempt that failed';
}

/** Whether S3 seems to have refused the key. Each provider has other words for that, so this rules out other causes. */
function isRefusalOfS3(text: string): boolean {
  const isAtStart =
    /Is there a repository|create (?:repository|key in repository)|Stat\(<config|List\(key/;
  const hasOtherCause = /specified (?:key|bucket) does not exist|x509:|tls:|to HTTPS client|already/i;
  return isAtStart.test(text) && !hasOtherCause.test(text) && !outage.test(text);
}

const s3Hints: readonly Hint[] = [
  [wrongKey, 'check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', 'AWS_ACCESS_KEY_ID'],
  [
    { test: isRefusalOfS3 },
    'check the address, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; the key must be allowed to list the bucket, ' +
      'and to read, write and delete in it',
  ],
];

const commonHints: readonly Hint[] = [
  [
    /Permission denied \(|Host key verification failed/,
    "root needs the SSH key and the server's host key on each manager, and on each node with data",
  ],
  [
    /x509:/,
    "set RESTIC_CACERT to the file with the certificate of the repository's authority",
    'RESTIC_CACERT',
  ],
  [
    /already locked/,
    'try again later: the lock of a process that has ended on another machine expires after 30 minutes',
  ],
  [/dial tcp|no progress|keeps failing/, 'check that the node with the volume can reach the repository'],
  [
    /Is there a repository|does not exist/,
    'each node that has or gets data needs this repository, also if it is a path; ' +
      'a backup with `--init` creates a new one',
    '--init',
  ],
];

/** NOTE: restic never prints its own password. Hiding one like `repo` would reveal it, and spoil the message. */
function withoutSecrets({ variables }: Repository, text: string): string {
  return Object.entries(variables)
    .filter(([name]) => name !== 'RESTIC_PASSWORD')
    .map(([name, value]) =>
      /PASSWORD|SECRET|KEY|TOKEN|SAS/.test(name)
        ? value
        : (/:\/\/[^/:@]*:([^/]+)@/.exec(value)?.[1] ?? ''),
    )
    .filter((one) => one !== '')
    .reduce((rest, one) => rest.replaceAll(one, '***'), text);
}
