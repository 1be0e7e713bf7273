import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { reportedRuns, stateOf } from '../../../src/actions/git/statuses/commit-status.ts';
import {
  postStatus,
  statusRequests,
  statusTargetOf,
} from '../../../src/actions/git/statuses/git-hosts.ts';
import { StatusReporter } from '../../../src/actions/git/statuses/status-reporter.ts';
import { isFinal } from '../../../src/base/failure.ts';
import { noProxies } from '../../../src/os/outbound/proxy-rules.ts';

const commit = 'a'.repeat(40);
const link = 'https://ui.example.com/log';
const status = {
  commit,
  ref: 'main',
  name: 'flotilla/shop',
  state: 'failed',
  description: 'x'.repeat(200),
  link,
};
const common = { description: `${'x'.repeat(139)}…`, target_url: link };

// The requests follow "Create a commit status" in GitHub's reference, and "Set the pipeline status" in GitLab's.
test('GitHub and GitLab get the requests that they document', () => {
  expect(statusRequests('https://github.com/acme/shop', status)).toEqual([
    {
      kind: 'github',
      url: `https://api.github.com/repos/acme/shop/statuses/${commit}`,
      body: { ...common, state: 'failure', context: 'flotilla/shop' },
    },
  ]);
  expect(statusRequests('https://gitlab.com/acme/web/shop', status)).toEqual([
    {
      kind: 'gitlab',
      url: `https://gitlab.com/api/v4/projects/acme%2Fweb%2Fshop/statuses/${commit}`,
      body: { ...common, state: 'failed', name: 'flotilla/shop', ref: 'main' },
    },
  ]);
});

test.for([
  [{ url: 'https://a.example/t/r.git/', token: 'one' }, 'https://a.example/t/r one'],
  [{ url: 'git@a.example:t/r.git', statusToken: 'two' }, 'https://a.example/t/r two'],
  [{ url: 'ssh://git@a.example:2222/t/r', statusToken: 'two' }, 'https://a.example/t/r two'],
  [
    { url: 'git@a.example:t/r', statusUrl: 'http://b.example:3000/t/r', statusToken: 'two' },
    'http://b.example:3000/t/r two',
  ],
  [{ url: 'https://a.example/t/r', token: 'one', statusUrl: 'https://b.example/t/r' }, null],
  [{ url: 'https://a.example/t/r' }, null],
  [{ url: 'https://a.example/t/r', token: 'one', reportsStatus: undefined }, null],
])('the statuses of %o go to %s', ([settings, expected]) => {
  const target = statusTargetOf({ reportsStatus: true, ...settings });
  expect(target && `${target.page} ${target.token}`).toBe(expected);
});

test('a commit has the state of its newest run that has fetched it and was not stopped', () => {
  const runs = [
    { commit: 'e', state: 'waiting' },
    { commit: 'd', state: 'failed', ending: 'unreachable' },
    { commit: 'c', state: 'superseded', subject: '' },
    { commit: 'b', state: 'running', subject: '' },
    { commit: 'b', state: 'failed', subject: '' },
    { commit: 'a', state: 'failed', ending: 'cancelled', subject: '' },
    { commit: 'a', state: 'unchanged', subject: '' },
    { commit: 'a', state: 'deployed', subject: '' },
  ];
  expect(reportedRuns(runs).map((one) => `${one.commit} ${stateOf(one)}`)).toEqual([
    'c stopped',
    'b running',
    'a deployed',
  ]);
});

/** Posts to a server that has one API, and answers 404 elsewhere. */
async function postTo(
  api: string,
  code: number,
  { headers = {}, body = '', path = '/acme/shop', movedTo = '' } = {},
) {
  const server = createServer((request, response) => {
    const isKnown = request.url.startsWith(api) && request.headers.authorization === 'Bearer secret';
    if (!isKnown && movedTo !== '') return void response.writeHead(307, { location: movedTo }).end();
    response.writeHead(isKnown ? code : 404, isKnown ? headers : {}).end(isKnown ? body : '');
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const target = { page: `http://127.0.0.1:${server.address().port}${path}`, token: 'secret' };
  const parts = { proxies: noProxies, clock: { nowMs: () => 0 } };
  return postStatus(parts, target, status, AbortSignal.timeout(20_000)).catch(
    (error) => `${isFinal(error) ? 'final' : 'later'}: ${error.message}`,
  );
}

test('the kind of a self-hosted server is found out', async () => {
  expect(await postTo('/api/v1/repos/acme/shop/', 201)).toBe('gitea');
  expect(await postTo('/api/v4/projects/acme%2Fshop/', 201)).toBe('gitlab');
  expect(await postTo('/api/v3/repos/acme/shop/', 201)).toBe('github');
  expect(await postTo('/api/v4/', 400, { body: 'Cannot transition status via :run' })).toBe('gitlab');
});

test('GitLab is found below a path, and with nested groups', async () => {
  const path = '/code/acme/web/shop';
  expect(await postTo('/code/api/v4/projects/acme%2Fweb%2Fshop/', 201, { path })).toBe('gitlab');
  expect(await postTo('/api/v4/projects/code%2Facme%2Fweb%2Fshop/', 201, { path })).toBe('gitlab');
});

test('the redirect of a renamed repository is followed, but only on the same server', async () => {
  expect(await postTo('/repositories/7/', 201, { movedTo: '/repositories/7/statuses' })).toBe('gitea');
  expect(await postTo('/none', 201, { movedTo: '/circle' })).toMatch(/^final: .* status 307/);
  const other = createServer(() => expect.unreachable()).listen(0, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const movedTo = `http://127.0.0.1:${other.address().port}/`;
  expect(await postTo('/none', 201, { movedTo })).toMatch(/^final: .* status 307/);
});

test('only a busy host is asked again', async () => {
  expect(await postTo('/api/v4/', 502)).toMatch(/^later/);
  expect(await postTo('/api/v4/', 409)).toMatch(/^later/);
  expect(await postTo('/api/v3/', 403, { headers: { 'retry-after': '5' } })).toMatch(/^later/);
  expect(await postTo('/api/v4/', 403)).toMatch(/^final: the token may not set statuses/);
  expect(await postTo('/none', 201)).toMatch(/^final: .* is not GitHub, GitLab or Gitea/);
});

test('a status links to the output of its run, or to its deployed preview', async () => {
  const bodies = [];
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      bodies.push(body);
      response.writeHead(201).end();
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}/acme/shop.git`;
  const source = { settings: { url, token: 'secret', reportsStatus: true } };
  const preview = 'shop_git-preview-cart';
  const runs = [
    { number: 2, commit: 'b', subject: '', state: 'failed', message: 'private' },
    { number: 1, commit: 'a', subject: '', state: 'deployed' },
  ];
  const route = { host: 'cart.example.com', port: 80 };
  const parts = {
    proxies: noProxies,
    clock: { nowMs: () => 0 },
    daemon: { git: { uiOrigin: () => 'https://ui.example.com' } },
    proxy: { settings: { httpPort: 80, httpsPort: 443 } },
    queries: {
      record: () => ({ value: runs }),
      services: () => [{ desired: 'running', spec: { 'x-ingress': [route] } }],
    },
  };
  const reporter = new StatusReporter(parts, () =>
    ['shop', preview].map((project) => ({ project, source })),
  );
  const controller = reporter.controller(() => true);
  for (const report of controller.due()) await controller.run(report, AbortSignal.timeout(20_000));
  const page = 'https://ui.example.com/applications/shop/repository';
  expect(bodies.map((one) => `${one.context} ${one.target_url}`)).toEqual([
    `flotilla/shop ${page}?run=2`,
    `flotilla/shop ${page}?run=1`,
    `flotilla/shop/preview ${page}?run=2&of=${preview}`,
    'flotilla/shop/preview https://cart.example.com',
  ]);
  expect(JSON.stringify(bodies)).not.toContain('private');
  expect(controller.due()).toEqual([]);
});
