import { join } from 'node:path';
import { adviceForUrl, isLocalRepository, isResticVariable } from '../../model/data/restic-variables.ts';
import { proxyVariables } from '../../os/outbound/proxy-rules.ts';
import { requireProgram } from '../../os/programs/program-pipe.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import type { Context } from '../context.ts';
import { backupFailure } from './container-command.ts';

/** A repository as this node reaches it. Errors: ENGINE_PROGRAM_MISSING. */
export function repositoryOn(
  { facts, daemon, clock, proxies }: Context,
  given: Repository['variables'],
  { signal, warn }: Pick<Repository, 'signal' | 'warn'>,
): Repository {
  requireProgram('restic', facts.hostname);
  const variables = { ...given, ...proxyVariables(proxies) };
  return { variables, cacheDir: join(daemon.rootDir, 'restic-cache'), clock, signal, warn };
}

export function checkInput({
  repository,
  command,
  container,
}: {
  readonly repository: Repository['variables'];
  readonly command?: string | undefined;
  readonly container?: string | undefined;
}): void {
  const { RESTIC_REPOSITORY: place = '', RESTIC_PASSWORD: password = '' } = repository;
  const unknown = Object.keys(repository).find((one) => !isResticVariable(one));
  if (unknown !== undefined)
    throw backupFailure(`${unknown} is not passed to restic`, 'see docs/backup.md');
  if (place === '')
    throw backupFailure(
      'no repository was given',
      'use --storage or --repo, or set RESTIC_REPOSITORY; ' +
        'to add a storage: flotilla backup storage add NAME --repo REPOSITORY --init',
      {
        flag: '--repo',
      },
    );
  const advice = adviceForUrl(place);
  if (advice !== null) throw backupFailure(advice.message, advice.hint);
  if (password === '')
    throw backupFailure(
      'no password was given',
      'set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD, or use --password-file',
      { flag: '--password-file' },
    );
  if (!isLocalRepository(place) && !/^(?!local:)[a-z0-9]+:/.test(place))
    throw backupFailure(
      'the path of the repository is not absolute',
      'it is a path on the node with the volume',
    );
  if (command?.trim() === '') throw backupFailure('the command is empty', 'give a shell command');
  if (container !== undefined && command === undefined)
    throw backupFailure('a container was given without a command', 'add --dump or --load', {
      flag: '--dump',
    });
}
