import { expect, test } from 'vitest';
import { loadProject } from '../../src/deploy/load-project.ts';
import { needsOf } from '../../src/model/confine/needs.ts';
import { routesOf } from '../../src/model/ingress/routes.ts';
import { directory } from './revisions/rig.ts';

const name = 'shop_git-preview-cart';

async function previewOf(text: string, host = 'cart.example.net', hasDir = false) {
  const cwd = directory({ 'compose.yaml': text, 'key.txt': 'key' });
  const variables = {
    FLOTILLA_PREVIEW_HOST: { value: host },
    ...(hasDir && { FLOTILLA_PREVIEW_DIR: { value: cwd } }),
  };
  const loading = loadProject({ cwd, env: {}, projectName: name, variables }, { services: [] });
  for (;;) {
    const step = await loading
      .next()
      .catch((error) => expect.unreachable(JSON.stringify(error.reasons)));
    if (step.done === true) return step.value.deployment.project;
  }
}

test('a preview names nothing of production, whatever its file says', async () => {
  const project = await previewOf(`
name: shop
services:
  web:
    build: {context: ., tags: [shop-web:stable], cache_to: [registry.example.com/shop/cache]}
    image: registry.example.com/shop/web
    container_name: shop-web-1
    ports: ["80:80"]
    networks: {shared: {ipv4_address: 10.1.0.2}}
    volumes: ["data:/data", "/srv/uploads:/uploads", "nas:/nas"]
    secrets: [key]
    deploy: {update_config: {order: stop-first}}
    x-prefer-local: true
  worker: {image: "registry.example.com/shop/web:latest", network_mode: host, scale: 5}
  old: {image: "shop-web:stable", scale: 0}
  once: {image: busybox, deploy: {mode: replicated-job}}
jobs:
  report: {image: busybox, triggers: {schedule: ["0 * * * *"]}}
networks: {shared: {name: shop_default, ipam: {config: [{subnet: 10.1.0.0/24}]}}}
volumes:
  data: {name: shop_data, external: true}
  nas: {driver_opts: {type: nfs, device: ":/shop"}}
secrets: {key: {name: shop_key, file: key.txt}}
`);
  const needs = needsOf(project).map(({ kind, value }) => `${kind}=${value.replace(name, 'OWN')}`);
  expect([...new Set(needs)].sort()).toEqual(
    [
      'image=busybox',
      'image=OWN/web',
      'network=OWN_default',
      'network=OWN_shared',
      'secret=OWN_key',
      'volume=OWN_data',
      'volume=OWN_nas',
    ].sort(),
  );
  expect(JSON.stringify(project)).not.toMatch(/registry\.example|"ports"|x-prefer-local|stable/);
  expect(project.services).toMatchObject({
    web: { deploy: { replicas: 1, update_config: { order: 'stop-first' } } },
    worker: { deploy: { replicas: 1 } },
    old: { deploy: { replicas: 0 } },
    once: { deploy: { mode: 'replicated-job' } },
    report: { triggers: { schedule: [expect.anything()] } },
  });
});

const routed = `
services:
  api: {image: api, x-ingress: [{host: API.example.com, port: 1}, {host: api.shop.example.org, port: 1, tls: "off"}]}
  web:
    image: web
    x-ingress:
      - {host: www.example.com, port: 2, redirect_from: [example.com], tls: cert}
      - {host: www.example.com, path: /admin, port: 3, tls: cert, allow: [10.0.0.0/8]}
      - {host: "*.example.com", port: 2, tls: cert}
secrets: {cert: {file: key.txt}}
`;

test('the main host becomes that of the preview, and the others move below it', async () => {
  const routes = Object.values((await previewOf(routed)).services).flatMap((one) => routesOf(one));
  expect(
    routes.map((one) => [one.host + one.path, one.tls.kind, ...one.redirectFrom, ...one.allow]),
  ).toEqual([
    ['api.cart.example.net/', 'auto'],
    ['api.3.cart.example.net/', 'off'],
    ['cart.example.net/', 'auto'],
    ['cart.example.net/admin', 'auto', '10.0.0.0/8'],
    ['*.cart.example.net/', 'internal'],
  ]);
});

test('a host that ends with a dot moves, too', async () => {
  const { services } = await previewOf(
    'services: {web: {image: web, x-ingress: [{host: pay.example.com., port: 1, redirect_from: [example.com]}]}}',
  );
  expect(routesOf(services['web'])).toMatchObject([{ host: 'cart.example.net', redirectFrom: [] }]);
});

test('a preview keeps the password and the pages of its routes', async () => {
  const { services, secrets, configs } = await previewOf(`
services: {web: {image: web, x-ingress: [{host: example.com, port: 1, password: users, pages: {"503": down}}]}}
secrets: {users: {file: key.txt}}
configs: {down: {content: Sorry}}`);
  expect(routesOf(services['web'])).toMatchObject([{ password: 'users', pages: { 503: 'down' } }]);
  expect([secrets, configs]).toMatchObject([{ users: {} }, { down: { content: 'Sorry' } }]);
});

test('without a domain, a preview has no routes', async () => {
  expect(JSON.stringify((await previewOf(routed, '')).services)).not.toContain('x-ingress');
});

test('a writable path stays in a preview with a directory, and is an anonymous volume in an older one', async () => {
  const text = 'services: {web: {image: web, volumes: ["./data:/data"]}}';
  const mountsOf = async (hasDir) => (await previewOf(text, '', hasDir)).services['web'].volumes;
  expect(await mountsOf(true)).toMatchObject([{ type: 'bind' }]);
  expect(await mountsOf(false)).toEqual([{ type: 'volume', target: '/data' }]);
});
