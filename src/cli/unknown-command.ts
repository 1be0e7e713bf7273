import { AppError } from '../base/app-error.ts';
import { nearestWord } from '../base/nearest.ts';
import { notSupported } from './refuse-flags.ts';

/** Commands of Docker that are not supported yet, with alternatives. */
export const notYet: Readonly<Record<string, string>> = {
  bake: 'there are no bake files: flotilla compose build builds the images of a compose file',
  checkpoint: "the state of a process can't be saved: flotilla commit saves the files of a container",
  plugin: 'there are no plugins: the local driver mounts NFS and CIFS, and log drivers are built in',
  trust: 'Docker Content Trust is not supported: use flotilla image sign, verify and policy',
};

/** Commands of `compose` that people type without it. */
const ofCompose: readonly string[] = ['up', 'down', 'ls', 'watch'];
/** The same for those that need no files, if the application is named. */
const ofApplications: readonly string[] = ['restore', 'backups', 'scale'];

/**
 * Explains an unknown command: it is not supported yet, belongs to `compose`, or is misspelled.
 * `words`: those before it, such as `flotilla image`. `refused`: the commands that are not supported there.
 * `rest`: the words after it.
 */
export function unknownCommand(
  words: string,
  name: string,
  {
    known,
    refused = {},
    rest = [],
  }: {
    readonly known: readonly string[];
    readonly refused?: typeof notYet | undefined;
    readonly rest?: readonly string[];
  },
): AppError {
  if (Object.hasOwn(refused, name)) return notSupported(`${words} ${name}`, refused[name] ?? '');
  const application = rest.find((one) => /^[a-z][a-z0-9_-]*$/.test(one));
  const nearest =
    (words === 'flotilla' ? composeCommandOf(name, application) : null) ?? nearestWord(name, known);
  return new AppError({
    code: 'CLI_UNKNOWN_COMMAND',
    message: `${words} has no command \`${name}\``,
    fact: { kind: 'unknown-command', parent: words, name },
    hint:
      words === 'flotilla' && ['deploy', 'redeploy'].includes(name)
        ? `in the directory of its compose file: \`flotilla compose up -d\`; ` +
          `from its repository: \`flotilla git sync ${application ?? 'APP'}\``
        : nearest === undefined
          ? `run ${words} help to list the commands`
          : `did you mean \`${words} ${nearest}\`?`,
  });
}

function composeCommandOf(name: string, application: string | undefined): string | null {
  if (ofApplications.includes(name)) return `compose -p ${application ?? 'APP'} ${name}`;
  if (name === 'down' && application !== undefined) return `compose -p ${application} down`;
  return ofCompose.includes(name) ? `compose ${name}` : null;
}
