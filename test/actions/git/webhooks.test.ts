import { createHmac } from 'node:crypto';
import { expect, test } from 'vitest';
import { RunLog } from '../../../src/actions/git/run-log.ts';
import { followedPush, newWebhookSecret, verifyWebhook } from '../../../src/actions/git/webhooks.ts';
import { type GitRun, gitRunsMax, repeatedEnd, withRequest } from '../../../src/model/git.ts';
import { fc } from '../../property.ts';
import { parseGitUrl, submoduleUrl } from '../../../src/model/git-urls.ts';

const nowMs = 1_700_000_000_000;
const secret = newWebhookSecret();
const commit = 'a'.repeat(40);
const event = { ref: 'refs/heads/a/b', after: commit, repository: { default_branch: 'main' } };
const body = Buffer.from(JSON.stringify(event));
const hex = (key: string) => createHmac('sha256', key).update(body).digest('hex');

function standard(key: string, seconds = nowMs / 1000) {
  const signed = createHmac('sha256', Buffer.from(key.slice(6), 'base64')).update(
    `id.${seconds}.${body.toString()}`,
  );
  const signature = `v1,older v1,${signed.digest('base64')}`;
  return { 'webhook-id': 'id', 'webhook-timestamp': String(seconds), 'webhook-signature': signature };
}

const signers: [string, (key: string) => Record<string, string>][] = [
  ['GitHub', (key) => ({ 'x-hub-signature-256': `sha256=${hex(key)}` })],
  ['Gitea', (key) => ({ 'x-gitea-signature': hex(key) })],
  ['Bitbucket', (key) => ({ 'x-hub-signature': `sha256=${hex(key)}` })],
  ['GitLab with a signing token', (key) => standard(key)],
  ['GitLab with a secret token', (key) => ({ 'x-gitlab-token': key })],
];

test.for(signers)(
  'a webhook of %s needs the secret, and is the same delivery whatever else it claims',
  ([, sign]) => {
    const delivery = verifyWebhook({ headers: sign(secret), body }, secret, nowMs);
    const renamed = { ...sign(secret), 'x-github-delivery': 'new', 'x-gitea-delivery': 'new' };
    expect(verifyWebhook({ headers: renamed, body }, secret, nowMs)).toBe(delivery);
    expect(() => verifyWebhook({ headers: sign(newWebhookSecret()), body }, secret, nowMs)).toThrow(
      'signature is wrong',
    );
  },
);

test("the example in GitHub's documentation is accepted", () => {
  const headers = {
    'x-hub-signature-256': 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17',
  };
  expect(
    verifyWebhook({ headers, body: Buffer.from('Hello, World!') }, "It's a Secret to Everybody", 0),
  ).toHaveLength(16);
});

test('a changed body, no signature and an old time are refused', () => {
  for (const headers of [{}, ...signers.slice(0, 4).map(([, sign]) => sign(secret))])
    expect(() => verifyWebhook({ headers, body: Buffer.from('{}') }, secret, nowMs)).toThrow(
      'signature is wrong',
    );
  expect(() =>
    verifyWebhook({ headers: standard(secret, nowMs / 1000 - 301), body }, secret, nowMs),
  ).toThrow('five minutes');
});

test('only a new commit on a branch is a push, as JSON or as a form', () => {
  const settings = { branch: 'a/b' };
  const form = Buffer.from(new URLSearchParams({ payload: body.toString() }).toString());
  expect(followedPush(body, settings)).toEqual({ commit });
  expect(followedPush(form, settings)).toEqual({ commit });
  expect(followedPush(body, {})).toBeNull();
  expect(followedPush(body, { tags: '*' })).toBeNull();
  for (const other of [
    { zen: 'ping' },
    { ...event, ref: 'refs/tags/a/b' },
    { ...event, after: '0'.repeat(40) },
    null,
  ])
    expect(followedPush(Buffer.from(JSON.stringify(other)), settings)).toBeNull();
});

test('Gitea signs the field of a form, and GitHub the whole form', () => {
  const form = Buffer.from(new URLSearchParams({ payload: body.toString() }).toString());
  const whole = createHmac('sha256', secret).update(form).digest('hex');
  const [gitea, github] = [
    { 'x-gitea-signature': hex(secret) },
    { 'x-hub-signature-256': `sha256=${whole}` },
  ];
  const delivery = verifyWebhook({ headers: gitea, body: form }, secret, nowMs);
  expect(verifyWebhook({ headers: github, body: form }, secret, nowMs)).toBe(delivery);
  // A field that is not signed does not make a replay a new delivery.
  const longer = Buffer.from(`${form.toString()}&more=1`);
  expect(verifyWebhook({ headers: gitea, body: longer }, secret, nowMs)).toBe(delivery);
});

test('a push to Bitbucket has all its branches and tags, but no deletions', () => {
  const moved = (type: string, name: string) => ({ new: { type, name, target: { hash: commit } } });
  const changes = [moved('tag', 'v1'), { new: null }, moved('branch', 'dev'), moved('branch', 'main')];
  const pushed = Buffer.from(JSON.stringify({ push: { changes } }));
  for (const branch of ['dev', 'main']) expect(followedPush(pushed, { branch })).toEqual({ commit });
  expect(followedPush(pushed, { branch: 'v1' })).toBeNull();
  expect(followedPush(pushed, { tags: 'v*' })).toEqual({ commit: undefined });
});

test('only the URL of a server is a repository', () => {
  const good = [
    'https://a.example/t/r.git',
    'ssh://git@a.example:22/r',
    'git@a.example:t/r.git',
    'git://a.example/r',
  ];
  expect(good.map(parseGitUrl)).toMatchObject(good.map(() => ({ value: { host: 'a.example' } })));
  const bad = [
    'file:///srv/r',
    '/srv/r',
    '../r',
    'ext::sh',
    '-u@a:b',
    'ssh://-oX/r',
    'https://u:p@a.example/r',
  ];
  expect(
    [...bad, 'https://a.example\\@b.example/r', 'https://a.example/r x'].filter(
      (one) => parseGitUrl(one).ok,
    ),
  ).toEqual([]);
});

test('a relative submodule stays on the server', () => {
  expect(submoduleUrl('https://a.example/t/r.git', '../l.git')).toBe('https://a.example/t/l.git');
  expect(submoduleUrl('git@a.example:t/r.git', '../../../../l.git')).toBe('git@a.example:l.git');
});

test('at most one run waits, for the newest commit, and it stays forced', async () => {
  const step = fc.constantFrom('push', 'poll', 'sync', 'begin');
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      let runs: GitRun[] = [];
      let isSynced = false;
      for (const [index, trigger] of steps.entries()) {
        isSynced = trigger === 'sync' || (isSynced && trigger !== 'begin');
        if (trigger === 'begin') runs = runs.map((one) => ({ ...one, state: 'running' }));
        else {
          runs = withRequest(runs, { trigger, commit: `${index}`, createdMs: 0 });
          expect(runs.filter((one) => one.state === 'waiting')).toMatchObject([{ commit: `${index}` }]);
          expect(runs[0]?.trigger === 'sync').toBe(isSynced);
        }
        expect(runs.length).toBeLessThanOrEqual(gitRunsMax);
      }
    }),
  );
});

test('another push of a commit that has failed is a failure, too', () => {
  const after = (state: GitRun['state'], found: string) =>
    repeatedEnd(
      [
        { number: 2, trigger: 'push', state: 'running', commit: found, createdMs: 0 },
        { number: 1, trigger: 'push', state, commit, createdMs: 0, message: 'no' },
      ],
      found,
    );
  expect(after('failed', commit)).toEqual({ state: 'failed', message: 'no' });
  expect(after('deployed', commit)).toEqual({ state: 'unchanged' });
  expect(after('unchanged', commit)).toEqual({ state: 'unchanged' });
  expect([after('superseded', commit), after('failed', 'b'.repeat(40))]).toEqual([null, null]);
});

test('a log hides secrets, and only keeps its end', () => {
  const log = new RunLog({ token: 'a-token', secrets: { KEY: 'first line\nsecond line' } });
  for (let count = 0; count < 20_000; count += 1) log.add(`line ${count}`);
  log.add('a-token and second line');
  expect(log.from(20_000)).toEqual({ lines: ['*** and ***'], next: 20_001 });
  expect(log.from(0).lines.length).toBeLessThanOrEqual(10_000);
  expect(log.tail()).toMatch(/^\(earlier lines are not kept\)\nline \d+\n/);
});
