import { AppError, isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { CliContext } from '../context.ts';
import { currentContextName, defaultContext } from '../remote/contexts.ts';
import { tokenOf } from '../remote/tokens.ts';
import { findLink } from './links.ts';
import { type Reach, reachOf } from './reach.ts';
import { optionFor, serverOf } from './server.ts';

type Shell = Pick<
  CliContext,
  'env' | 'cwd' | 'commandNames' | 'typed' | 'isLinkFollowed' | 'application'
>;

/** The program's name and the next words, unless that name is quoted, an option's value, or run by sudo or ssh. */
const commandStart =
  /(?<=^|[\s`(])(?<!(?:\s--?\w[\w-]*|sudo|ssh \S+) )flotilla ([a-z-]+)(?=(?: ([\w-]+))?)/g;

const someMachine = '(?:a|another|each|that|the) (?:machine|manager|node|server)';
const placeBefore = new RegExp(
  `\\bon ${someMachine}[:,] |^(?:\\s*(?:hint|warning): )?on \\S+[:,] `,
  'i',
);
const placeAfter = new RegExp(`^[^:,]* on ${someMachine}\\b|^[^\`]*\` there\\b`);
const clauseEnd = /[;.] |\n/;

/**
 * Whether the command at an offset is inside of double quotes, where advice cites a user, or is for another machine.
 * Advice arrives as text, also from older servers, so this is a convention, which test/tidy/hints.test.ts checks. The
 * command's clause names its place: "on that node: COMMAND", "on HOST, COMMAND", "COMMAND on a manager" or
 * "`COMMAND` there". A command for "an admin" can't use a context with the caller's token.
 */
function isForElsewhere(shell: Shell, advice: string, offset: number): boolean {
  const line = advice.slice(advice.lastIndexOf('\n', offset) + 1, offset);
  const clause = line.split(clauseEnd).at(-1) ?? '';
  const [rest = ''] = advice.slice(offset).split(clauseEnd, 1);
  const isQuoted = line.split('"').length % 2 === 0 && advice.includes('"', offset);
  const isForAdmin = /\ban admin\b/.test(clause) && hasToken(shell);
  return isQuoted || isForAdmin || placeBefore.test(clause) || placeAfter.test(rest);
}

function hasToken({ env }: Shell): boolean {
  return Boolean(env['FLOTILLA_ACCESS_TOKEN'] || tokenOf(env, currentContextName(env)));
}

/**
 * Adds to the commands in a piece of advice what they need in the user's shell to reach the same server and
 * application as the running command. Never pass it a user's own text, such as a log.
 */
export function forShell(shell: Shell, advice: string): string {
  return advice.replace(
    commandStart,
    (start: string, name: string, verb: string | undefined, offset: number) => {
      if (isForElsewhere(shell, advice, offset)) return start;
      const reach = reachOf(name, verb);
      if (shell.commandNames?.includes(name) !== true || reach === 'machine' || verb === '--help')
        return start;
      return [
        'flotilla',
        ...(shell.typed?.config ? ['--config', shellWord(shell.typed.config)] : []),
        ...serverOption(shell, reach === 'names' && verb === '-p' ? 'link' : reach),
        name,
        ...applicationOption(shell, name, verb),
      ].join(' ');
    },
  );
}

/** The same for the hint of an error. */
export function errorForShell(shell: Shell, error: unknown): unknown {
  if (!isAppError(error) || error.hint === undefined) return error;
  const { code, message, at, fact, cause } = error;
  return new AppError({ code, message, at, fact, cause, hint: forShell(shell, error.hint) });
}

/** The same for the warnings, hints and sentences of a run's log, but not for a commit's subject or any output. */
export function runLineForShell(shell: Shell, line: string): string {
  return /^(?:warning: | {2}hint: |(?!Commit )[A-Z][a-z]* [a-z])/.test(line)
    ? forShell(shell, line)
    : line;
}

function serverOption(shell: Shell, reach: Reach): string[] {
  const { env, typed } = shell;
  if (env['FLOTILLA_SOCKET']) return [];
  const given = typed?.context || typed?.host;
  if (given) return [optionFor(given)];
  try {
    const linked = findLink(shell)?.server;
    if (linked == null) return [];
    const { name, source } = serverOf(shell);
    const meant = source === 'link' ? linked : (name ?? defaultContext);
    // A variable may have been set for one command only.
    if (source === 'variable') return meant === linked ? [] : [optionFor(meant)];
    const current =
      source === 'link' ? currentContextName({ ...env, DOCKER_CONTEXT: '', DOCKER_HOST: '' }) : meant;
    const reached = [...(reach === 'context' ? [] : [linked]), ...(reach === 'link' ? [] : [current])];
    return reached.every((one) => one === meant) ? [] : [optionFor(meant)];
  } catch (error) {
    // The advice may be about a context that can't be used.
    if (isAppError(error)) return [];
    throw error;
  }
}

/** Returns `-p NAME` for advice that lacks it: `deploy`, and the commands of `compose` that show what runs. */
function applicationOption({ application }: Shell, name: string, verb: string = ''): string[] {
  if (application === undefined || verb === '-p') return [];
  const isNeeded = name === 'deploy' || (name === 'compose' && ['ps', 'logs', 'history'].includes(verb));
  return isNeeded ? ['-p', application.name] : [];
}
