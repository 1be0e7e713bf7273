import { type Worded, wordingOf, type Wordings } from '../../base/error-fact.ts';
import { dockerWordsOf } from '../../docker/error-words.ts';

/** The words of Docker's clients, for errors in compose files and commands. */
const clientWords: Wordings = {
  'no-compose-file': ({ directory }) =>
    `no configuration file provided: not found in ${directory} or its parent directories`,
  'variable-unset': ({ name }) => `The "${name}" variable is not set. Defaulting to a blank string.`,
  'content-unset': ({ type, name, variable }) =>
    `environment variable "${variable}" required by ${type} "${name}" is not set`,
  'env-file-missing': ({ path }) => `env file ${path} not found`,
  'dotenv-missing': ({ path }) => `env file ${path} not found`,
  'unknown-key': ({ key, path }) => `${path} additional properties '${key}' not allowed`,
  'undefined-name': ({ service, type, name }) =>
    `service "${service}" refers to undefined ${type} ${name}`,
  'undefined-dependency': ({ service, name, reason }) =>
    `service "${service}" depends on undefined service "${name}"${reason}`,
  'no-image': ({ service }) => `service "${service}" has neither an image nor a build context specified`,
  'dependency-cycle': ({ cycle }) => `dependency cycle detected: ${cycle}`,
  'no-container': ({ service }) => `no container found for service "${service}"`,
  'name-shared': ({ service, name }) =>
    `The "${service}" service is using the custom container name "${name}". ` +
    'Docker requires each container to have a unique name',
  'name-taken': ({ name, taker }) =>
    `Conflict. The container name "/${name}" is already in use by ${taker}`,
  'bad-project-name': ({ name, rule }) => `invalid project name "${name}": ${rule}`,
  'unknown-flag': ({ flag }) => (flag.startsWith('--') ? `unknown flag: ${flag}` : undefined),
  'unknown-command': ({ parent, name }) =>
    ({
      flotilla: `unknown command: docker ${name}`,
      'flotilla compose': `unknown docker command: "compose ${name}"`,
    })[parent],
  'container-running': ({ name }) =>
    `cannot remove container "${name}": container is running: stop the container before removing or force remove`,
  'port-unpublished': ({ container, port }) => `no public port '${port}' published for ${container}`,
  'path-missing': ({ container, path }) => `Could not find the file ${path} in container ${container}`,
};

/** A message of the command, when that is called `docker`. */
export function asDockerSays(error: Worded): string {
  return wordingOf(error, clientWords) ?? dockerWordsOf(error);
}
