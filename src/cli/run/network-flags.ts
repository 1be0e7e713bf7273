import { csvFields } from '../../base/csv.ts';
import type { Service, ServiceNetwork } from '../../model/project.ts';
import { defaultNetwork } from '../../model/standalone.ts';
import { text, textList, usage } from '../compose/options.ts';

type Options = Readonly<Record<string, unknown>>;

/** `--network`, and the flags that apply to the first network. */
export function networksOf(options: Options): Pick<Service, 'networks' | 'network_mode'> {
  const given = [...textList(options['network']), ...textList(options['net'])];
  const mode = given.find((one) => one === 'host' || one === 'none' || one.startsWith('container:'));
  if (mode !== undefined) {
    if (given.length > 1) throw usage(`--network ${mode} can't be combined with other networks`);
    return { network_mode: mode };
  }
  const networks = (given.length === 0 ? [defaultNetwork] : given).map(networkOf);
  const first = networks[0];
  if (first !== undefined) networks[0] = [first[0], { ...first[1], ...ofFlags(options, first[1]) }];
  return {
    // The first one is eth0 and has the default route.
    networks: Object.fromEntries(
      networks.map(([name, use], index) => [name, { ...use, priority: networks.length - index }]),
    ),
  };
}

/** `proxy`, or `name=proxy,alias=web,ip=10.0.0.5`. */
export function networkOf(given: string): [string, ServiceNetwork] {
  if (!given.includes('=')) return [given === 'default' ? defaultNetwork : given, {}];
  const fields = csvFields(given);
  if (!fields.ok) throw usage(`--network ${given}: ${fields.message}`);
  const aliases: string[] = [];
  let name = '';
  let use: ServiceNetwork = {};
  for (const field of fields.value) {
    const [key = '', ...rest] = field.split('=');
    const value = rest.join('=');
    if (key === 'name') name = value;
    else if (key === 'alias') aliases.push(value);
    else if (key === 'ip') use = { ...use, ipv4_address: value };
    else if (key === 'ip6') use = { ...use, ipv6_address: value };
    else if (key === 'mac-address') use = { ...use, mac_address: value };
    else if (key === 'gw-priority') use = { ...use, gw_priority: Number(value) };
    else throw usage(`--network: "${key}" is not supported`);
  }
  if (name === '') throw usage(`--network ${given}: the name is missing`);
  return [name, aliases.length === 0 ? use : { ...use, aliases }];
}

function ofFlags(options: Options, { aliases = [] }: ServiceNetwork): ServiceNetwork {
  const more = [...aliases, ...textList(options['networkAlias']), ...textList(options['netAlias'])];
  const [ip, ip6, mac] = [text(options['ip']), text(options['ip6']), text(options['macAddress'])];
  return {
    ...(more.length === 0 ? {} : { aliases: more }),
    ...(ip === null ? {} : { ipv4_address: ip }),
    ...(ip6 === null ? {} : { ipv6_address: ip6 }),
    ...(mac === null ? {} : { mac_address: mac }),
  };
}
