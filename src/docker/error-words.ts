const nameRule = '[a-zA-Z0-9][a-zA-Z0-9_.-]';

export type Words = readonly (readonly [ours: RegExp, theirs: string])[];

/**
 * Our messages, and the words that Docker has for the same error. Clients and scripts look for those words. The first
 * pattern that matches is replaced.
 */
const engineWords: Words = [
  [/^no such volume: (.*)/, 'get $1: no such volume'],
  [/^no such network: (.*)/, 'network $1 not found'],
  [/^no such image: (?![\da-f]{12,}$)((?:\S*\/)?[^\s/:@]+)$/, 'No such image: $1:latest'],
  [/^no such (?!service)/, 'No such '],
  [/^the image (\S+) is not on this node/, 'No such image: $1'],
  [/^invalid image name /, 'invalid reference format: '],
  [
    /^the image (\S+) is used by (.*)/,
    'conflict: unable to remove repository reference "$1" (must force) - container $2 is using its referenced image',
  ],
  [/^(\S+) can't be pulled: (?=\S+ has no image )/, 'manifest for $1 not found: manifest unknown: '],
  [/^(?:\S+: )?port \S+ is published by /, 'port is already allocated: $&'],
  [/port (\d+)\/(\w+) on (\S+) is in use/, 'failed to bind host port $3:$1/$2: address already in use'],
  [/^network (\S+) already exists/, 'network with name $1 already exists'],
  [
    /^(?:network \S+: )?the subnet \S+ overlaps /,
    'invalid pool request: Pool overlaps with other one on this address space: $&',
  ],
  [/^the request is not JSON/, 'invalid JSON: $&'],
  [/^ipc is not supported: (\S+): this IPC mode is unknown/, 'invalid IPC mode: $1'],
  [
    /^logging.driver is not supported: (\S+): there is no such .*/,
    'error looking up logging plugin $1: plugin "$1" not found',
  ],
  [/^the network name (\S+) is reserved/, 'operation is not permitted on predefined $1 network'],
  [/^Invalid container name .*/, `$&, only ${nameRule} are allowed`],
  [
    /^(".*") is not a valid volume name/,
    `$1 includes invalid characters for a local volume name, only "${nameRule}" are allowed`,
  ],
  [/^container (\S+) is paused$/, 'Container $1 is paused, unpause the container before exec'],
  [/^no command to execute was specified/, 'No exec command specified'],
  [/there is no program (".*") in the image/, 'exec: $1: executable file not found in $$PATH'],
  [/(".*") is not in (the image \S+)/, 'exec: $1: executable file not found in $$PATH of $2'],
  [/^container \S+ ".*" can't be executed: .*/, '$&: permission denied'],
  [/^stop_signal is not supported: (\S+): .*/, 'invalid signal: $1'],
  [
    /^restart: (\S+) is not a restart policy/,
    "invalid restart policy: unknown policy '$1'; use one of 'no', 'always', 'on-failure', or 'unless-stopped'",
  ],
  [/^container \S+: \w+ refused: .*cpuset\.cpus.*/, 'Requested CPUs are not available: $&'],
  [/^runtime is not supported: /, 'unknown or invalid runtime name: '],
  [/^\S*mac_address is not supported: /, 'invalid MAC address '],
  [/^(\S+) is not an address$/, 'invalid IPv4 address: $1'],
  [/^extra_hosts\S* is not supported: /, 'invalid IP address in add-host: '],
  [/^"(?:CAP_)?(\w+)" is not a capability of this kernel/, 'unknown capability: "CAP_$1"'],
  [/^logging.options is not supported: the option (\S+) is unknown/, "unknown log opt '$1'"],
  [/^container.service.ports\S* /, 'invalid port specification: it '],
  [/^(\S+) does not exist, so it can't be mounted .*/, 'bind source path does not exist: $1'],
];

/** The message in Docker's words, if Docker has the same error. */
export function dockerWordsOf(message: string, words: Words = engineWords): string {
  const [pattern, replacement] = words.find(([one]) => one.test(message)) ?? [];
  if (pattern !== undefined && replacement !== undefined) return message.replace(pattern, replacement);
  return message;
}

/** A standalone container has a service of its own, which its user does not know. */
export function withoutServiceName(message: string): string {
  return message.replace(/^service \S+: /gm, '');
}
