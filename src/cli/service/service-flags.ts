import type { Command } from 'commander';
import { optionKey } from '../option-key.ts';
import type { Service } from '../../model/project.ts';
import { textList } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { collectText } from '../filters.ts';
import { readPairs } from '../read-pairs.ts';
import { declareRefused, type RefusedFlags } from '../refuse-flags.ts';
import { except, listFlags } from './list-flags.ts';
import { singleFlags, switchFlags } from './single-flags.ts';
import { capabilitiesWith } from '../../model/services/capability-flags.ts';

type Options = Readonly<Record<string, unknown>>;

const noResources = 'nodes only count CPUs and memory: use labels of nodes and --constraint';

/** Flags of Docker that are not supported, with what to use instead. */
const refused: RefusedFlags = {
  'credential-spec <spec>': 'this is a Windows setting: remove the flag',
  'isolation <string>': 'this is a Windows setting: remove the flag',
  'generic-resource <list>': noResources,
  'generic-resource-add <list>': noResources,
  'generic-resource-rm <list>': noResources,
  'max-concurrent <uint>': 'all containers of a job run at the same time: remove the flag',
  'memory-swap <bytes>': 'services have no flag for swap: set memswap_limit in a compose file',
  'memory-swappiness <int>': 'this setting only exists in cgroup v1: remove the flag',
};

/** Declares the flags that describe a service. Changes of lists have two flags: `--env-add` and `--env-rm`. */
export function declareServiceFlags(
  command: Command,
  { isUpdate }: { readonly isUpdate: boolean },
): Command {
  for (const { flags, about } of [...singleFlags, ...switchFlags]) command.option(flags, about);
  for (const { name, letter, value, about } of listFlags) {
    if (isUpdate) {
      command.option(`--${name}-add <${value}>`, `Add or update a ${about}`, collectText);
      command.option(`--${name}-rm <list>`, `Remove a ${about}`, collectText);
    } else {
      const short = letter === undefined ? '' : `-${letter}, `;
      command.option(`${short}--${name} <${value}>`, `Add a ${about}`, collectText);
    }
  }
  for (const name of ['cap-add', 'cap-drop'])
    command.option(
      `--${name} <list>`,
      `${name === 'cap-add' ? 'Add' : 'Drop'} Linux capabilities`,
      collectText,
    );
  command.option('--log-opt <list>', 'Logging driver options', collectText);
  command
    .option('-d, --detach', 'Exit immediately instead of waiting for the service to converge')
    .option('-q, --quiet', 'Suppress progress output')
    .option('--with-registry-auth', 'Send registry authentication details to swarm agents')
    .option('--no-resolve-image', "Don't ask the registry whether the image's tag has moved");
  return declareRefused(command, refused);
}

/** The service with the changes that the flags describe. Errors: CLI_USAGE. */
export function withFlags(
  service: Service,
  options: Options,
  {
    isUpdate,
    context,
  }: {
    readonly isUpdate: boolean;
    readonly context: Pick<CliContext, 'cwd' | 'env'>;
  },
): Service {
  let next = service;
  for (const { flags, change } of singleFlags) {
    const value = options[optionKey(nameIn(flags))];
    if (typeof value === 'string') next = { ...next, ...change(value, next) };
  }
  for (const { flags, change } of switchFlags) {
    const name = nameIn(flags);
    // NOTE: options that start with `--no-` are `true` by default, and `--init=false` leaves a key without a value.
    const isNegated = name.startsWith('no-');
    const key = optionKey(isNegated ? name.slice(3) : name);
    const isGiven = isNegated ? options[key] === false : key in options;
    if (isGiven) next = { ...next, ...change(isNegated || options[key] === true, next) };
  }
  for (const { name, add, remove } of listFlags) {
    const gone = isUpdate ? textList(options[optionKey(`${name}-rm`)]) : [];
    const added = textList(options[optionKey(isUpdate ? `${name}-add` : name)]);
    // An empty list in place of none would count as a change, and replace the containers.
    const left = gone.length === 0 ? [] : Object.entries(remove(gone, next, context));
    next = { ...next, ...Object.fromEntries(left.filter(([key]) => key in next)) };
    if (added.length > 0) next = { ...next, ...add(added, next, context) };
  }
  const [cap_add, cap_drop] = [textList(options['capAdd']), textList(options['capDrop'])];
  const logOptions = textList(options['logOpt']);
  return {
    ...next,
    ...listsToKeep(service, next),
    ...capabilitiesWith(next, { cap_add, cap_drop }),
    ...(logOptions.length === 0
      ? {}
      : {
          logging: {
            ...next.logging,
            options: { ...next.logging?.options, ...readPairs('option', logOptions) },
          },
        }),
  };
}

/** The lists that the flags have only put in another order, which would replace the containers for nothing. */
function listsToKeep(known: Service, next: Service): Partial<Service> {
  const keys = (['volumes', 'ports', 'secrets', 'configs'] as const).filter(
    (key) =>
      key in known && except(known[key], next[key]).length + except(next[key], known[key]).length === 0,
  );
  return Object.fromEntries(keys.map((key) => [key, known[key]]));
}

/** `-u, --user <string>` → `user`. */
function nameIn(flags: string): string {
  return /--([\w-]+)/.exec(flags)?.[1] ?? '';
}
