import { basename } from 'node:path';
import { shellWord } from '../../base/shell-word.ts';
import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { Gap } from '../../model/backups/records.ts';
import type { ContainerInfo } from '../../model/container.ts';
import type { Context } from '../context.ts';
import { backupFailure, runCheck } from './container-command.ts';
import { databaseNamed } from '../../model/data/databases.ts';

const saveMsMax = 10 * 60_000;

/** Defines the shell function `ask`. */
const clientScript = `
cli=$(command -v valkey-cli || command -v redis-cli || command -v keydb-cli) || { echo 'it has no redis-cli'; exit 1; }
export REDISCLI_AUTH="\${password:-\${REDISCLI_AUTH:-\${REDIS_PASSWORD:-\${VALKEY_PASSWORD:-}}}}"
[ -n "$REDISCLI_AUTH" ] || unset REDISCLI_AUTH
ask() { "$cli" -p "$port" "$@" 2>/dev/null || true; }`;

/** Succeeds if the server has keys and save points, but no log, and is no replica. */
const unloggedScript = `
case $(ask info) in *aof_enabled:0*role:master*:keys=*) [ "$(ask config get save)" != save ] ;; *) exit 1 ;; esac`;

/**
 * Asks for a save in the background, and waits for it. A save that was already running may lack the last writes. A
 * server with an append-only file needs none, and one without save points is a cache.
 */
const saveScript = `
state=$(ask info persistence)
case $state in
  *aof_enabled:1* | *rdb_changes_since_last_save:0*) exit 0 ;;
  *aof_enabled:0*) ;;
  *) if [ -d appendonlydir ] || [ -f appendonly.aof ]; then exit 0; fi
     echo "\${state:-it does not answer on port $port}"; exit 1 ;;
esac
[ "$(ask config get save)" != save ] || exit 0
await() { while :; do case $(ask info persistence) in *rdb_bgsave_in_progress:1*) sleep 0.2 ;; *) break ;; esac; done; }
await
answer=$(ask bgsave)
case $answer in *started* | *'already in progress'*) ;; *) echo "$answer"; exit 1 ;; esac
await
case $(ask info persistence) in *rdb_last_bgsave_status:ok*) ;; *) echo 'its save has failed'; exit 1 ;; esac`;

/** With their stock settings, Redis and Valkey write a change to disk up to an hour after they have confirmed it. */
export async function flushRedis(
  { engine, clock }: Pick<Context, 'engine' | 'clock'>,
  containerIds: readonly string[],
  signal: AbortSignal,
): Promise<Gap[]> {
  const gaps: Gap[] = [];
  for (const container of containerIds.flatMap((id) => engine.containers.get(id) ?? [])) {
    const command = container.state === 'running' ? redisCommandFor(container) : null;
    if (command === null) continue;
    using late = timeout(clock, saveMsMax, () => backupFailure('its save takes too long'));
    try {
      const limited = AbortSignal.any([signal, late]);
      await runCheck({ engine, container, command, signal: limited, warn: () => undefined });
    } catch (error) {
      if (!isAppError(error) || signal.aborted) throw error;
      gaps.push({
        data: `the writes that ${container.name} only has in memory`,
        advice:
          'give it its password in the variable REDISCLI_AUTH, or back up with --stop; ' +
          `it could not be asked to save: ${error.message}`,
      });
    }
  }
  return gaps;
}

/** Whether a server's keys only outlast a restart through its dump. false if it gives no clear answer. */
export async function hasUnloggedKeys(
  engine: Context['engine'],
  containerId: string,
  signal: AbortSignal,
): Promise<boolean> {
  const container = engine.containers.get(containerId);
  const command = container && redisCommandFor(container, unloggedScript);
  if (container === null || command === null) return false;
  try {
    await runCheck({ engine, container, command, signal, warn: () => undefined });
    return true;
  } catch (error) {
    if (isAppError(error)) return false;
    throw error;
  }
}

/** A shell script; null if the container is no such server, or its command line settles the matter. */
export function redisCommandFor(
  { image, command }: Pick<ContainerInfo, 'image' | 'command'>,
  script: string = saveScript,
): string | null {
  // A command may be a script for a shell.
  const words = command.flatMap((one, at) =>
    /^-\w*c$/.test(command[at - 1] ?? '')
      ? (one.match(/"[^"]*"|'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^(["'])(.*)\1$/, '$2'))
      : one,
  );
  const hasProgram = (pattern: RegExp): boolean => words.some((one) => pattern.test(one));
  const isServer =
    words.some((one) => databaseNamed('redis')?.programs.includes(basename(one))) ||
    (/(?:^|\/)(?:redis|valkey|keydb|redis-stack(?:-server)?)(?:[:@][^/]*)?$/.test(image) &&
      !hasProgram(/-(?:cli|benchmark)$|^(?:sleep|tail)$/));
  const valueOf = (flag: string): string | undefined =>
    words.includes(flag) ? words[words.lastIndexOf(flag) + 1] : undefined;
  if (
    !isServer ||
    hasProgram(/sentinel/) ||
    valueOf('--appendonly') === 'yes' ||
    valueOf('--save') === ''
  )
    return null;
  const inShell = (word: string): string =>
    /^\$(?:\w+|\{\w+\})$/.test(word) ? `"${word}"` : shellWord(word);
  const port = inShell(valueOf('--port') ?? '6379');
  return `port=${port}; password=${inShell(valueOf('--requirepass') ?? '')}${clientScript}${script}`;
}
