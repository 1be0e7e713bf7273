import { dockerWordsOf, type Words } from '../../docker/error-words.ts';

/** Our messages about compose files and commands, and the words of Docker's clients. */
const words: Words = [
  [/^no compose file found/, 'no configuration file provided: not found'],
  [
    /^variable (\w+) is not set; using an empty string/,
    'The "$1" variable is not set. Defaulting to a blank string.',
  ],
  [/^the env file (.*) does not exist/, 'env file $1 not found'],
  [/^`(.*)` is not a known key in (\S+)/, "$2 additional properties '$1' not allowed"],
  [
    /^service `(.*)`: it depends on an undefined service `(.*)`/,
    'service "$1" depends on undefined service "$2"',
  ],
  [/^service `(.*)`: the ([a-z ]+) `(.*)` is not defined/, 'service "$1" refers to undefined $2 $3'],
  [
    /^service `(.*)`: it has neither `image` nor `build`/,
    'service "$1" has neither an image nor a build context specified',
  ],
  [/^service `(.*)` depends on itself/, 'dependency cycle detected: $1 -> $1'],
  [/^circular dependency between services/, 'dependency cycle detected'],
  [
    /^(secret|config) (\S+): variable (\w+) is not set/,
    'environment variable "$3" required by $1 "$2" is not set',
  ],
  [/^service "(\S+)" has no container$/, 'no container found for service "$1"'],
  [
    /^service `(.*)`: it depends on `(.*)`, which is disabled/,
    'service "$1" depends on undefined service "$2", which is disabled',
  ],
  [
    /^service (\S+): \d+ containers can't all have the name (\S+)/,
    'The "$1" service is using the custom container name "$2". Docker requires each container to have a unique name',
  ],
  [
    /^service \S+: the container name (\S+) is taken/,
    'Conflict. The container name "/$1" is already in use',
  ],
  [/^the project name `(.*)` must/, 'invalid project name "$1": must'],
  [/^unknown option '(--[^=']*).*/, 'unknown flag: $1'],
  [/^flotilla has no command `(.*)`/, 'unknown command: docker $1'],
  [/^flotilla (compose) has no command `(.*)`/, 'unknown docker command: "$1 $2"'],
  [
    /^container (\S+) is running$/,
    'cannot remove container "$1": container is running: stop the container before removing or force remove',
  ],
  [/^port (\S+) of container (\S+) is not published/, "no public port '$1' published for $2"],
  [/^container (\S+) has no (\/.*)/, 'Could not find the file $2 in container $1'],
];

/** A message of the command, when that is called `docker`. */
export function asDockerSays(message: string): string {
  return dockerWordsOf(dockerWordsOf(message, words));
}
