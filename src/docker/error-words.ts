import { type Worded, wordingOf, type Wordings } from '../base/error-fact.ts';

const nameRule = '[a-zA-Z0-9][a-zA-Z0-9_.-]';

/** The words that Docker has for the same errors. Clients and scripts look for those words. */
const engineWords: Wordings = {
  'no-such': ({ type, name }) => noSuchWords(type, name),
  'not-pulled': (_, message) => message.charAt(0).toUpperCase() + message.slice(1),
  'not-in-registry': ({ name, reason }) => `manifest for ${name} not found: manifest unknown: ${reason}`,
  'image-missing': ({ name }) => `No such image: ${name}`,
  'image-in-use': ({ name, users }) =>
    `conflict: unable to remove repository reference "${name}" (must force) - ` +
    `container ${users} is using its referenced image`,
  'bad-image-name': ({ reason }) => `invalid reference format: ${reason}`,
  'bad-container-name': (_, message) => `${message}, only ${nameRule} are allowed`,
  'bad-volume-name': ({ name }) =>
    `${JSON.stringify(name)} includes invalid characters for a local volume name, only "${nameRule}" are allowed`,
  'bad-json': (_, message) => `invalid JSON: ${message}`,
  'bad-field': ({ path, reason }) =>
    path.startsWith('container.service.ports') ? `invalid port specification: it ${reason}` : undefined,
  'bad-value': ({ key, value, reason }) => badValueWords(value, reason)[key],
  'port-published': (_, message) => `port is already allocated: ${message}`,
  'port-in-use': ({ address, port, user }) =>
    `failed to bind host port ${address}:${port}: address already in use${user}`,
  'network-exists': ({ name, owner }) => `network with name ${name} already exists${owner}`,
  'network-reserved': ({ name }) => `operation is not permitted on predefined ${name} network`,
  'subnet-overlaps': (_, message) =>
    `invalid pool request: Pool overlaps with other one on this address space: ${message}`,
  'container-paused': ({ name }) => `Container ${name} is paused, unpause the container before exec`,
  'no-exec-command': () => 'No exec command specified',
  // NOTE: the command `docker` chooses its exit code by the words of these two.
  'program-missing': ({ container, program, image }) =>
    `container ${container}: exec: ${JSON.stringify(program)}: executable file not found in $PATH` +
    (image === '' ? '' : ` of the image ${image}`),
  'not-executable': (_, message) => `${message}: permission denied`,
  'cpus-missing': (_, message) => `Requested CPUs are not available: ${message}`,
  'mount-source-missing': ({ path }) => `bind source path does not exist: ${path}`,
};

function noSuchWords(type: string, name: string): string {
  if (type === 'volume') return `get ${name}: no such volume`;
  if (type === 'network') return `network ${name} not found`;
  const lacksTag = type === 'image' && /^(?![\da-f]{12,}$)(?:\S*\/)?[^\s/:@]+$/.test(name);
  return `No such ${type}: ${name}${lacksTag ? ':latest' : ''}`;
}

/** By the key of a compose file. */
function badValueWords(value: string, reason: string): Readonly<Record<string, string>> {
  return {
    cap_add: `unknown capability: "CAP_${value.replace(/^CAP_/, '')}"`,
    extra_hosts: `invalid IP address in add-host: ${reason}`,
    ipc: `invalid IPC mode: ${value}`,
    ipv4_address: `invalid IPv4 address: ${value}`,
    'logging.driver': `error looking up logging plugin ${value}: plugin "${value}" not found`,
    'logging.options': `unknown log opt '${value}'`,
    mac_address: `invalid MAC address ${reason}`,
    restart:
      `invalid restart policy: unknown policy '${value}'; ` +
      "use one of 'no', 'always', 'on-failure', or 'unless-stopped'",
    runtime: `unknown or invalid runtime name: ${reason}`,
    stop_signal: `invalid signal: ${value}`,
  };
}

/** The message in Docker's words, if Docker has the same error. */
export function dockerWordsOf(error: Worded): string {
  return wordingOf(error, engineWords) ?? error.message;
}
