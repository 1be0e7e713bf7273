import { AppError } from '../../base/app-error.ts';
import { booleanOf } from '../../base/boolean.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { CliContext } from '../context.ts';
import { readEnvironment, type ReadContext } from '../../deploy/read-project.ts';
import type { ComposeFlags, Settings } from './flags.ts';
import { wordOf } from './options.ts';

/** Variables of Docker Compose that have no effect here, and why. */
const ignoredSettings: readonly (readonly [name: string, reason: string])[] = [
  ['COMPOSE_CONVERT_WINDOWS_PATHS', 'Windows paths are not supported'],
  ...[
    'COMPOSE_API_VERSION',
    'COMPOSE_DOCKER_CLI_BUILD',
    'COMPOSE_FORCE_WINDOWS_HOST',
    'COMPOSE_HTTP_TIMEOUT',
    'COMPOSE_INTERACTIVE_NO_CLI',
    'COMPOSE_TLS_VERSION',
  ].map((name) => [name, 'only Compose V1 used it'] as const),
];

/**
 * Reads the COMPOSE_… variables of the process and, below them, of .env. They replace flags that were not
 * given. Each is applied, rejected, or listed in `findings`.
 * Source: Docker Compose, "Configure pre-defined environment variables".
 */
export function readSettings(
  context: ReadContext,
  flags: ComposeFlags,
  command: string,
): { readonly settings: Settings; readonly findings: readonly Diagnostic[] } {
  const { environment } = readEnvironment(context, flags);
  const valueOf = (name: string): string | undefined => environment.get(name) || undefined;
  const isOn = (name: string): boolean => isTrue(valueOf(name));
  const settings: Settings = {
    progress:
      flags.progress ??
      wordOf('COMPOSE_PROGRESS', valueOf('COMPOSE_PROGRESS'), ['auto', 'tty', 'plain', 'json', 'quiet']),
    ansi: flags.ansi ?? wordOf('COMPOSE_ANSI', valueOf('COMPOSE_ANSI'), ['never', 'always', 'auto']),
    buildsMax:
      limitOf('--parallel', flags.parallel) ??
      limitOf('COMPOSE_PARALLEL_LIMIT', valueOf('COMPOSE_PARALLEL_LIMIT')),
    isStatusOnStdout: isOn('COMPOSE_STATUS_STDOUT'),
    areOrphansIgnored: isOn('COMPOSE_IGNORE_ORPHANS'),
    areOrphansRemoved:
      flags.stack === undefined && orphanRemovers.includes(command) && isOn('COMPOSE_REMOVE_ORPHANS'),
  };
  return { settings, findings: findingsOf(valueOf, command, flags) };
}

export async function printFindings(
  context: CliContext,
  findings: readonly Diagnostic[],
): Promise<void> {
  const { warn } = await import('../project-diagnostics.ts');
  await warn(context, { diagnostics: findings, sources: {} });
}

/** Commands that obey COMPOSE_REMOVE_ORPHANS. */
const orphanRemovers: readonly string[] = ['create', 'down', 'kill', 'up'];

/** Commands that use the content of the compose files. The others only inspect or stop what is deployed. */
const commandsOnFiles: readonly string[] = ['config', 'create', 'pull', 'up'];

function findingsOf(
  valueOf: (name: string) => string | undefined,
  command: string,
  flags: ComposeFlags,
): readonly Diagnostic[] {
  const findings = ignoredSettings
    .filter(([name]) => valueOf(name) !== undefined)
    .map(([name, reason]) => finding(name, reason));
  if (!commandsOnFiles.includes(command)) return [];
  if (
    ['up', 'create'].includes(command) &&
    (flags.compatibility === true || isTrue(valueOf('COMPOSE_COMPATIBILITY')))
  ) {
    const reason = 'container names keep their hyphens, and `deploy` always applies';
    findings.push({
      ...finding('compatibility mode', reason),
      hint: 'for a name with underscores, set container_name',
    });
  }
  if (command === 'up' && isTrue(valueOf('COMPOSE_MENU')))
    findings.push(finding('COMPOSE_MENU', 'the interactive menu is not supported yet'));
  return findings;
}

function finding(name: string, reason: string): Diagnostic {
  return {
    severity: 'warning',
    code: 'CLI_VARIABLE_UNHEEDED',
    message: `${name} has no effect: ${reason}`,
    hint: `unset ${name}, or remove it from .env`,
    line: 0,
    column: 0,
  };
}

function limitOf(name: string, value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  if (/^-?\d+$/.test(value)) return Number(value) > 0 ? Number(value) : Infinity;
  throw new AppError({ code: 'CLI_USAGE', message: `${name} must be a whole number, not "${value}"` });
}

function isTrue(value: string | undefined): boolean {
  const text = (value ?? '').trim().toLowerCase();
  return text === 'y' || booleanOf(text) === true;
}
