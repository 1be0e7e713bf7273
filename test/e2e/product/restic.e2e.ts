import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Repository } from '../../../src/os/programs/restic-process.ts';
import * as restic from '../../../src/os/programs/restic.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { condaPrefix, hasMicromamba, needDebian } from '../programs.ts';

// Debian 12's restic and a recent one, against a REST server with its own certificate that can misbehave.
const timeout = 120_000;

const s3Errors = {
  's3-key': [
    403,
    'InvalidAccessKeyId',
    'The AWS Access Key Id you provided does not exist in our records.',
  ],
  's3-b2': [403, 'InvalidAccessKeyId', "The key 'the-id' is not valid"],
  's3-malformed': [403, 'InvalidAccessKeyId', 'Malformed Access Key Id'],
  's3-terse': [403, 'InvalidAccessKeyId', ''],
  's3-new': [404, 'NoSuchBucket', 'The specified bucket does not exist'],
};

function refuseAsS3(bucket, response) {
  const [status, code, message] = s3Errors[bucket];
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
}

describe.for(hasMicromamba ? ['0.14', '0.18'] : ['0.14'])('restic %s', (version) => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-restic-'));
  const source = { dir, name: 'data' };
  const files = new Map<string, Buffer>();
  const locks = (): string[] => [...files.keys()].filter((one) => one.startsWith('/locks/'));
  let mode: 'well' | 'read-only' | 'stalls' | 'fails' = 'well';
  let onLock: (() => void) | null = null;
  let server: ReturnType<typeof createServer>;
  let repository: Repository;

  async function serve(request, response) {
    const [[path], { method }] = [request.url.split('?'), request];
    const body = Buffer.concat(await request.toArray().catch(() => []));
    if (path.startsWith('/s3-')) return refuseAsS3(path.split('/')[1], response);
    if (method === 'POST' || method === 'DELETE') {
      if (mode === 'read-only') return response.writeHead(403).end();
      if (mode !== 'well' && path.startsWith('/data/'))
        return mode === 'fails' && response.writeHead(500).end();
      if (method === 'POST') files.set(path, body);
      else files.delete(path);
      if (path.startsWith('/locks/')) onLock?.();
      return response.end();
    }
    if (path === '/unlisted/keys/') return response.end('[]');
    if (path.endsWith('/'))
      return response.end(
        JSON.stringify(
          [...files.keys()].filter((one) => one.startsWith(path)).map((one) => one.slice(path.length)),
        ),
      );
    const [, from = 0, to] = /=(\d+)-(\d*)/.exec(request.headers.range ?? '') ?? [];
    const part = files.get(path)?.subarray(Number(from), to ? Number(to) + 1 : undefined);
    if (part === undefined) return response.writeHead(404).end();
    return response
      .writeHead(request.headers.range ? 206 : 200, { 'content-length': part.length })
      .end(part);
  }

  beforeAll(async () => {
    await needDebian('restic=restic', 'openssl=openssl');
    const bin = version === '0.14' ? '' : `${await condaPrefix('restic=0.18.1')}/bin:`;
    const request = 'req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=test -addext';
    execFileSync('openssl', [...request.split(' '), 'subjectAltName=IP:127.0.0.1'], {
      cwd: dir,
      stdio: 'ignore',
    });
    const [key, cert] = ['key', 'cert'].map((one) => readFileSync(join(dir, one), 'utf8'));
    server = createServer({ key, cert }, (...call) => void serve(...call)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const variables = {
      PATH: `${bin}/usr/bin:/bin`,
      RESTIC_REPOSITORY: `rest:https://127.0.0.1:${server.address().port}/`,
      RESTIC_PASSWORD: 'correct-horse',
      RESTIC_CACERT_PEM: cert,
    };
    const { signal } = new AbortController();
    repository = {
      variables,
      cacheDir: join(dir, 'cache'),
      clock: realClock,
      signal,
      warn: () => undefined,
    };
    mkdirSync(join(dir, 'data'));
    writeFileSync(join(dir, 'data', 'f'), 'first');
    await restic.openRepository(repository, true);
    await restic.backUp(repository, source, ['test']);
  }, 300_000);
  afterAll(() => {
    server.closeAllConnections();
    server.close();
    rmSync(dir, { recursive: true });
  });

  test('tells damage from a repository that it cannot open', { timeout }, async () => {
    const [path, intact] = [...files].find(([one]) => one.startsWith('/data/'));
    files.set(path, Buffer.from(intact).fill(0, 0, 8));
    expect(await restic.findDamage(repository, '1/1')).toContain('restic check');
    files.set(path, intact);
    const variables = { ...repository.variables, RESTIC_PASSWORD: 'changed' };
    await expect(restic.findDamage({ ...repository, variables }, '1/1')).rejects.toThrow(
      'wrong password',
    );
  });

  test('leaves no lock if it is stopped while it takes that lock', { timeout }, async () => {
    const stop = new AbortController();
    onLock = () => stop.abort(new Error('cancelled'));
    const saving = restic.backUp({ ...repository, signal: stop.signal }, source, ['stopped']);
    await expect(saving).rejects.toThrow('cancelled');
    onLock = null;
    expect(locks()).toEqual([]);
  });

  test(
    'restores past a stale lock without write access, and removes that lock before a backup',
    { timeout },
    async () => {
      const child = spawn('restic', ['check', '--no-cache', `--cacert=${dir}/cert`], {
        env: repository.variables,
      });
      onLock = () => child.kill('SIGKILL');
      await once(child, 'exit');
      onLock = null;
      mode = 'read-only';
      const [snapshot] = await restic.listSnapshots(repository, 'test');
      expect(await restic.sizeOf(repository, snapshot)).toBe(5);
      expect(await restic.leastSpaceFor(repository, snapshot)).toBeGreaterThanOrEqual(5);
      await restic.restoreFiles(repository, snapshot.id, join(dir, 'restored'));
      expect([readFileSync(join(dir, 'restored/data/f'), 'utf8'), locks().length]).toEqual(['first', 1]);
      mode = 'well';
      await restic.openForBackup(repository, false);
      expect(locks()).toEqual([]);
      await restic.forget(repository, [snapshot.id]);
      expect(await restic.listSnapshots(repository, 'test')).toEqual([]);
    },
  );

  test.for([
    ['s3-key', 'AWS_ACCESS_KEY_ID'],
    ['s3-b2', 'AWS_ACCESS_KEY_ID'],
    ['s3-malformed', 'AWS_ACCESS_KEY_ID'],
    ['s3-terse', 'AWS_ACCESS_KEY_ID'],
    ['s3-new', '--init'],
  ])('does not repeat the final answer of bucket %s', async ([bucket, hint]) => {
    const variables = {
      ...repository.variables,
      RESTIC_REPOSITORY: `s3:https://127.0.0.1:${server.address().port}/${bucket}`,
      AWS_ACCESS_KEY_ID: 'the-id',
      AWS_SECRET_ACCESS_KEY: 'the-secret',
    };
    const warnings: string[] = [];
    const opening = restic.openRepository(
      { ...repository, variables, warn: (one) => warnings.push(one) },
      false,
    );
    await expect(opening).rejects.toMatchObject({
      hint: expect.stringContaining(hint),
      isTemporary: false,
    });
    expect(warnings).toEqual([]);
  });

  test('blames the address if a new repository does not list its keys', { timeout }, async () => {
    const RESTIC_REPOSITORY = `${repository.variables.RESTIC_REPOSITORY.replace(/\/$/, '')}/unlisted/`;
    const variables = { ...repository.variables, RESTIC_REPOSITORY };
    await expect(restic.openForBackup({ ...repository, variables }, true)).rejects.toMatchObject({
      message: expect.stringContaining('wrong password'),
      hint: expect.stringContaining('check the address'),
    });
  });

  test('reports repeated requests at once, and gives up when nothing moves', { timeout }, async () => {
    mode = 'fails';
    const warned = new AbortController();
    const watching = {
      ...repository,
      signal: warned.signal,
      warn: (text) => warned.abort(new Error(text)),
    };
    await expect(restic.backUp(watching, source, ['test'])).rejects.toThrow(
      /^restic: Save.*retrying after/,
    );
    mode = 'stalls';
    const clock = { ...realClock, after: (ms, call) => realClock.after(ms / 30, call) };
    await expect(restic.backUp({ ...repository, clock }, source, ['test'])).rejects.toThrow(
      'no progress for 90 seconds',
    );
  });
});
