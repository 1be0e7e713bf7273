import { Command } from 'commander';
import { expect, test } from 'vitest';
import { declareServiceFlags, withFlags } from '../../src/cli/service/service-flags.ts';
import { acceptValues } from '../../src/cli/switches.ts';
import type { Service } from '../../src/model/project.ts';

const bare: Service = { image: 'nginx', command: null, entrypoint: null };

function read(service: Service, isUpdate: boolean, args: readonly string[]): Service {
  const command = new Command().exitOverride();
  declareServiceFlags(command, { isUpdate });
  acceptValues(command, args);
  command.parse([...args], { from: 'user' });
  return withFlags(service, command.opts(), {
    isUpdate,
    context: { cwd: '/srv', env: { HOME: '/root' } },
  });
}

test('`service create` describes a service as a compose file would', () => {
  const made = read(bare, false, [
    ...['--replicas', '3', '-e', 'A=1', '-l', 'tier=web', '--constraint', 'node.role==worker'],
    ...['-p', '8080:80', '-p', 'published=53,target=53,protocol=udp,mode=host', '--limit-memory', '64m'],
    ...['--reserve-cpu', '0.5', '--restart-condition', 'on-failure', '--update-delay', '90s'],
    ...['--secret', 'key', '--config', 'source=conf,target=/etc/conf,mode=400', '--network', 'front'],
    ...['--health-cmd', 'true', '--read-only', '--mount', 'source=data,target=/data'],
  ]);
  expect(made).toEqual({
    ...bare,
    environment: { A: '1' },
    ports: [
      { mode: 'ingress', target: 80, published: '8080', protocol: 'tcp' },
      { mode: 'host', target: 53, published: '53', protocol: 'udp' },
    ],
    secrets: [{ source: 'key', target: '/run/secrets/key' }],
    configs: [{ source: 'conf', target: '/etc/conf', mode: '0400' }],
    networks: { front: null },
    healthcheck: { test: ['CMD-SHELL', 'true'] },
    read_only: true,
    volumes: [{ type: 'volume', source: 'data', target: '/data' }],
    deploy: {
      replicas: 3,
      labels: { tier: 'web' },
      placement: { constraints: ['node.role==worker'] },
      resources: { limits: { memory: '67108864' }, reservations: { cpus: 0.5 } },
      restart_policy: { condition: 'on-failure' },
      update_config: { delay: '1m30s' },
    },
  });
});

test('a variable without a value is passed on from the environment, if it is set there', () => {
  const { environment } = read(bare, false, ['-e', 'HOME', '-e', 'UNSET', '-e', 'EMPTY=']);
  expect(environment).toEqual({ HOME: '/root', EMPTY: '' });
});

test.for([
  ['publish', '8080:80', '8080:80/udp'],
  ['mount', 'src=data,dst=/data', 'src=cache,dst=/cache'],
  ['secret', 'token', 'key'],
  ['config', 'settings', 'rules'],
  ['constraint', 'node.role==worker', 'node.labels.disk==ssd'],
  ['placement-pref', 'spread=node.labels.zone', 'spread=node.labels.rack'],
])('`--%s-add` of what the service already has changes nothing', ([name, first, second]) => {
  const known = read(bare, false, [`--${name}`, first, `--${name}`, second]);
  expect(read(known, true, [`--${name}-add`, first])).toEqual(known);
});

test.for([
  ['publish', '80', '8080:80', '9090:90'],
  ['mount', '/data', 'src=data,dst=/data', 'src=cache,dst=/cache'],
  ['secret', 'token', 'token', 'key'],
  ['config', 'settings', 'settings', 'rules'],
])('`--%s-rm` changes nothing if the same entry is added again', ([name, gone, first, second]) => {
  const known = read(bare, false, [`--${name}`, first, `--${name}`, second]);
  expect(read(known, true, [`--${name}-rm`, gone, `--${name}-add`, first])).toEqual(known);
  expect(read(known, true, [`--${name}-rm`, gone])).not.toEqual(known);
});

test('a port that the service has twice does not hide a new one', () => {
  const known = read(bare, false, ['-p', '8080:80', '-p', '8080:80']);
  const { ports } = read(known, true, ['--publish-add', '8080:80', '--publish-add', '9090:90']);
  expect(ports.map((one) => one.published)).toEqual(['8080', '9090']);
});

test('`service update` adds, replaces and removes items, and keeps everything else', () => {
  const known: Service = {
    ...bare,
    environment: { A: '1', B: '2' },
    ports: [{ target: 80, published: '8080', protocol: 'tcp' }, { target: 53 }],
    deploy: { replicas: 2, resources: {}, placement: { constraints: ['node.role==worker'] } },
  };
  const args = ['--env-rm', 'A', '--env-add', 'B=3', '--publish-add', '9090:80', '--publish-rm', '53'];
  expect(read(known, true, [...args, '--constraint-rm', 'node.role==worker'])).toEqual({
    ...known,
    environment: { B: '3' },
    ports: [
      { target: 80, published: '8080', protocol: 'tcp' },
      { mode: 'ingress', target: 80, published: '9090', protocol: 'tcp' },
    ],
    deploy: { replicas: 2, resources: {}, placement: {} },
  });
  expect(read(known, true, [])).toEqual(known);
});

test.for([
  ['--replicas', 'many'],
  ['--update-order', 'random'],
  ['--limit-memory', 'much'],
  ['--placement-pref', 'zone'],
  ['--restart-delay', 'soon'],
])('an invalid value is rejected: %s %s', ([flag = '', value = '']) => {
  expect(() => read(bare, false, [flag, value])).toThrow(expect.objectContaining({ code: 'CLI_USAGE' }));
});

test('`--network` has the fields that it has for `run`, and ignores none', () => {
  const { networks } = read(bare, false, ['--network', 'name=front,alias=www,alias=shop']);
  expect(networks).toEqual({ front: { aliases: ['www', 'shop'] } });
  expect(() => read(bare, false, ['--network', 'name=front,colour=red'])).toThrow(
    '"colour" is not supported',
  );
});

test('`service update` turns a switch off', () => {
  const known = { ...bare, init: true, read_only: true, tty: true };
  expect(read(known, true, ['--init=false', '--read-only=false'])).toEqual({
    ...known,
    init: false,
    read_only: false,
  });
});

test('turning off a switch that is not set changes nothing', () => {
  expect(read(bare, true, ['--init=false', '--read-only=false', '--tty=false'])).toEqual(bare);
});

test.for(['53', '53/tcp', '8053:53', 'target=53'])('`--publish-rm %s` leaves the UDP port', (port) => {
  const ports = ['tcp', 'udp'].map((protocol) => ({ target: 53, published: '8053', protocol }));
  expect(read({ ...bare, ports }, true, ['--publish-rm', port]).ports).toEqual([ports[1]]);
});

test('removing from lists that a service does not have changes nothing', () => {
  const args = ['mount', 'env', 'label', 'dns', 'secret', 'host'].flatMap((one) => [`--${one}-rm`, 'x']);
  expect(read(bare, true, args)).toEqual(bare);
});

test.for([
  ['53', 0],
  ['53/udp', 0],
  ['53/tcp', 1],
  ['dns', 1],
  ['published=8053', 1],
  ['99999', 1],
  ['', 1],
] as const)('`--publish-rm %s` leaves %i of one UDP port', ([port, count]) => {
  const ports = [{ target: 53, published: '8053', protocol: 'udp' }];
  expect(read({ ...bare, ports }, true, ['--publish-rm', port]).ports).toHaveLength(count);
});

test.for([
  ['another secret takes the place', 'source=new,target=key', ['new key']],
  ['the secret gets a second place', 'source=key,target=copy', ['key /run/secrets/key', 'key copy']],
])('after --secret-add, %s', ([, value, expected]) => {
  const { secrets } = read(read(bare, false, ['--secret', 'key']), true, ['--secret-add', value]);
  expect(secrets.map((one) => `${one.source} ${one.target}`)).toEqual(expected);
});

test('--cap-add takes a drop back, and another log driver has none of the former options', () => {
  const before = read(
    bare,
    false,
    '--cap-drop cap_chown --log-driver local --log-opt max-size=1m'.split(' '),
  );
  const after = read(before, true, '--cap-add CHOWN --log-driver syslog'.split(' '));
  expect([after.cap_drop, after.logging]).toEqual([[], { driver: 'syslog' }]);
});

test('--cap-drop takes back a capability that was added after all were dropped', () => {
  const before = read(bare, false, '--cap-drop ALL --cap-add CHOWN --cap-add KILL'.split(' '));
  const after = read(before, true, ['--cap-drop', 'cap_chown']);
  expect([after.cap_add, after.cap_drop]).toEqual([['KILL'], ['ALL', 'cap_chown']]);
});

test('a flag for one list of capabilities does not create the other', () => {
  expect(read(bare, true, ['--cap-add', 'KILL'])).toEqual({ ...bare, cap_add: ['KILL'] });
});

test('a service takes the options of a volume only from `volume create`', () => {
  const mount = (more: string) => read(bare, false, ['--mount', `src=data,dst=/data,${more}`]);
  expect(mount('volume-driver=local').volumes).toHaveLength(1);
  expect(() => mount('volume-opt=type=nfs')).toThrow("a service can't set the driver");
});
