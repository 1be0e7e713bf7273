import { isEqual } from '../../base/record.ts';
import type { Port, Service, ServiceNetwork } from '../../model/project.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { filePathOf } from '../../model/services/references.ts';
import { withLastTargets } from '../../model/services/port-targets.ts';
import { variablesOf } from '../env-file.ts';
import { readPairs } from '../read-pairs.ts';
import { longMount, wantedVolume } from '../run/mount-flag.ts';
import { networkOf } from '../run/network-flags.ts';
import { fileOf, hostsOf, portsNamedBy, portsOf, withUlimits } from './read-flag.ts';
import { deployOf } from './single-flags.ts';

export type ListChange = (
  values: readonly string[],
  service: Service,
  context: Pick<CliContext, 'cwd' | 'env'>,
) => Partial<Service>;

/** `create` has the flag itself; `update` has `--NAME-add` and `--NAME-rm`. */
export type ListFlag = {
  readonly name: string;
  readonly letter?: string;
  readonly value: string;
  readonly about: string;
  readonly add: ListChange;
  readonly remove: ListChange;
};

/** The flags of `docker service create` and `update` that can be repeated. */
export const listFlags: readonly ListFlag[] = [
  {
    name: 'env',
    letter: 'e',
    value: 'list',
    about: 'environment variable',
    add: (values, { environment }, { env }) => ({
      environment: { ...environment, ...variablesOf(values, env) },
    }),
    remove: (names, { environment }) => ({ environment: without(environment, names) }),
  },
  {
    name: 'label',
    letter: 'l',
    value: 'list',
    about: 'service label',
    add: (values, service) => {
      const deploy = deployOf(service);
      return { deploy: { ...deploy, labels: { ...deploy.labels, ...readPairs('label', values) } } };
    },
    remove: (names, service) => {
      const deploy = deployOf(service);
      return { deploy: { ...deploy, labels: without(deploy.labels, names) } };
    },
  },
  {
    name: 'container-label',
    value: 'list',
    about: 'container label',
    add: (values, { labels }) => ({ labels: { ...labels, ...readPairs('label', values) } }),
    remove: (names, { labels }) => ({ labels: without(labels, names) }),
  },
  placement('constraint', 'placement constraint', 'constraints', (value) => value),
  placement('placement-pref', 'placement preference', 'preferences', (value) => {
    const spread = /^spread=(.+)$/.exec(value)?.[1];
    if (spread === undefined) throw usage(`--placement-pref takes spread=LABEL, not "${value}"`);
    return { spread };
  }),
  {
    name: 'mount',
    value: 'mount',
    about: 'filesystem mount',
    add: (values, { volumes = [] }, { cwd }) => {
      const added = values.map((one) => longMount(one, cwd));
      const [wanted] = values.flatMap(wantedVolume);
      if (wanted !== undefined)
        throw usage(
          "--mount: a service can't set the driver, options or labels of a volume",
          `give them to \`flotilla volume create ${wanted.name}\` first, with --driver, --opt or --label`,
        );
      const targets = added.map((one) => one.target);
      const kept = volumes.filter((one) => !targets.includes(one.target));
      return { volumes: [...kept, ...added] };
    },
    remove: (targets, { volumes = [] }) => ({
      volumes: volumes.filter((one) => !targets.includes(one.target ?? '')),
    }),
  },
  {
    name: 'network',
    value: 'network',
    about: 'network',
    add: (values, { networks }) => ({
      networks: { ...networks, ...Object.fromEntries(values.map(attachmentOf)) },
    }),
    remove: (names, { networks }) => ({ networks: without(networks, names) }),
  },
  {
    name: 'publish',
    letter: 'p',
    value: 'port',
    about: 'published port',
    add: (values, { ports = [] }) => {
      const added = values.flatMap(portsOf);
      const textOf = ({ published = '', target, protocol = 'tcp', mode = 'ingress' }: Port): string =>
        `${published}:${target}/${protocol}/${mode}`;
      const texts = new Set(added.map(textOf));
      const kept = ports.filter((one) => !texts.has(textOf(one)));
      return { ports: withLastTargets([...kept, ...added]) };
    },
    remove: (values, { ports = [] }) => {
      const gone = values.flatMap((one) => portsNamedBy(one, ports));
      return { ports: ports.filter((one) => !gone.includes(one)) };
    },
  },
  files('secret', 'secrets'),
  files('config', 'configs'),
  texts('dns', 'custom DNS server', 'dns'),
  texts('dns-option', 'DNS option', 'dns_opt'),
  texts('dns-search', 'custom DNS search domain', 'dns_search'),
  texts('group', 'supplementary user group', 'group_add'),
  {
    name: 'host',
    value: 'list',
    about: 'custom host-to-IP mapping (host:ip)',
    add: (values, { extra_hosts: hosts = [] }) => ({
      extra_hosts: [...new Set([...hosts, ...hostsOf('host', values)])],
    }),
    remove: (values, { extra_hosts: hosts = [] }) => {
      // A name alone removes all its addresses.
      const gone = hostsOf(
        'host',
        values.filter((one) => /[:=]/.test(one)),
      );
      const isGone = (one: string): boolean =>
        gone.includes(one) || values.includes(one.replace(/[:=].*/, ''));
      return { extra_hosts: hosts.filter((one) => !isGone(one)) };
    },
  },
  {
    name: 'sysctl',
    value: 'list',
    about: 'Sysctl option',
    add: (values, { sysctls }) => ({ sysctls: { ...sysctls, ...readPairs('sysctl', values) } }),
    remove: (names, { sysctls }) => ({ sysctls: without(sysctls, names) }),
  },
  {
    name: 'ulimit',
    value: 'ulimit',
    about: 'ulimit option',
    add: (values, { ulimits }) => ({ ulimits: withUlimits(ulimits, values) }),
    remove: (names, { ulimits }) => ({ ulimits: without(ulimits, names) }),
  },
];

function texts(
  name: string,
  about: string,
  key: 'dns' | 'dns_opt' | 'dns_search' | 'group_add',
): ListFlag {
  return {
    name,
    value: 'list',
    about,
    add: (values, service) => ({ [key]: [...new Set([...(service[key] ?? []), ...values])] }),
    remove: (values, service) => ({
      [key]: (service[key] ?? []).filter((one) => !values.includes(one)),
    }),
  };
}

function files(name: 'secret' | 'config', key: 'secrets' | 'configs'): ListFlag {
  return {
    name,
    value: name,
    about: name,
    add: (values, service) => {
      const added = values.map((one) => fileOf(name, one));
      const paths = added.map((one) => filePathOf(name, one));
      const kept = (service[key] ?? []).filter((one) => !paths.includes(filePathOf(name, one)));
      return { [key]: [...kept, ...added] };
    },
    remove: (names, service) => ({
      [key]: (service[key] ?? []).filter((one) => !names.includes(one.source ?? '')),
    }),
  };
}

function placement<Value>(
  name: string,
  about: string,
  key: 'constraints' | 'preferences',
  parse: (text: string) => Value,
): ListFlag {
  const change =
    (next: (known: readonly unknown[], given: readonly Value[]) => readonly unknown[]): ListChange =>
    (values, service) => {
      const deploy = deployOf(service);
      const list = next(deploy.placement[key] ?? [], values.map(parse));
      // An empty list would count as another placement, and replace the containers.
      const { [key]: _, ...others } = deploy.placement;
      return {
        deploy: { ...deploy, placement: list.length === 0 ? others : { ...others, [key]: list } },
      };
    };
  return {
    name,
    value: 'list',
    about,
    add: change((known, given) => [...known, ...except(given, known)]),
    remove: change(except),
  };
}

export function except(list: readonly unknown[] = [], others: readonly unknown[] = []): unknown[] {
  return list.filter((one) => !others.some((other) => isEqual(one, other)));
}

function without<Value>(
  known: Readonly<Record<string, Value>> | undefined,
  names: readonly string[],
): Readonly<Record<string, Value>> {
  return Object.fromEntries(Object.entries(known ?? {}).filter(([name]) => !names.includes(name)));
}

/** A name by itself may be a key of the compose file, such as `default`. */
function attachmentOf(given: string): readonly [string, ServiceNetwork | null] {
  return given.includes('=') ? networkOf(given) : [given, null];
}
