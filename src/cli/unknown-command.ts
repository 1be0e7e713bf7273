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

/** Commands, with the words that other tools have for them. */
const guesses: Readonly<Record<string, readonly string[]>> = {
  'app history': ['releases', 'revisions', 'deployments'],
  'app rm': ['destroy', 'remove', 'delete', 'app destroy'],
  'backup create': ['backup now'],
  'backup restore': ['restore'],
  'backup snapshots': ['backups'],
  'compose ps': ['compose status'],
  database: ['db', 'postgres', 'addons'],
  deploy: ['redeploy', 'launch', 'release', 'app create', 'app deploy'],
  domain: ['certs', 'routes'],
  env: ['vars', 'variables'],
  'env set': ['config set', 'secret set'],
  'exec SERVICE sh': ['ssh', 'shell', 'console'],
  logs: ['app logs'],
  node: ['server', 'servers'],
  restart: ['app restart'],
  setup: ['install'],
  status: ['apps', 'list', 'app ls', 'app list', 'app status', 'database ls'],
  'system prune': ['prune'],
};

/** Verbs that mean the same, of which each group of commands has one. */
const synonyms: readonly (readonly string[])[] = [
  ['add', 'create', 'set', 'new'],
  ['rm', 'delete', 'unset'],
  ['ls', 'show', 'get'],
];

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
  const [program, ...group] = words.split(' ');
  const typed = [...group, name].join(' ');
  const guessed = Object.keys(guesses).find((command) => guesses[command]?.some((one) => one === typed));
  const nearest =
    (words === 'flotilla'
      ? composeCommandOf(name, application)
      : synonyms.find((some) => some.includes(name))?.find((one) => known.includes(one))) ??
    nearestWord(name, known);
  // Without -p, the suggestion would work on the application of the directory.
  const named =
    application !== undefined && /^(app|backup) /.test(guessed ?? '') ? ` -p ${application}` : '';
  const meant =
    guessed === undefined ? nearest && `${words} ${nearest}` : `${program} ${guessed}${named}`;
  return new AppError({
    code: 'CLI_UNKNOWN_COMMAND',
    message: `${words} has no command \`${name}\``,
    fact: { kind: 'unknown-command', parent: words, name },
    hint: meant === undefined ? `run ${words} help to list the commands` : `did you mean \`${meant}\`?`,
  });
}

function composeCommandOf(name: string, application: string | undefined): string | null {
  if (name === 'scale') return application === undefined ? 'app scale' : `app scale -p ${application}`;
  if (name === 'down' && application !== undefined) return `compose -p ${application} down`;
  return ofCompose.includes(name) ? `compose ${name}` : null;
}
