import type { DeploymentOptions } from '../../model/deployment.ts';
import type { CliContext } from '../context.ts';
import type { ComposeFlags } from './flags.ts';
import { optionKey } from '../option-key.ts';
import { scaleFlag, secondsFlag, text, textList, usage, wordOf } from './options.ts';
import { trialMsOf } from '../trial-flag.ts';

/** The options of `compose up` and `create`. */
export type UpOptions = {
  readonly deployment: DeploymentOptions;
  /** What the daemon waits for, and for how long; null for no limit. */
  readonly goal: 'created' | 'started' | 'healthy';
  readonly timeoutMs: number | null;
  /** Whether images are built: all that can be, none, or null: those that are missing. */
  readonly build: boolean | null;
  readonly hasBuildProgress: boolean;
  readonly hasPullProgress: boolean;
  readonly hasOrphanWarnings: boolean;
  /** `plan`: says what would change and why; `dry-run`: prints the progress of a change that isn't made. */
  readonly mode: 'change' | 'plan' | 'dry-run';
  /** null to return as soon as the goal is reached. */
  readonly attach: AttachOptions | null;
};

export type AttachOptions = {
  /** Empty for all started services. */
  readonly only: readonly string[];
  readonly without: readonly string[];
  readonly withDependencies: boolean;
  /** Whether to stop everything when a container exits, or exits with a failure. */
  readonly stopOn: 'exit' | 'failure' | null;
  readonly exitCodeFrom: string | null;
  readonly isColoured: boolean;
  readonly hasPrefix: boolean;
  readonly hasTimestamps: boolean;
  /** Whether to update services when files change that `develop.watch` names. */
  readonly isWatching: boolean;
};

type Options = Readonly<Record<string, unknown>>;

/** The values of `pull_policy` that `--pull` also takes, as the flags that mean the same. */
const otherPolicies: ReadonlyMap<unknown, Options> = new Map([
  ['if_not_present', { pull: 'missing' }],
  ['build', { pull: undefined, build: true }],
]);

/** Parses the options. Errors: CLI_USAGE. */
export function parseUpOptions(
  flags: ComposeFlags,
  services: readonly string[],
  given: Options,
): UpOptions {
  const isAtomic = given['atomic'] === true || given['trial'] !== undefined;
  if (isAtomic && given['start'] === false) throw usage('--atomic and --no-start are incompatible');
  const options: Options = {
    ...given,
    ...(isAtomic ? { atomic: true, wait: true } : {}),
    ...otherPolicies.get(given['pull']),
  };
  refuseConflicts(flags, options);
  const isCreate = options['start'] === false;
  const isWaiting = options['wait'] === true;
  const mode = options['plan'] === true ? 'plan' : flags.dryRun === true ? 'dry-run' : 'change';
  return {
    deployment: deploymentOptions(flags, services, options),
    goal: isCreate ? 'created' : isWaiting ? 'healthy' : 'started',
    timeoutMs: secondsFlag('--wait-timeout', options['waitTimeout']),
    build: typeof options['build'] === 'boolean' ? options['build'] : null,
    hasBuildProgress: options['quietBuild'] !== true,
    hasPullProgress: options['quietPull'] !== true,
    // A stack is often deployed from several files, one at a time.
    hasOrphanWarnings: flags.areOrphansIgnored !== true && flags.stack === undefined,
    mode,
    attach:
      mode !== 'change' || isCreate || isWaiting || options['detach'] === true
        ? null
        : attachOptions(options),
  };
}

/** Docker Compose refuses these pairs of flags. They harm nobody, so under its own name, Flotilla only warns. */
export function checkHarmlessConflicts(
  { err, isCalledDocker }: Pick<CliContext, 'err' | 'isCalledDocker'>,
  options: Options,
): void {
  const report = (refusal: string, warning: string): void => {
    if (isCalledDocker === true) throw usage(refusal);
    void err.write(`warning: ${warning}\n`);
  };
  if (options['renewAnonVolumes'] === true && options['recreate'] === false)
    report(
      '--no-recreate and --renew-anon-volumes are incompatible',
      '--renew-anon-volumes has no effect with --no-recreate',
    );
  if (options['attachDependencies'] === true && textList(options['attach']).length > 0)
    report(
      'cannot combine --attach and --attach-dependencies',
      '--attach-dependencies has no effect with --attach',
    );
}

function refuseConflicts(flags: ComposeFlags, options: Options): void {
  const refuse = (one: string, other: string): never => {
    throw usage(`${one} and ${other} are incompatible`);
  };
  if (
    flags.areOrphansIgnored === true &&
    (options['removeOrphans'] === true || flags.areOrphansRemoved === true)
  ) {
    throw usage('cannot combine COMPOSE_IGNORE_ORPHANS and --remove-orphans');
  }
  if (options['plan'] === true && options['build'] === true)
    throw usage(
      '--plan and --build are incompatible: run flotilla compose build first, then plan with its images',
    );
  if (options['forceRecreate'] === true && options['recreate'] === false)
    refuse('--force-recreate', '--no-recreate');
  if (options['alwaysRecreateDeps'] === true && options['recreate'] === false)
    refuse('--always-recreate-deps', '--no-recreate');
  if (options['abortOnContainerExit'] === true && options['abortOnContainerFailure'] === true) {
    throw usage('--abort-on-container-failure cannot be combined with --abort-on-container-exit');
  }
  if (options['watch'] === true) {
    if (options['plan'] === true) refuse('--plan', '--watch');
    if (flags.dryRun === true) refuse('--dry-run', '--watch');
    if (options['build'] === false) refuse('--no-build', '--watch');
  }
  if (options['detach'] !== true && options['wait'] !== true) return;
  const attaching = [
    'abort-on-container-exit',
    'abort-on-container-failure',
    'exit-code-from',
    'attach',
    'attach-dependencies',
    'watch',
  ];
  const given = attaching.find((name) => (options[optionKey(name)] ?? false) !== false);
  if (given !== undefined)
    throw usage(
      `${options['atomic'] === true ? '--atomic' : '--detach and --wait'} cannot be combined with --${given}`,
    );
}

function deploymentOptions(
  flags: ComposeFlags,
  services: readonly string[],
  options: Options,
): DeploymentOptions {
  const pull = wordOf('--pull', options['pull'], ['always', 'missing', 'never']);
  return {
    services,
    scale: scaleFlag(options['scale']),
    forceRecreate: options['forceRecreate'] === true,
    noRecreate: options['recreate'] === false,
    alwaysRecreateDeps: options['alwaysRecreateDeps'] === true,
    noDeps: options['deps'] === false,
    removeOrphans: options['removeOrphans'] === true || flags.areOrphansRemoved === true,
    renewAnonVolumes: options['renewAnonVolumes'] === true && options['recreate'] !== false,
    noStart: options['start'] === false,
    ...(options['rerun'] === false ? { noRerun: true } : {}),
    ...(options['atomic'] === true ? { isAtomic: true } : {}),
    ...(options['trial'] === undefined ? {} : { trialMs: trialMsOf(options) ?? 0 }),
    stopGraceMs: secondsFlag('--timeout', options['timeout']),
    pull: pull ?? 'policy',
  };
}

function attachOptions(options: Options): AttachOptions {
  const exitCodeFrom = text(options['exitCodeFrom']);
  const stopsOnExit = options['abortOnContainerExit'] === true || exitCodeFrom !== null;
  return {
    only: textList(options['attach']),
    without: textList(options['noAttach']),
    withDependencies: options['attachDependencies'] === true && textList(options['attach']).length === 0,
    stopOn: options['abortOnContainerFailure'] === true ? 'failure' : stopsOnExit ? 'exit' : null,
    exitCodeFrom,
    isColoured: options['color'] !== false,
    hasPrefix: options['logPrefix'] !== false,
    hasTimestamps: options['timestamps'] === true,
    isWatching: options['watch'] === true,
  };
}
