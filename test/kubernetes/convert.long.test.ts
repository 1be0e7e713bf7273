import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { convertProject } from '../../src/kubernetes/convert.ts';
import { Names } from '../../src/kubernetes/names.ts';
import { verdictOf } from '../../src/kubernetes/verdicts.ts';
import { supportRows } from '../../src/model/support/check.ts';
import { withJobsAsServices } from '../../src/spec/jobs.ts';
import { compose, everyKind, manifestsIn, unresolved } from './run-convert.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-bridge-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function folder(files: Record<string, string | Uint8Array>): string {
  const dir = mkdtempSync(join(root, 'app-'));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), content);
    chmodSync(join(dir, name), 0o644);
  }
  return dir;
}

async function convert(dir: string, ...args: string[]) {
  const result = await compose(dir, ['bridge', 'convert', ...args], everyKind.env);
  const objects = result.error === '' ? manifestsIn(join(dir, 'out')).map((one) => one.object) : [];
  const get = (kind: string, name: string) =>
    objects.find((one) => one.kind === kind && one.metadata.name === name);
  return { ...result, objects, get };
}

const all = await convert(folder({ 'compose.yaml': readFileSync(everyKind.file) }));
const web = all.objects.find(
  (one) => one.kind === 'Deployment' && one.metadata.name.startsWith('my-web-'),
);
const pod = web.spec.template.spec;
const app = (services: string) => ({ 'compose.yaml': `name: app\nservices:\n${services}\n` });

test('no Ingress opens a path that has a password', async () => {
  const routes = [
    '{host: a.test, port: 80, tls: off}',
    '{host: a.test, port: 80, tls: off, path: /admin, password: users}',
    '{host: b.test, port: 80, tls: off, rate_limit: 1/s}',
  ];
  const { get, stderr } = await convert(
    folder(
      app(`  web: {image: web, x-ingress: [${routes.join()}]}\nsecrets: {users: {file: compose.yaml}}`),
    ),
  );
  expect(get('Ingress', 'web').spec.rules).toMatchObject([{ host: 'b.test' }]);
  for (const words of ['protected path', 'password', 'rate_limit']) expect(stderr).toContain(words);
});

test.for([
  ['expose: [80, 53/udp], ports: ["127.0.0.1:1:80", "2:81"]', ['tcp-80', 'udp-53', 'tcp-81'], false],
  ['expose: [80], x-ingress: [{host: a.test, port: 82, tls: off}]', ['tcp-80', 'tcp-82'], false],
  ['expose: [80], deploy: {endpoint_mode: dnsrr}', undefined, false],
  ['expose: [80, 90-99]', undefined, true],
  ['ports: ["80:80"]', undefined, true],
] as const)('with %s, the ports of a fixed address are %j', async ([keys, ports, isListed]) => {
  const { get, stderr } = await convert(
    folder(app(`  api: {image: a, ${keys}}\n  web: {image: a, depends_on: [api]}`)),
  );
  const { spec } = get('Service', 'api');
  expect(spec.ports?.map((one) => one.name)).toEqual(ports);
  expect(spec.clusterIP).toBe(ports === undefined ? 'None' : undefined);
  expect(stderr.includes('for a fixed address')).toBe(isListed);
});

describe('verdicts', () => {
  test('every key of the language has one', () => {
    expect(supportRows.map(({ key }) => key).filter((key) => verdictOf(key) === null)).toEqual([]);
    expect(verdictOf('services.*.ports.[].new')).toBe(null);
  });

  test('each key of a service changes the manifests or the list', async () => {
    const { stdout } = await compose(
      root,
      ['-f', everyKind.file, 'config', '--format', 'json'],
      everyKind.env,
    );
    const project = withJobsAsServices(JSON.parse(stdout));
    const outcome = (services) => {
      const input = { secretData: {}, configData: {}, boundFiles: new Map() };
      const { files, gaps } = convertProject({ ...input, project: { ...project, services } });
      return JSON.stringify([[...files], gaps]);
    };
    const whole = outcome(project.services);
    const idle = Object.entries(project.services).flatMap(([name, service]) =>
      Object.keys(service).filter((key) => {
        const without = {
          ...service,
          [key]: ['command', 'entrypoint'].includes(key) ? null : undefined,
        };
        return service[key] !== null && outcome({ ...project.services, [name]: without }) === whole;
      }),
    );
    expect(idle).toEqual([]);
  });

  test('what is not carried over is listed with its file and line', async () => {
    const { stderr, error } = await convert(
      folder({
        ...app(
          '  a:\n    image: a\n    user: nobody\n    secrets: [s]\nsecrets:\n  s:\n    external: true',
        ),
        'compose.override.yaml':
          'services:\n  a:\n    ulimits: {nofile: 5}\n' +
          'jobs:\n  j:\n    image: j\n    cpuset: "0"\n    triggers: {manual: true}\n',
      }),
    );
    expect(error).toBe('');
    const rows = Array.from(
      stderr.matchAll(/^(\S+:\d+):\d+: warning CLI_NOT_CONVERTED: ([^:]+):/gm),
      (one) => `${one[1]} ${one[2]}`,
    );
    expect(rows).toEqual([
      'compose.override.yaml:3 ulimits of service a',
      'compose.override.yaml:7 cpuset of job j',
      'compose.yaml:5 user of service a',
      'compose.yaml:9 external of secret s',
    ]);
  });
});

describe('objects', () => {
  test('a secret without content is listed, and not written empty', async () => {
    const { stderr, get } = await convert(
      folder(app('  a: {image: a, secrets: [s]}\nsecrets: {s: {file: ./gone}}')),
    );
    expect(stderr).toMatch(/warning CLI_FILE_UNREADABLE: secret s: .*gone does not exist/);
    expect(stderr).toMatch(/compose.yaml:4:\d+: .*create the Secret s yourself/);
    expect([get('Deployment', 'a')?.kind, get('Secret', 's')]).toEqual(['Deployment', undefined]);
  });

  test('there is every kind, and every reference resolves', () => {
    expect([...new Set(all.objects.map((one) => String(one.kind)))].sort().join(' ')).toBe(
      'ConfigMap CronJob DaemonSet Deployment HorizontalPodAutoscaler Ingress Job Namespace NetworkPolicy ' +
        'PersistentVolumeClaim Role RoleBinding Secret Service ServiceAccount StatefulSet',
    );
    expect(unresolved(all.objects)).toEqual([]);
    expect(unresolved(all.objects.filter((one) => one.metadata.name !== 'db-password'))).toEqual([
      'Secret db-password',
    ]);
  });

  test('text stays text', () => {
    const [{ command, args, env, lifecycle }] = pod.containers;
    expect([command, args]).toEqual([['sh', '-c'], ['echo $$(HOME) $$$ $HOME']]);
    expect(env.map(({ name, value }) => [name, value]).flat()).toEqual(
      'A|on|B|no|C|010|D|1_000|E|$$(A)|F|12:30|G||H|~|I|1e3|y|2001-01-01'.split('|'),
    );
    expect(lifecycle.postStart.exec.command[2]).toBe(`'touch' 'it'\\''s' && 'true'`);
    expect(all.get('ConfigMap', 'site-conf').data).toEqual({ content: 'on\n  indented\n' });
    expect(atob(all.get('Secret', 'db-password').data.content)).toBe('hunter2');
  });

  test('a valid name is kept, and one that would collide with it is changed and listed', () => {
    expect(all.get('Deployment', 'my-web').spec.template.spec.containers[0].command).toBeUndefined();
    expect(all.stderr).toContain(`service my_web: it is named ${web.metadata.name} in Kubernetes`);
    expect(all.get('Service', 'www').spec.selector).toEqual(web.spec.selector.matchLabels);
  });

  test('names are valid and distinct', () => {
    const parts = ['', 'a', 'A', '_', '.', '-', '1', 'http', 'a'.repeat(51)];
    const keys = [...new Set(parts.flatMap((a) => parts.flatMap((b) => parts.map((c) => a + b + c))))];
    const names = new Names();
    names.reserve('Service', keys);
    const given = keys.flatMap((key) => [names.of('Service', key), names.of('Service', key, 'http')]);
    expect(given.filter((one) => !/^[a-z](?:[a-z0-9-]{0,50}[a-z0-9])?$/.test(one))).toEqual([]);
    expect(new Set(given).size).toBe(given.length);
    expect(names.of('Service', 'a-http')).toBe('a-http');
  });

  test('dependencies are init containers, which alone have a token', () => {
    expect(pod.initContainers.map((one) => one.args.join(' '))).toEqual([
      'wait daemonset/agent --for=jsonpath={.status.numberAvailable} --timeout=24h',
      'wait statefulset/db --for=jsonpath={.status.readyReplicas} --timeout=24h',
      'wait job/migrate --for=condition=Complete --timeout=24h',
      'echo first',
    ]);
    expect(pod.automountServiceAccountToken).toBe(false);
    expect(pod.containers[0].volumeMounts.map((one) => one.name)).not.toContain('depends-on');
  });

  test('a health check becomes probes, and a claim is one volume', () => {
    const { containers, volumes } = all.get('StatefulSet', 'db').spec.template.spec;
    const probe = {
      exec: { command: ['/bin/sh', '-c', 'test $$(id -u) = 0'] },
      periodSeconds: 1,
      timeoutSeconds: 30,
      failureThreshold: 2,
    };
    expect(containers[0]).toMatchObject({
      readinessProbe: probe,
      livenessProbe: probe,
      startupProbe: { failureThreshold: 13 },
    });
    expect(volumes).toEqual([{ name: 'mount-1', persistentVolumeClaim: { claimName: 'data' } }]);
  });

  test('the autoscaler owns the replicas, and has amounts as its targets', () => {
    const { spec } = all.get('HorizontalPodAutoscaler', web.metadata.name);
    expect(web.spec.replicas).toBeUndefined();
    expect(spec).toMatchObject({ minReplicas: 2, maxReplicas: 5 });
    expect(spec.metrics.map((one) => one.resource.target.averageValue)).toEqual(['250m', '40Mi']);
  });

  test('schedules are in the notation of Kubernetes, and a manual job is suspended', () => {
    expect(all.objects.filter((one) => one.kind === 'CronJob').map((one) => one.spec)).toMatchObject([
      { schedule: '30 2 * * 5,6,0', timeZone: 'Europe/Paris' },
      { suspend: true },
    ]);
  });

  test('nothing is opened that the file restricts', () => {
    const { name } = web.metadata;
    expect(all.get('Service', 'my-web-published').spec.ports.map((one) => one.name)).toEqual([
      'tcp-8080',
      'udp-8080',
    ]);
    expect(all.get('Ingress', name).spec.rules.map((one) => one.host)).toEqual([
      'shop.example.com',
      '*.example.org',
    ]);
    const policyOf = (own: string) =>
      all.objects.find((one) => one.spec?.podSelector?.matchLabels['app.kubernetes.io/name'] === own)
        .spec;
    expect(new Set(policyOf(name).ingress[0].ports.map((one) => one.port))).toEqual(new Set([80, 90]));
    expect(policyOf('db').egress).toMatchObject([{ to: [{}] }, { ports: [{ port: 53 }, { port: 53 }] }]);
    expect(policyOf('migrate')).toEqual({
      podSelector: expect.anything(),
      policyTypes: ['Ingress', 'Egress'],
      egress: [],
    });
  });

  test('small read-only parts of the project are copied, without the output', async () => {
    const dir = folder({
      ...app(
        '  a: {image: a, volumes: ["./site:/site:ro", ".:/all:ro", "./data:/data", "./big:/big:ro"]}',
      ),
      'site/css/a.css': 'body {}',
      'site/logo.png': Uint8Array.of(0x89, 0xff),
      'data/rows': '1',
      '.env': 'A=1',
    });
    const first = await convert(dir);
    expect(first.get('ConfigMap', 'site-files')).toMatchObject({
      data: { '0-a-css': 'body {}' },
      binaryData: { '1-logo-png': 'if8=' },
    });
    const { volumes } = first.get('Deployment', 'a').spec.template.spec;
    expect(volumes.map((one) => Object.keys(one).find((key) => key !== 'name'))).toEqual([
      'configMap',
      'secret',
      'hostPath',
      'hostPath',
    ]);
    expect((await convert(dir)).objects).toEqual(first.objects);
    writeFileSync(join(dir, 'big'), 'x'.repeat(2 ** 20));
    const { stderr } = await convert(dir);
    expect(stderr).toContain(
      `${dir}/big must exist on the node. It is not copied, because it has more than 700 KiB`,
    );
    expect(stderr).toContain(
      `${dir}/data must exist on the node. It is not copied, because it is writable`,
    );
  });

  test("a mount of one service doesn't change another one", async () => {
    const other = '  z: {image: a, volumes: ["./b.conf:/b:ro"]}';
    const files = { 'a.conf': 'a', 'b.conf': 'b' };
    const before = await convert(folder({ ...app(other), ...files }));
    const after = await convert(
      folder({ ...app(`  a: {image: a, volumes: ["./a.conf:/a:ro"]}\n${other}`), ...files }),
    );
    expect(after.get('Deployment', 'z')).toEqual(before.get('Deployment', 'z'));
    expect(Object.values(after.get('ConfigMap', 'b-conf-files').data)).toEqual(['b']);
  });

  test('a new claim is mounted below its root, and a user can write to it', async () => {
    const mounts = '[own:/a, given:/b, {type: volume, source: own, target: /c, volume: {subpath: x}}]';
    const volumes = 'volumes: {own: {}, given: {external: true}}';
    const { get } = await convert(
      folder(app(`  a: {image: a, user: "1000:2000", volumes: ${mounts}}\n${volumes}`)),
    );
    const { containers, securityContext } = get('StatefulSet', 'a').spec.template.spec;
    expect(containers[0].volumeMounts.map((one) => one.subPath)).toEqual(['data', undefined, 'data/x']);
    expect(securityContext).toMatchObject({ fsGroup: 2000, fsGroupChangePolicy: 'OnRootMismatch' });
  });

  test('the variables of a service with an env file are in a Secret, whose changes replace the pods', async () => {
    const service = app(
      '  a: {image: a, env_file: a.env, pre_start: [{command: x, environment: {KEY: own}}]}',
    );
    const { get, objects } = await convert(folder({ ...service, 'a.env': "KEY='sk $(x)'" }));
    const { template } = get('Deployment', 'a').spec;
    expect(get('Secret', 'a-environment').data).toEqual({ KEY: btoa('sk $(x)') });
    expect(template.spec.containers[0].env).toEqual([
      { name: 'KEY', valueFrom: { secretKeyRef: { name: 'a-environment', key: 'KEY' } } },
    ]);
    expect(template.spec.initContainers[0].env).toEqual([{ name: 'KEY', value: 'own' }]);
    expect(unresolved(objects)).toEqual([]);
    const changed = await convert(folder({ ...service, 'a.env': 'KEY=other' }));
    expect(changed.get('Deployment', 'a').spec.template.metadata).not.toEqual(template.metadata);
  });
});

describe('the directory', () => {
  test('only the owner can read the files, also those that are replaced', async () => {
    const dir = folder(app('  a: {image: a, secrets: [s]}\nsecrets: {s: {environment: PASSWORD}}'));
    await convert(dir);
    chmodSync(join(dir, 'out/1-s.secret.yaml'), 0o644);
    await convert(dir);
    const modes = readdirSync(join(dir, 'out')).map(
      (name) => statSync(join(dir, 'out', name)).mode & 0o777,
    );
    expect(new Set(modes)).toEqual(new Set([0o600]));
  });

  test('stale files are removed, and foreign ones stay', async () => {
    const dir = folder({ ...app('  a: {image: a}\n  b: {image: b}'), 'out/mine.yaml': 'kind: Pod' });
    await convert(dir);
    writeFileSync(join(dir, 'compose.yaml'), app('  a: {image: a}')['compose.yaml']);
    expect((await convert(dir, '--dry-run')).get('Deployment', 'b')).toBeDefined();
    const { stdout, stderr, get } = await convert(dir, '-o=out', '-y');
    expect(stdout).toContain('Removed out/2-b.deployment.yaml');
    expect(get('Deployment', 'b')).toBeUndefined();
    expect(stderr).toContain('kubectl delete --namespace app deployment b');
    expect(stderr).toContain('out/mine.yaml is not from this project');
    expect(readFileSync(join(dir, 'out/mine.yaml'), 'utf8')).toBe('kind: Pod');
  });

  test('nothing is written over a foreign file, a link or another project', async () => {
    const dir = folder({ ...app('  a: {image: a}'), 'out/2-a.deployment.yaml': 'mine', 'links/x': '' });
    symlinkSync(join(dir, 'compose.yaml'), join(dir, 'links/1-a.service.yaml'));
    await compose(dir, ['-p', 'other', 'bridge', 'convert', '-o', 'other']);
    for (const name of ['out', 'links', 'other']) {
      const before = readdirSync(join(dir, name));
      expect((await convert(dir, '-o', name)).error).toMatch(/^CLI_FOREIGN_FILE/);
      expect(readdirSync(join(dir, name))).toEqual(before);
    }
  });

  test.for([
    [['convert', '-o', 'compose.yaml'], 'CLI_FILE_UNWRITABLE'],
    [['convert', '-o', ''], 'CLI_USAGE'],
    [['convert', 'a'], 'CLI_USAGE'],
    [['convert', '-t', 'helm'], 'CLI_NOT_YET'],
    [['transformations', 'ls'], 'CLI_NOT_YET'],
    [['covert'], 'CLI_UNKNOWN_COMMAND'],
  ] as const)('bridge %j fails', async ([args, code]) => {
    const dir = folder(app('  a: {image: a}'));
    expect((await compose(dir, ['bridge', ...args])).error).toContain(code);
    expect(readdirSync(dir)).toEqual(['compose.yaml']);
  });
});
