import { parseCidr, parseIp } from '../../base/cidr.ts';
import { isRecord, type JsonRecord } from '../../base/record.ts';
import { isInterfaceName, isUnicastMac } from '../node-network.ts';
import {
  bound,
  honoured,
  ignored,
  invalid,
  matching,
  oneOf,
  refused,
  type Verdict,
  type ValueRule,
} from './table.ts';

export const networkModeRule: ValueRule = {
  words:
    '`none` `host` `bridge` (the network of `run`; in a stack, its ' +
    'default network) `service:…`; on a laptop also `container:…`',
  check: (value, { target }) => {
    const mode = String(value);
    const hint = 'use none, host, service:NAME, container:NAME or `networks`';
    if (mode === 'none' || mode === 'bridge' || mode === 'default') return honoured;
    if (mode === 'host')
      return target === 'laptop'
        ? honoured
        : bound("the service uses its node's network: two replicas can't share a port");
    if (mode.startsWith('service:'))
      return target === 'laptop' ? honoured : bound('both services must run on the same node');
    if (mode.startsWith('container:') && target === 'laptop') return honoured;
    return refused(
      `${mode}: the network can be none, host, service:NAME or container:NAME on the same node, or the ` +
        'networks of the project',
      hint,
    );
  },
};

/** Published ports require the container to have its own network interfaces. */
export const portsRule: ValueRule = {
  words: 'not together with `network_mode` none, host, service or container',
  check: (_value, { service, project }) => {
    const mode = service?.network_mode ?? '';
    const drivers = Object.keys(service?.networks ?? {}).map((key) => project.networks?.[key]?.driver);
    if (drivers.length > 0 && drivers.every((one) => one === 'macvlan'))
      return ignored('on a macvlan network, all ports are reached at the address of the container');
    if (mode === 'host')
      return ignored("with the host's network, all ports of the service are already ports of the host");
    if (mode !== 'none' && !mode.startsWith('service:') && !mode.startsWith('container:'))
      return honoured;
    return refused(
      `with network_mode ${mode}, the service has no network interfaces of its own`,
      mode === 'none'
        ? 'remove the ports, or network_mode'
        : 'publish the ports on the service whose network is shared',
    );
  },
};

export const reservedNetworkRule: ValueRule = matching(
  'all but host and none',
  (value) => value !== 'host' && value !== 'none',
  [
    'this name is reserved',
    'choose another name; for a network mode, use `network_mode` of the service',
  ],
);

export const addressRule: ValueRule = matching('addresses', (value) => parseIp(String(value)) !== null, [
  'this is not a valid IP address',
  'use an address such as 10.0.0.53',
]);

export const publishedRule: ValueRule = matching(
  'a port or a range, 1 to 65535; none or 0: any free one',
  (value) => {
    const [first = '', last = first] = String(value).split('-');
    return (
      String(value) === '0' ||
      (Number(first) >= 1 && Number(first) <= Number(last) && Number(last) <= 65_535)
    );
  },
  [
    'a published port is from 1 to 65535, and a range starts with the lower port',
    'write it as 8080 or 8000-8010',
  ],
);

export const macRule: ValueRule = matching('a unicast address', (value) => isUnicastMac(String(value)), [
  'this is not a valid unicast MAC address',
  'write it as 02:42:ac:11:00:02; the first byte is even',
]);

export const interfaceNameRule: ValueRule = {
  words: 'up to 15 letters, digits, `_` `.` `-`; unique in the service',
  check: (value, { service }) => {
    const name = String(value);
    if (!isInterfaceName(name))
      return refused(
        `${name}: this is not a valid interface name`,
        'use up to 15 letters and digits, such as eth0',
      );
    const uses = Object.values(service?.networks ?? {}).filter(
      (one) => one?.interface_name === name,
    ).length;
    return uses < 2
      ? honoured
      : refused(
          `${name}: two networks of the service use this interface name`,
          'give each network its own interface name',
        );
  },
};

export const endpointModeRule: ValueRule = {
  words: '`vip` `dnsrr`',
  check: (value) =>
    value === 'dnsrr' || value === 'vip'
      ? honoured
      : refused(
          `${String(value)}: this mode is unknown`,
          'use endpoint_mode: vip or dnsrr, or remove the key',
        ),
};

export const networkDriverRule: ValueRule = {
  words: '`bridge` `overlay` `default`, which are the same; `macvlan` with the option `parent`',
  check: (value, { parent, target }) => {
    if (/^(?:bridge|overlay|default)$/.test(String(value))) return honoured;
    if (value !== 'macvlan')
      return refused(
        `${String(value)}: the drivers are bridge, overlay and macvlan`,
        "use one of them, or remove the key; for the host's network use `network_mode: host`",
      );
    const options = isRecord(parent) ? parent['driver_opts'] : null;
    if (!isRecord(options) || !options['parent'])
      return invalid(
        'a macvlan network needs an interface of the host',
        'add `driver_opts: {parent: eth0}` (-o parent=eth0)',
      );
    return target === 'laptop' ? honoured : bound('the services on a macvlan network run on one node');
  },
};

function macvlanOption(name: string, text: string): Verdict {
  if (name === 'parent')
    return isInterfaceName(text)
      ? honoured
      : invalid(`${text} is not a valid interface name`, 'write it as eth0');
  return name === 'macvlan_mode' && /^(?:bridge|private|vepa|passthru)$/.test(text)
    ? honoured
    : refused(
        `${name} ${text}: this is no option of macvlan`,
        'use parent, and macvlan_mode: bridge, private, vepa or passthru',
      );
}

/** Network options that are supported, or that describe the default behaviour. */
export const networkOptionsRule: ValueRule = {
  words:
    '`com.docker.network.driver.mtu`, `encrypted`, and the fixed properties of all networks ' +
    '(`enable_icc: true`, `enable_ip_masquerade: true`); for macvlan, `parent` and `macvlan_mode`',
  check: (value, { parent }) => {
    const option = isRecord(parent) && parent['driver'] === 'macvlan' ? macvlanOption : networkOption;
    let idle: Verdict = honoured;
    for (const [name, text] of isRecord(value) ? Object.entries(value) : []) {
      const verdict = option(name, String(text));
      if (verdict.kind === 'refused') return verdict;
      if (verdict.kind === 'ignored') idle = { ...verdict, option: name };
    }
    return idle;
  },
};

function networkOption(name: string, text: string): Verdict {
  switch (name) {
    case 'com.docker.network.driver.mtu':
      return /^\d{2,5}$/.test(text) && Number(text) >= 68 && Number(text) <= 65_535
        ? honoured
        : refused(`${name} ${text}: this is not a valid MTU`, 'use 68 to 65535 bytes, such as 1450');
    case 'com.docker.network.bridge.enable_icc':
      return text === 'true'
        ? honoured
        : refused(
            'containers on the same network can always reach each other',
            'put services that should be isolated on separate networks',
          );
    case 'com.docker.network.bridge.enable_ip_masquerade':
      return text === 'true'
        ? honoured
        : refused(
            'packets that leave a network always have the address of the host',
            'remove the option; internal: true isolates the network',
          );
    // minikube passes these flags of dockerd as options. Docker stores them, and they ask for what is the case anyway.
    case '--icc':
    case '--ip-masq':
      return honoured;
    case 'com.docker.network.bridge.name':
      return ignored('networks are routed and have no bridge');
    case 'encrypted':
      return ['', 'true', 'false'].includes(text)
        ? honoured
        : refused(
            `${name} ${text}: this is neither true nor false`,
            'remove the option: traffic between nodes is encrypted',
          );
    default:
      return refused(
        `the option ${name} is unknown: networks are routed and have no bridge`,
        'use com.docker.network.driver.mtu, or remove the option',
      );
  }
}

/** One pool per address family, with a range inside its subnet. */
export const poolsRule: ValueRule = {
  words: 'one pool for each address family',
  check: (value) => {
    const pools = (Array.isArray(value) ? value : []).filter(isRecord);
    const families = pools.map((pool) =>
      pool['subnet'] === undefined ? null : (parseCidr(String(pool['subnet']))?.family ?? 4),
    );
    for (const family of [4, 6]) {
      if (families.filter((one) => one === family).length > 1)
        return refused(
          `a network can only have one IPv${family} subnet`,
          'keep one of them, or create two networks',
        );
    }
    const withoutSubnet = pools.find(
      (pool, index) =>
        families[index] === null &&
        ['gateway', 'ip_range', 'aux_addresses'].some((key) => pool[key] !== undefined),
    );
    if (withoutSubnet !== undefined)
      return refused('a gateway, range or address requires a subnet', 'add the subnet');
    const ranged = pools.find((pool, index) => families[index] === 6 && !hasRoomForIpv4(pool));
    return ranged === undefined
      ? honoured
      : refused(
          'an IPv6 range must start with its subnet and be /96 or larger: IPv6 addresses are derived from the IPv4 addresses',
          'remove ip_range from the IPv6 pool',
        );
  },
};

/** Whether all addresses that an IPv6 pool hands out are in its range, if it has one. */
function hasRoomForIpv4(pool: JsonRecord): boolean {
  if (pool['ip_range'] === undefined) return true;
  const [subnet, range] = [pool['subnet'], pool['ip_range']].map((one) => parseCidr(String(one)));
  return range != null && range.value === subnet?.value && range.prefix <= 96;
}

export const enabledRule: ValueRule = oneOf(
  ['true'],
  'networks always have IPv4 addresses',
  'remove the key',
);
