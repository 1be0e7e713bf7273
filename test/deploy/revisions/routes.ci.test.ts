import { rmSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { assignmentOf } from '../../cluster/assignment-of.ts';
import { passwordLines } from '../../ingress/routed.ts';
import { directory, rig } from './rig.ts';

vi.setConfig({ testTimeout: 120_000 });

const files = {
  'compose.yaml': `
services:
  web:
    image: web
    x-ingress:
      - host: shop.example.org
        port: 3000
        password: users
        rate_limit: 600/m
        compress: true
        headers: {Strict-Transport-Security: max-age=31536000, X-Price: "$$5", Server: ""}
        pages: {"503": sorry, maintenance: soon}
      - {host: shop.example.org, port: 3000, path: /admin, allow: [192.0.2.7]}
      - {host: "*.example.org", port: 3000, dns: {provider: digitalocean, secret: dns}}
secrets:
  users: {file: users.htpasswd}
  dns: {file: dns.env}
configs:
  sorry: {file: pages/sorry.html}
  soon: {content: <h1>Soon</h1>}
`,
  'users.htpasswd': passwordLines.join('\n'),
  'dns.env': 'DO_AUTH_TOKEN=token\n',
  'pages/sorry.html': '<h1>$SORRY é</h1>',
};

async function deployed() {
  const shop = rig();
  const cwd = directory(files);
  await shop.up({ cwd });
  rmSync(cwd, { recursive: true });
  return { shop, routed: () => assignmentOf(shop.world.view, 'node1').routed?.[0] };
}

test.for(['edit', 'again', 'exportAndUp'] as const)(
  'routes with all their keys and files have an empty plan after `%s`',
  async (way) => {
    const { shop, routed } = await deployed();
    const before = routed();
    expect(before).toMatchObject({
      pages: { sorry: '<h1>$SORRY é</h1>' },
      logins: { users: { length: 3 } },
    });
    await shop[way]();
    expect(shop.state.plans.at(-1)).toEqual({
      objects: [],
      services: [],
      steps: [],
      unchanged: ['web'],
    });
    expect(routed()).toEqual(before);
  },
);

test('an edited header reaches the proxy, keeps the users, and replaces no container', async () => {
  const { shop, routed } = await deployed();
  await shop.edit((text) => text.replace('5", Server', '6", Server'));
  expect(shop.state.plans.at(-1).steps).toEqual([]);
  expect(routed()?.logins?.['users']).toHaveLength(3);
  expect(routed()?.routes.map((one) => one.headers?.['X-Price'])).toEqual(['$6', '$6', undefined]);
});
