import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { changeOverride } from '../../src/api/overrides.ts';
import { clientOn } from './releases/fake-process.ts';
import { files } from './memory-files.ts';
import { summarizeRevisions } from '../../src/cluster/decide/rollback.ts';

vi.mock('../../src/actions/projects/source-process.ts', () => import('./releases/fake-process.ts'));
// The simulation has no proxy.
vi.mock('../../src/actions/ingress/own-proxy.ts', async (real) => ({
  ...(await real()),
  inspectOwnProxy: async () => ({
    address: null,
    httpPort: 80,
    httpsPort: 443,
    problems: [],
    firewall: [],
  }),
}));
vi.mock('../../src/cli/open-input.ts', async (real) => ({
  ...(await real()),
  readTextInput: async (path) => files.get(path),
}));
vi.setConfig({ testTimeout: 240_000 });

const web = { image: 'web:latest', expose: ['3000'] };

async function shop(services: object | null = { web }) {
  const parts = await scene();
  parts.release(1);
  parts.release(1, 'cache');
  parts.release(1, 'broken', 'crashes');
  if (services !== null) {
    parts.write(services);
    await parts.run('compose up -d');
  }
  const set = (text: string) => {
    files.set('/srv/override.yaml', text);
    return parts.attempt('override set app /srv/override.yaml');
  };
  const names = () =>
    parts
      .running()
      .map((one) => one.service)
      .sort();
  const routes = () =>
    parts.cluster.leader.daemon.parts.queries
      .routed()
      .flatMap((one) => one.routes.map(({ host, port }) => `${host} ${one.name}:${port}`));
  return { ...parts, set, names, routes };
}

describe('a domain that a command adds', () => {
  test('outlasts deployments of the files, until a command removes it', async () => {
    const { run, write, routes, attempt } = await shop();
    await run('ingress add app https://Shop.localhost/');
    expect(await run('override show app')).toContain('- {host: shop.localhost, port: 3000}');
    write({ web: { ...web, environment: { NEW: '1' } } });
    expect(await run('compose up -d')).not.toContain('off the air');
    expect(await run('compose config')).toContain('shop.localhost');
    await run('env apply app');
    expect(routes()).toEqual(['shop.localhost web:3000']);
    expect(await run('ingress rm app shop.localhost')).toContain('takes shop.localhost off the air');
    expect([routes(), await attempt('override show app')]).toEqual([
      [],
      expect.stringContaining('no override'),
    ]);
  });

  test('follows the port that its service exposes, unless it leads to another one', async () => {
    const { run, write, routes } = await shop();
    await run('domain add app shop.localhost --port 3000');
    await run('domain add app fixed.localhost --port 9090');
    write({ web: { ...web, expose: ['80'] } });
    expect(await run('compose up -d')).toMatch(/shop.localhost +Moved from port 3000 to 80 of web/);
    expect(routes()).toEqual(['shop.localhost web:80', 'fixed.localhost web:9090']);
    await run('rollback -p app');
    expect(routes()).toEqual(['shop.localhost web:3000', 'fixed.localhost web:9090']);
    await run('domain rm app fixed.localhost');
    for (const [expose, port] of [
      [['81'], 81],
      [['9090', '3000'], 3000],
      [[], 3000],
    ] as const) {
      write({ web: { ...web, expose } });
      await run('compose up -d');
      expect(routes()).toEqual([`shop.localhost web:${port}`]);
    }
    write({ web: { ...web, ports: ['127.0.0.1:3000:3000'], expose: ['9464'] } });
    await run('compose up -d');
    expect(routes()).toEqual(['shop.localhost web:3000']);
  });

  test('leaves the ports of the other routes of its host alone', async () => {
    const { run, write, routes } = await shop();
    await run('domain add app shop.localhost');
    const at = (path, port) => ({ 'x-ingress': [{ host: 'shop.localhost', path, port }] });
    write({
      web: { ...web, expose: ['80'], ...at('/ws', 3001) },
      api: { ...web, expose: ['9090'], ...at('/api', 8080) },
    });
    await run('compose up -d');
    expect(routes().sort()).toEqual(
      ['api:8080', 'web:3001', 'web:80'].map((one) => `shop.localhost ${one}`),
    );
  });

  test('is named before a new file drops it, with the way to get it back', async () => {
    const { run, set, routes } = await shop();
    const office = '{host: office.localhost, port: 3000, allow: [192.0.2.7]}';
    await set(`services: {web: {x-ingress: [${office}]}}`);
    await run('domain add app shop.localhost --port 3000');
    const output = await set('services: {web: {mem_limit: 1g}}');
    expect(output).toMatch(
      /^ok\nwarning: .* loses the domain office.localhost and the domain shop.localhost\n/,
    );
    expect(output).toContain(
      'add {"host":"office.localhost","port":3000,"allow":["192.0.2.7"]} to x-ingress of web',
    );
    await run(/flotilla (domain add .*)/.exec(output)[1]);
    expect(routes()).toEqual(['shop.localhost web:3000']);
    expect(await set(await run('override show app'))).not.toContain('loses');
  });

  test('is named when a rollback takes it off the air, and returns with the next deployment', async () => {
    const { run, routes } = await shop();
    await run('ingress add app shop.localhost');
    expect(await run('compose rollback')).toContain('takes shop.localhost off the air');
    await run('compose up -d');
    expect(routes()).toEqual(['shop.localhost web:3000']);
  });

  test('leaves a service alone that the files no longer have', async () => {
    const { run, write, names } = await shop({ web, cache: { image: 'cache:latest' } });
    write({ web });
    await run('compose up -d');
    await run('ingress add app shop.localhost');
    expect(names()).toEqual(['cache', 'web']);
  });

  test('can come before the first deployment', async () => {
    const { run, attempt, write, routes } = await shop(null);
    expect(await attempt('ingress add app shop.localhost')).toContain('its services are not known');
    expect(await run('ingress add app shop.localhost --service web --port 80')).toContain(
      'first deployment',
    );
    expect(await run('permit ls app')).toContain('domain=shop.localhost');
    write({ web });
    await run('compose up -d');
    expect(routes()).toEqual(['shop.localhost web:80']);
  });

  test.for([
    [
      { web, cache: { image: 'cache:latest', expose: ['6379'] } },
      'a.localhost',
      'several services: cache, web',
    ],
    [{ web: { image: 'web:latest' } }, 'a.localhost', 'service web names no port'],
    [{ web }, 'a.localhost --service wbe', 'no such service: wbe'],
    [{ web }, 'a.localhost/path', 'is not a host name'],
  ] as const)('is refused with %j and %s', async ([services, line, text]) => {
    const { attempt } = await shop(services);
    expect(await attempt(`ingress add app ${line}`)).toMatch(new RegExp(`^failed[^]*${text}`));
  });
});

describe('an override file', () => {
  const withCache = 'services:\n  cache: {image: "cache:latest"}\n';

  test("adds a service that the commands in the project's directory know", async () => {
    const { set, run, names } = await shop();
    expect(await set(withCache)).toMatch(/^ok/);
    await run('compose up -d --remove-orphans');
    await run('compose restart cache');
    expect(names()).toEqual(['cache', 'web']);
    await run('compose down');
    expect(names()).toEqual([]);
  });

  test.for([
    ['an unknown key', 'services: {web: {imgae: x}}', 'imgae'],
    ['broken YAML', 'services: [', 'override.yaml'],
    ['a service that crashes', 'services: {web: {image: "broken:latest"}}', 'is running again'],
  ])('with %s leaves the former one', async ([, text, said]) => {
    const { set, run, names } = await shop();
    await set(withCache);
    expect(await set(text)).toMatch(new RegExp(`^failed[^]*${said}`));
    expect([await run('override show app'), names()]).toEqual([withCache.trim(), ['cache', 'web']]);
  });

  test('is taken back after a failure, although the command was interrupted', async () => {
    const { set, run, cluster, machines, world } = await shop();
    await set(withCache);
    const client = clientOn(machines[0], new AbortController().signal);
    const body = { kind: 'replace', text: 'services: {web: {image: "broken:latest"}}' };
    const leave = async () => {
      for await (const event of client.events(changeOverride, { project: 'app', body }))
        if (event.kind === 'change' && event.event.id?.startsWith('Container')) return;
    };
    await Promise.all([leave(), world.pass(120_000)]);
    expect(summarizeRevisions(cluster.leader.daemon.parts.queries.view(), 'app')[0].result).toBe(
      'failed',
    );
    expect(await run('override show app')).toBe(withCache.trim());
  });

  test('that was removed does not return with a rollback and the next deployment', async () => {
    const { run, routes } = await shop();
    await run('ingress add app shop.localhost');
    await run('override rm app');
    await run('compose rollback');
    expect(await run('env apply app')).toContain('off the air');
    expect(routes()).toEqual([]);
  });

  test('is named in the error when its service was renamed', async () => {
    const { run, write, attempt } = await shop();
    await run('ingress add app shop.localhost');
    write({ site: web });
    expect(await attempt('compose up -d')).toMatch(
      /^failed[^]*application's override file has settings for web/,
    );
  });
});
