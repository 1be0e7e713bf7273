import { notSupported } from '../refuse-flags.ts';
import type { ComposeFlags } from './flags.ts';

/** Commands of Docker Compose that are not supported yet, with alternatives. */
export const notYetCommands: Readonly<Record<string, string>> = {
  publish: 'compose files are not stored in registries: flotilla compose push pushes the images',
};

/** With `--dry-run`, these tell what they would do. Those that only read have nothing to leave undone. */
const dryRunCommands: readonly string[] = [
  ...['up', 'create', 'down', 'start', 'stop', 'restart', 'rm', 'rollback', 'scale', 'kill', 'pause'],
  ...['unpause', 'build', 'pull', 'push', 'cp', 'restore', 'send'],
  ...['config', 'events', 'help', 'history', 'images', 'logs', 'ls', 'port', 'ps', 'stats', 'top'],
  ...['version', 'volumes', 'why', 'bridge'],
];

/** Why a command can't take a global option; null if it can. */
export function refusalOf(command: string, flag: string): string | null {
  if (flag === '--dry-run' && !dryRunCommands.includes(command))
    return "what a running container will do can't be told in advance; nothing was changed";
  return null;
}

/** Rejects unsupported global options that would change what a command does. */
export function refuseGlobalFlags({ dryRun }: ComposeFlags, command: string): void {
  const reason = dryRun === true ? refusalOf(command, '--dry-run') : null;
  if (reason !== null) throw notSupported(`compose --dry-run ${command}`, reason);
}
