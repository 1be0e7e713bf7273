import { unsupported, oneOf, handledBy, restricted, pinned, supported, type KeyRow } from './table.ts';
import {
  enabledRule,
  networkDriverRule,
  networkOptionsRule,
  poolsRule,
  reservedNetworkRule,
} from './network-values.ts';
import { volumeOptionsRule } from './values.ts';

/** All keys outside of services. */
export const topKeys: readonly KeyRow[] = [
  ...handledBy('the loader ignores it: it is obsolete', 'version'),
  ...handledBy('the loader applies it', 'include'),
  ...handledBy('each [job](jobs.md) is deployed like a service, and runs on its triggers', 'jobs'),
  ...supported('name', 'services', 'networks', 'volumes', 'secrets', 'configs'),
  ...unsupported(
    'models are not supported yet',
    'remove the key and pass the endpoint with `environment`',
    'models',
  ),
  ...restricted(reservedNetworkRule, 'networks.*.name'),
  ...supported(
    'networks.*.external',
    'networks.*.internal',
    'networks.*.enable_ipv6',
    'networks.*.labels',
  ),
  ...handledBy(
    'the loader moves it to `name`',
    ...['networks', 'volumes', 'secrets', 'configs'].map((section) => `${section}.*.external.name`),
  ),
  ...handledBy('containers of other projects can join every network', 'networks.*.attachable'),
  ...restricted(networkDriverRule, 'networks.*.driver'),
  ...restricted(networkOptionsRule, 'networks.*.driver_opts'),
  ...restricted(enabledRule, 'networks.*.enable_ipv4'),
  ...supported('networks.*.ipam'),
  ...restricted(
    oneOf(
      ['default'],
      'addresses are allocated by the built-in driver',
      'use driver default, or remove the key',
    ),
    'networks.*.ipam.driver',
  ),
  ...unsupported('IPAM driver options are not supported', 'remove the key', 'networks.*.ipam.options'),
  ...restricted(poolsRule, 'networks.*.ipam.config'),
  ...supported(
    ...['subnet', 'gateway', 'ip_range', 'aux_addresses'].map(
      (key) => `networks.*.ipam.config.[].${key}`,
    ),
  ),
  ...pinned('a volume is on one node, and the services that use it run there', 'volumes.*'),
  ...supported('volumes.*.name', 'volumes.*.external', 'volumes.*.labels'),
  ...restricted(
    oneOf(['local', 'default'], 'volumes are local', 'use driver local, or remove the key'),
    'volumes.*.driver',
  ),
  ...restricted(volumeOptionsRule, 'volumes.*.driver_opts'),
  ...supported(
    ...['secrets', 'configs'].flatMap((section) =>
      ['name', 'external', 'labels'].map((key) => `${section}.*.${key}`),
    ),
  ),
  ...handledBy(
    '`up` sends the content to the daemon; after a change of the file, run `up` again',
    'secrets.*.file',
    'configs.*.file',
  ),
  ...handledBy(
    '`up` sends the content to the daemon',
    'secrets.*.environment',
    'configs.*.environment',
    'configs.*.content',
  ),
  ...unsupported(
    'secrets come from files, the environment or the store',
    'use file, environment or external',
    'secrets.*.driver',
    'secrets.*.driver_opts',
  ),
  ...unsupported(
    'templates are not supported in secrets',
    'remove the key',
    'secrets.*.template_driver',
  ),
  ...unsupported(
    'templates are not supported in configs',
    'remove the key; values are filled in by interpolation of `content`',
    'configs.*.template_driver',
  ),
];
