import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { verdicts } from '../../src/model/confine/keys.ts';
import { ownerOfImage, projectReserving } from '../../src/model/confine/names.ts';
import { hasVerdict, needsOf } from '../../src/model/confine/needs.ts';
import { isPermitted, parsePermit, type Permit, permitText } from '../../src/model/confine/permits.ts';
import { supportRows } from '../../src/model/support/check.ts';
import { fc } from '../property.ts';

const home = join(import.meta.dirname, '..', '..');
const advice = 'decide in src/model/confine/keys.ts whether it reaches the host or another project';

test('every key of a compose file has a verdict for deployers', () => {
  // The loader turns jobs into services.
  const keys = supportRows.map((one) => one.key.replace(/^jobs\b/, 'services'));
  expect(
    keys.filter((key) => !hasVerdict(key)),
    advice,
  ).toEqual([]);
  expect(hasVerdict('services.*.new_key')).toBe(false);
  expect(hasVerdict('services.*.deploy.resources.limits.new_key')).toBe(false);
});

test('every extension that the daemon reads has a verdict for deployers', () => {
  const read = ['model', 'cluster', 'agent', 'actions', 'manager'].flatMap((module) =>
    readdirSync(join(home, 'src', module), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !/generated|webhooks|git-hosts|store\//.test(file))
      .flatMap(
        (file) =>
          readFileSync(join(home, 'src', module, file), 'utf8').match(/(?<=')x-[a-z-]+(?=')/g) ?? [],
      ),
  );
  expect(read).toContain('x-shared');
  expect(
    read.filter((name) => !verdicts.some(([key]) => key.endsWith(`.${name}`))),
    advice,
  ).toEqual([]);
});

function needs(web: object, top: object = {}, paths: string[] = []): string[] {
  const services = { web: { command: null, entrypoint: null, network_mode: 'none', ...web } };
  return needsOf({ name: 'shop', services, ...top }, new Set(paths)).map((one) =>
    permitText(one as Permit),
  );
}
const bind = (source: string, more = {}) => ({
  volumes: [{ type: 'bind', source, target: '/x', ...more }],
});

test.for<[object, string[]]>([
  [{ privileged: false, cap_drop: ['ALL'], cap_add: ['chown', 'CAP_NET_BIND_SERVICE'], 'x-own': 1 }, []],
  [{ security_opt: ['no-new-privileges:true'], ipc: 'shareable', tmpfs: ['/run:size=1m,exec'] }, []],
  [{ ports: [{ target: 80, published: '8080' }, { target: 80 }, { target: 80, published: '0' }] }, []],
  [{ annotations: {}, logging: {}, devices: [] }, []],
  [{ privileged: true }, ['privileged']],
  [{ post_start: [{ command: ['id'], privileged: true }] }, ['privileged']],
  [
    { pre_start: [{ command: null, image: 'a', 'x-flotilla-image-id': 'sha256:1' }] },
    ['image=a', 'image=sha256:1'],
  ],
  [{ cap_add: ['cap_sys_admin', 'all'] }, ['capability=SYS_ADMIN', 'capability=ALL']],
  [
    { security_opt: ['seccomp:unconfined', 'seccomp={}'] },
    ['security-opt=seccomp=unconfined', 'security-opt=seccomp=custom'],
  ],
  [
    { network_mode: 'host', pid: 'host', ipc: 'host' },
    ['namespace=network', 'namespace=pid', 'namespace=ipc'],
  ],
  [
    { uts: 'host', cgroup: 'host', userns_mode: 'host' },
    ['namespace=uts', 'namespace=cgroup', 'namespace=user'],
  ],
  [
    { pid: 'container:a', volumes_from: ['b:ro', 'container:c'] },
    ['container=a', 'service=b', 'container=c'],
  ],
  [
    { devices: [{ source: '/dev/sda' }], device_cgroup_rules: ['b 8:* rwm'] },
    ['device=/dev/sda', 'device=b 8:* rwm'],
  ],
  [{ gpus: [{ count: 1 }], runtime: 'nvidia' }, ['device=gpu', 'device=gpu']],
  [{ deploy: { resources: { reservations: { devices: [{ driver: 'cdi' }] } } } }, ['device=gpu']],
  [{ use_api_socket: true, ...bind('/var/run//docker.sock') }, ['api-socket', 'api-socket']],
  [bind('/etc/'), ['path=/etc']],
  [bind('/srv/data/link/..'), ['path=/srv/data/link/..']],
  [bind('/etc', { read_only: true }), ['path-ro=/etc']],
  [
    bind('/mnt', { read_only: true, bind: { recursive: 'writable', propagation: 'rshared' } }),
    ['path=/mnt', 'key=propagation'],
  ],
  [{ volumes: [{ type: 'volume', source: 'data', target: '/x' }] }, ['volume=shop_data']],
  [{ tmpfs: ['/x:rbind'] }, ['key=tmpfs']],
  [
    {
      ports: [
        { target: 1, published: '22' },
        { target: 1, published: '2000-3000' },
      ],
    },
    ['port=22', 'port=2000-3000'],
  ],
  [{ logging: { driver: 'journald' } }, ['log=journald']],
  [
    {
      logging: {
        driver: 'syslog',
        options: { 'syslog-address': 'tcp+tls://a:1', 'syslog-tls-key': '/k' },
      },
    },
    ['log=syslog,tcp+tls://a:1', 'path-ro=/k'],
  ],
  [{ labels: { 'com.docker.compose.project': 'shop', own: '' } }, []],
  [
    { labels: { 'com.docker.compose.project': 'bank', 'io.flotilla.task': '', 'traefik.enable': '' } },
    ['label=com.docker.compose.project', 'label=io.flotilla.task', 'label=traefik.*'],
  ],
  [
    { 'x-ingress': [{ host: 'a.example', port: 80, redirect_from: ['b.example'] }] },
    ['domain=a.example', 'domain=b.example'],
  ],
  [
    { oom_score_adj: -1, ulimits: { nofile: 9, rtprio: 9 } },
    ['key=oom_score_adj', 'key=ulimits.rtprio'],
  ],
  [
    { annotations: { a: 'b' }, provider: { type: 'sh' }, new_key: 1 },
    ['key=annotations', 'key=provider', 'key=new_key'],
  ],
])('a service with %j needs %j', ([web, expected]) => {
  expect(needs(web)).toEqual(expected);
});

test('files that are sent with the deployment need nothing, unless they are written', () => {
  expect(needs(bind('/p/a', { read_only: true }), {}, ['/p/a'])).toEqual([]);
  expect(needs(bind('/p/a'), {}, ['/p/a'])).toEqual(['path=/p/a']);
});

test.for<[object, string[]]>([
  [{ type: 'tmpfs', device: 'tmpfs', o: 'size=1m' }, []],
  [{ type: 'tmpfs', device: '/', o: 'rbind' }, ['path=/']],
  [{ type: 'ext4', device: '/dev/sda' }, ['storage=ext4,/dev/sda']],
  [{ type: 'nfs', device: ':/a', o: 'rw,addr=nas' }, ['storage=nfs,:/a,addr=nas']],
])('a volume with the options %j needs %j', ([options, expected]) => {
  expect(needs({}, { volumes: { v: { driver_opts: options } } })).toEqual([
    'volume=shop_v',
    ...expected,
  ]);
});

test('networks need their parent and their subnet, and secrets their name', () => {
  const lan = {
    driver: 'macvlan',
    driver_opts: { parent: 'eth0' },
    ipam: { config: [{ subnet: '8.8.8.0/24' }] },
  };
  const secrets = { own: { file: '/p/own' }, other: { name: 'root', external: true } };
  expect(needs({}, { networks: { lan }, secrets })).toEqual([
    'network=shop_lan',
    'interface=eth0',
    'subnet=8.8.8.0/24',
    'secret=shop_own',
    'secret=root',
  ]);
});

function permit(text: string): Permit {
  const parsed = parsePermit(text);
  if (!parsed.ok) throw new Error(parsed.message);
  return parsed.value;
}

test.for<[string, string, boolean]>([
  ['path=/srv/data/', 'path=/srv/data', true],
  ['path=/srv/data', 'path-ro=/srv/data', true],
  ['path-ro=/srv/data', 'path=/srv/data', false],
  ['path=/srv/data', 'path=/srv/data/link', false],
  ['path=/srv/*', 'path=/srv/data', false],
  ['capability=net_admin', 'capability=CAP_NET_ADMIN', true],
  ['port=80-443', 'port=443', true],
  ['port=80', 'port=80-81', false],
  ['subnet=10.9.0.0/16', 'subnet=10.9.1.0/24', true],
  ['subnet=10.9.0.0/16', 'subnet=10.0.0.0/8', false],
  ['tag=a.io/team/*', 'image=a.io/team/web', true],
  ['image=a.io/team/*', 'tag=a.io/team/web', false],
  ['download=a.io', 'download=axio', false],
])('%s covers %s: %s', ([given, needed, expected]) => {
  expect(isPermitted([permit(given)], permit(needed))).toBe(expected);
});

test('a wrong permit is answered with its form', () => {
  expect(() => permit('capabilty=X')).toThrow('did you mean capability?');
  expect(() => permit('path=data')).toThrow('write it as path=/srv/data');
  expect(() => permit('privileged=false')).toThrow('takes no value');
});

test('a permit is stored in a form that means the same, and covers itself', async () => {
  const kinds = fc.constantFrom(
    'path',
    'capability',
    'image',
    'port',
    'domain',
    'label',
    'subnet',
    'volume',
  );
  const parts = fc.constantFrom('/', '..', '.', 'a', 'CAP_', '*', '-', '80', '(', '10.0.0.0/8');
  await fc.assert(
    fc.property(kinds, fc.array(parts, { maxLength: 4 }), (kind, value) => {
      const parsed = parsePermit(`${kind}=${value.join('')}`);
      if (parsed.ok) expect(isPermitted([permit(permitText(parsed.value))], parsed.value)).toBe(true);
    }),
  );
});

test('a name belongs to the longest project that it begins with', () => {
  const projects = ['shop', 'shop_eu', 'shop-api', 'library'];
  expect(
    ['shop_db', 'shop_eu_db', 'shop-db', 'shop'].map((one) => projectReserving(one, projects)),
  ).toEqual(['shop', 'shop_eu', null, null]);
  const images = [
    'shop-web:1',
    'shop-api-web',
    'a.io/team/shop',
    'a.io/shop/shop-api',
    'shopping',
    'nginx',
  ];
  expect(images.map((one) => ownerOfImage(one, projects))).toEqual([
    'shop',
    'shop-api',
    'shop',
    'shop',
    null,
    null,
  ]);
});
