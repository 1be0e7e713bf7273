import type { Way } from './compare.ts';
import type { Observation } from './observer.ts';

/** What a step has printed, and the state after it. */
export type Outcome = Observation & {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
};

/** An outcome without what differs between any two daemons, such as `a.State.Status` → `running`. */
export type Facts = Readonly<Record<string, string>>;

/** Docker sends these in a fixed order. */
const ordered = ['create', 'start', 'die', 'destroy', 'pause', 'unpause', 'rename'];
/** These race with `die`, so only their presence counts. */
const unordered = ['kill', 'stop', 'restart', 'update'];

/** The keys of `inspect` that describe the daemon or its machine. */
const ofDaemon = new RegExp(
  [
    '^(?:Id|Created|Name|Image|Driver|GraphDriver|ImageManifestDescriptor|\\w+Path)$',
    '^State\\.(?:Health\\.Log|FinishedAt)$',
    '^HostConfig\\.(?:Runtime|CgroupnsMode)$',
    '^NetworkSettings\\.(?:Sandbox\\w+|Networks\\.[^.]+\\.NetworkID)$',
    // Docker only fills these in after a rename, and never uses them.
    '\\.(?:bridge|none)\\.DNSNames$',
    // A deprecated copy of the first network's address, which Docker keeps after a disconnect.
    '^Config\\.MacAddress$',
    // Compose's version, and its bookkeeping.
    '^Config\\.Labels\\.com\\.docker\\.compose\\.(?!project$|service$|oneoff$|container-number$)',
    '^Config\\.Labels\\.(?:io\\.flotilla|org\\.opencontainers)\\.',
  ].join('|'),
);
/** Only whether these have a value counts. */
const chosen = /\.(?:Pid|Error|Source|EndpointID|Gateway|IPAddress|IPPrefixLen|MacAddress)$/;

/** `before`: the state after the previous step. */
export function factsOf(now: Outcome, before: Observation | undefined, way: Way): Facts {
  const facts: Record<string, string> = { exit: String(now.code) };
  const plain = plainWith([...(before?.containers ?? []), ...now.containers]);
  const add = (key: string, value: string): void => {
    facts[key] = [...(facts[key]?.split(' + ') ?? []), plain(value)].sort().join(' + ');
  };
  for (const one of now.containers) {
    const former = before?.containers.find(({ Id }) => Id === one.Id)?.State.StartedAt;
    const identity =
      former === undefined ? 'new' : former === one.State.StartedAt ? 'kept' : 'started again';
    for (const [key, value] of leavesOf('', { ...sorted(one), identity }))
      if (one.State.Running || !isSetAtStart(one, key)) add(`${plainName(one.Name)}.${key}`, value);
  }
  for (const name of now.volumes) add('volumes', name);
  for (const name of now.networks) add('networks', name);
  for (const [name, events] of Map.groupBy(now.events, (one) => plainName(one.name))) {
    const actions = events.map((one) => one.action);
    const shown = [
      ...actions.filter((one) => ordered.includes(one)),
      ...unordered.filter((one) => actions.includes(one)),
    ];
    // Docker also reports the end of a container whose creation has failed.
    const wasThere = before?.containers.some((one) => plainName(one.Name) === name) === true;
    if (shown.length > 0 && (wasThere || shown.join() !== 'destroy'))
      add(`${name}.events`, shown.join(' '));
  }
  // Clients work on several containers at once, so the order of lines is left to chance.
  for (const line of linesOf(now.stdout)) add('stdout', line);
  // The command has its own form of errors and warnings, and fails before its first change if it can.
  const isProgress = (line: string): boolean =>
    now.code === 0 && /^ (?:Container|Network|Volume) /.test(line);
  for (const line of linesOf(now.stderr)) if (way === 'socket' || isProgress(line)) add('stderr', line);
  return facts;
}

/** Docker only updates these when a container starts. Until then, they have no effect. */
function isSetAtStart({ HostConfig }: any, key: string): boolean {
  return (
    key.endsWith('.DNSNames') ||
    (key === 'Config.Hostname' && HostConfig.NetworkMode.startsWith('container:'))
  );
}

/** What says nothing about the result: hints, sizes, times, and waits, which only a slow container causes. */
const chatter = / \(hint: .*\)|^Total reclaimed.*|^time="\S+" |.* (?:Waiting|Healthy)$/gm;
/** Which containers use an object: Docker lists IDs, and Flotilla names. */
const users = /(?<=is in use|has active endpoints)\W.*/g;

function linesOf(text: string): Set<string> {
  return new Set(
    text
      .replace(chatter, '')
      .replace(users, '')
      .replace(/(?<=^Going to remove ).*/m, (names) => names.split(', ').sort().join(', '))
      .replace(/(?<=orphan containers \(\[)[^\]]*/, (names) => names.split(' ').sort().join(' '))
      .replace(/to the network/, 'to network')
      .match(/.+/g),
  );
}

/** Lists whose order means nothing. The image has other variables on each side. */
function sorted({ ExecIDs, State, Config, HostConfig, Mounts, ...rest }: any): object {
  return {
    ...rest,
    ExecIDs: ExecIDs?.length,
    State: { ...State, StartedAt: !State.StartedAt.startsWith('0001') },
    Config: { ...Config, Env: Config.Env?.filter((one) => !one.startsWith('PATH=')).sort() },
    HostConfig: {
      ...HostConfig,
      Binds: HostConfig.Binds?.toSorted(),
      MaskedPaths: HostConfig.MaskedPaths?.filter((one) => !one.endsWith('/thermal_throttle')).sort(),
    },
    Mounts: Object.fromEntries(Mounts.map((one) => [one.Destination, one])),
  };
}

/** As for Go's clients, a missing key is the same as null, 0, false and an empty string. */
function leavesOf(key: string, value: unknown): [string, string][] {
  if (ofDaemon.test(key) || !value) return [];
  if (chosen.test(key)) return [[key, 'set']];
  if (typeof value !== 'object') return [[key, `${value as string}`]];
  if (Array.isArray(value) && value.every((one) => typeof one === 'string')) {
    const isSet = /\.(?:Aliases|DNSNames)$/.test(key);
    return value.length === 0
      ? []
      : [
          [
            key,
            (isSet
              ? [...new Set(value.map((one) => one.replace(/^[\da-f]{12}$/, 'ID')))].sort()
              : value
            ).join(),
          ],
        ];
  }
  return Object.entries(value).flatMap(([name, one]) => {
    // The keys of these are their content.
    const isMember = /\.(?:Volumes|ExposedPorts|Ports|Tmpfs|Networks)$/.test(key);
    const path = key === '' ? name : `${key}.${name}`;
    const member: [string, string][] = isMember ? [[path, 'present']] : [];
    return [...member, ...leavesOf(path, one)];
  });
}

/** Replaces the IDs of containers by their names, and removes other random parts. */
function plainWith(containers: readonly any[]): (text: string) => string {
  const names = new Map(containers.map((one) => [one.Id.slice(0, 12), plainName(one.Name)]));
  return (text) =>
    plainName(text)
      .replace(/\b[\da-f]{12}(?:[\da-f]{52})?\b/g, (id) => names.get(id.slice(0, 12)) ?? 'ID')
      .replace(/\b[\da-z]{25}\b/g, 'ID');
}

/** Without the random parts of `compose run`, and of Compose's names during a replacement. */
function plainName(name: string): string {
  return name.replace(/^\/(?=[^/]+$)|\b[\da-f]{12}_|(?<=-run)-[\da-f]{12}\b/g, '');
}
