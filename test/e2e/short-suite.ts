/**
 * The end-to-end tests of `make test`: one or two files for each capability, about ten minutes if they ran one after
 * the other. All other files belong to `make test-long`.
 */
export const shortSuite: readonly string[] = Object.entries({
  engine: ['adopt', 'containers', 'contract', 'escape', 'exec', 'mounts'],
  net: [
    'contract',
    'forgery',
    'isolation',
    'names',
    'overlay-direct',
    'overlay-encrypted',
    'ports',
    'services',
  ],
  product: [
    'commands',
    'compose-run',
    'gates',
    'logs',
    'secrets',
    'update',
    'container-commands',
    'networks-volumes',
    'run',
    'service-commands',
    'terminal',
    'build',
    'image-defaults',
    'image-transfers',
    'shutdown',
  ],
  cluster: ['access', 'application', 'autolock', 'backup', 'built-images', 'data', 'etcd', 'join', 'managers'],
  ingress: ['cluster', 'proxy', 'updates'],
  ui: ['one-machine'],
  docker: ['containers'],
  manual: ['tutorials'],
  releases: ['a7724b7e'],
}).flatMap(([dir, names]) => names.map((name) => `test/e2e/${dir}/${name}.e2e.ts`));
