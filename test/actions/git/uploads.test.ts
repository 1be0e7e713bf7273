import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { receiveUpload } from '../../../src/actions/git/uploads/receive-upload.ts';
import { readCheckout } from '../../../src/deploy/upload/read-checkout.ts';
import { repeatedEnd, requestAfterPoll, runAfterUpdate, withRequest } from '../../../src/model/git.ts';
import { changeBetween } from '../../../src/model/uploads.ts';
import { cacheDirOf } from '../../../src/os/cache-dir.ts';
import { packFiles } from '../../../src/os/paths/file-stream.ts';
import { emptyDigest, sha256Of } from '../../../src/os/paths/project-entries.ts';
import { realClock } from '../../../src/os/real-clock.ts';

let top, laptop, server, env;
beforeEach(() => {
  top = mkdtempSync(join(tmpdir(), 'uploads-'));
  [laptop, server] = [join(top, 'laptop'), join(top, 'server')];
  for (const dir of [laptop, server]) mkdirSync(dir);
  env = { PATH: process.env['PATH'], HOME: top };
  writeFileSync(
    join(top, '.gitconfig'),
    '[user]\nname=Team\nemail=t@example.com\n[protocol]\nallow=always',
  );
});
afterEach(() => {
  rmSync(`${cacheDirOf(env)}/digests/${sha256Of(`sha1:${laptop}`)}`, { force: true });
  rmSync(top, { recursive: true });
});

const sh = (script: string, cwd = laptop) =>
  execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
const namesOf = ({ groups }) => groups.flatMap((one) => one.entries.map(({ name }) => name)).sort();
const committed = 'git init -q; git add -A; git commit -qm Start';

/** Plays the command's part, and returns the names of the files that have travelled. */
async function upload(
  pack = (change, contents) => packFiles(laptop, JSON.stringify(change), change.written, contents),
) {
  const { groups, contents } = await readCheckout(laptop, env);
  const [theirs, ours, { signal }] = [[], [], new AbortController()];
  const sender = {
    request: { groups: groups.map((one) => one.digest) },
    signal,
    deliver: undefined,
    tell: async (event) => {
      if (event.kind === 'files-wanted')
        return sender.deliver(pack(changeBetween(theirs, ours), contents));
      theirs.push(...event.entries);
      ours.push(...groups[event.number].entries);
    },
  };
  await receiveUpload(
    sender,
    { dir: server, scratchDir: join(top, 'kept') },
    { clock: realClock, signal },
  );
  return changeBetween(theirs, ours).written.map((one) => one.name);
}

test.for([1, 2, 3])('after any edits, the server has the same files (seed %i)', async (seed) => {
  let state = seed;
  const pick = (all) => all[(state = (state * 48_271) % 2_147_483_647) % all.length];
  const listing = "find . -mindepth 1 -printf '%p %y %m %l\\n' -type f -exec cksum {} + | sort";
  sh('touch stays');
  for (let round = 0; round < 12; round += 1) {
    for (let edit = 0; edit < 4; edit += 1) {
      const parts = Array.from({ length: pick([1, 2, 3]) }, () => pick(['a', 'b c', 'ü\n']));
      const path = join(laptop, ...parts);
      rmSync(join(laptop, parts[0]), { recursive: true, force: true });
      mkdirSync(dirname(path), { recursive: true });
      pick([
        () => writeFileSync(path, 'x'.repeat(pick([0, 1, 300_000])), { mode: pick([0o644, 0o755]) }),
        () => symlinkSync(pick([top, '..', 'a']), path),
        () => undefined,
      ])();
    }
    sh('find . -type d -empty -delete; chmod -R go=u-w .');
    await upload();
    expect(sh(listing, server)).toBe(sh(listing));
  }
  expect(readdirSync(top).filter((one) => !one.startsWith('.'))).toEqual(['kept', 'laptop', 'server']);
});

test('only changed files travel', async () => {
  sh('touch $(seq 600)');
  expect(await upload()).toHaveLength(600);
  expect(await upload()).toEqual([]);
  sh('echo >17');
  expect(await upload()).toEqual(['17']);
});

const file = (name, sizeBytes = 0) => ({ name, kind: 'file', digest: emptyDigest, sizeBytes });
test.for([
  ['a parent', [file('../x')], 'not a path inside'],
  ['an absolute path', [file('/x')], 'not a path inside'],
  ['another spelling', [file('./up/x')], 'not a path inside'],
  ['a file below an earlier link', [file('up/x')], 'below a file or a link'],
  [
    'a file below a new link',
    [{ ...file('l'), kind: 'link', digest: '..' }, file('l/x')],
    'below a file',
  ],
  ['one name twice', [{ ...file('l'), kind: 'link', digest: '../x' }, file('l')], 'twice'],
  ['too many bytes', [file('x', 2 ** 30), file('y', 9)], '9B too much: the limit is 1GiB'],
  ['a long name', [file(`${'ü'.repeat(128)}/x`)], 'a name of more than 255 bytes'],
  ['too many values', Array(250_000).fill({}), 'more than 250000 values'],
  ['too many files', Array.from({ length: 100_000 }, (_, n) => file(`${n}`)), 'more than 100000 files'],
] as const)('the server refuses %s before it writes', async ([, written, message]) => {
  sh('ln -s .. up');
  await upload();
  sh('touch new');
  await expect(
    upload(() => packFiles(laptop, JSON.stringify({ removed: [], written }), [])),
  ).rejects.toThrow(message);
  expect(readdirSync(server)).toEqual(['up']);
  expect(readdirSync(top)).not.toContain('x');
});

test('an edit during the upload fails it, and so does a stream that ends early', async () => {
  sh('echo one >a');
  const edited = (change) => {
    sh('echo two >a');
    return packFiles(laptop, JSON.stringify(change), change.written);
  };
  await expect(upload(edited)).rejects.toThrow('a has changed while it was being sent');
  await expect(upload(() => Readable.from([Buffer.from([0x1f, 0x8b])]))).rejects.toThrow(
    'have not arrived',
  );
});

const secrets = "echo A=1 >.env; printf 'SQLite format 3\\0' >dev.db";
test.for([
  ['no Git', `touch a; ${secrets}`, ['a'], undefined],
  ['only .gitignore', `echo b >.gitignore; touch a b; ${secrets}`, ['.gitignore', 'a'], undefined],
  ['no commit', 'git init -q; touch a', ['a'], undefined],
  [
    'ignored and private files',
    `echo b >.gitignore; touch b; ${committed}; ${secrets}`,
    ['.gitignore'],
    false,
  ],
  ['committed private files', `${secrets}; ${committed}`, ['.env', 'dev.db'], false],
  ['a new file', `touch a; ${committed}; mkdir d; touch d/b`, ['a', 'd/b'], true],
  ['a deleted file', `touch a b; ${committed}; rm b`, ['a'], true],
  [
    'a link in place of a directory',
    `mkdir d; touch d/a; ${committed}; mv d ..; ln -s ../d`,
    ['d'],
    true,
  ],
  [
    'a submodule',
    `(cd ../server; touch a; ${committed}); git init -q; git submodule -q add ../server s; ${committed}`,
    ['.gitmodules', 's/a'],
    false,
  ],
] as const)('what is sent with %s', async ([, script, names, hasChanges]) => {
  sh(script);
  const found = await readCheckout(laptop, env);
  expect([namesOf(found), found.head?.hasChanges]).toEqual([names, hasChanges]);
});

test.for([
  [':', 'has no files'],
  ['mkdir videos; truncate -s 2G videos/a', 'videos (1 file, 2GiB)'],
  ['touch a; echo nonsense >.git', "Git can't say"],
  [`mkdir d; touch a d/b; ${committed}; git sparse-checkout set e`, 'lacks d/b'],
  [
    `echo 'version https://git-lfs.github.com/spec/v1' >a; touch .gitattributes; ${committed}; echo 'a filter=lfs' >.gitattributes`,
    'Git LFS',
  ],
])('a checkout is refused after: %s', async ([script, message]) => {
  sh(script);
  await expect(readCheckout(laptop, env)).rejects.toThrow(message);
});

const sent = {
  trigger: 'sync',
  commit: 'b',
  createdMs: 0,
  upload: { id: '1', tree: 't', of: 'commit' },
};
const pushed = { trigger: 'push', commit: 'a', createdMs: 0 };

const nested = `touch b; mkdir n; (cd n; touch a; ${committed}); ${committed}`;
const withSubmodule = `(cd ../server; touch a; ${committed}); git submodule -q add ../server s; ${committed}; git submodule -q deinit s`;

test.for([
  ['a repository that was added by mistake', `${nested}; rm -rf n; mkdir n`, ['b']],
  [
    'a submodule that is never updated',
    `git init -q; ${withSubmodule}; git config -f .gitmodules submodule.s.update none`,
    ['.gitmodules'],
  ],
])('a clone is sent without %s', async ([, script, names]) => {
  sh(script);
  expect(namesOf(await readCheckout(laptop, env))).toEqual(names);
});

test.for([
  ['files below a link to a commit', `${nested}; rm -rf n/.git`, 'n/a'],
  ['a missing submodule', `${nested}; ${withSubmodule}; rm -rf n; mkdir n`, 's/a'],
])('the hint helps with %s', async ([, script, name]) => {
  sh(script);
  const error = await readCheckout(laptop, env).catch((thrown) => thrown);
  expect(error.code).toBe('CLI_CHECKOUT');
  sh(error.hint);
  expect(namesOf(await readCheckout(laptop, env))).toContain(name);
});

test('uploads are neither merged nor replaced', () => {
  const runs = [pushed, sent, sent, pushed].reduce(withRequest, []);
  expect(runs.map((one) => one.state)).toEqual(['waiting', 'waiting', 'waiting', 'superseded']);
});

test.for([{ state: 'deployed' }, { state: 'failed' }, { state: 'superseded', releaseId: 'r' }])(
  'only a new push replaces uploads, after a push that was $state',
  (end) => {
    let runs = [{ ...pushed, number: 1, ...end }];
    for (let count = 0; count < 15; count += 1) {
      runs = withRequest(runs, sent);
      expect(requestAfterPoll(runs, 'a')).toBeNull();
      runs[0].state = 'deployed';
    }
    expect(runs).toHaveLength(10);
    expect(runAfterUpdate(runs, { change: 'content', isPaused: false })).toHaveProperty('reason');
    // As after `git resume`.
    const repeated = [{ ...pushed, number: 17, ...repeatedEnd(runs, 'a') }, ...runs];
    expect(runAfterUpdate(repeated, { change: 'content', isPaused: false })).toHaveProperty('reason');
    expect(requestAfterPoll(runs, 'c')).toEqual({ trigger: 'poll', commit: 'c' });
  },
);

const allFiles = "find . -name .git -prune -o -printf '%p %y %m %l\\n' -type f -exec cksum {} + | sort";

test.for(['.', 'app'])(
  "a clean commit arrives in %s as a clone has it, whatever the laptop's Git is set to",
  async (dir) => {
    sh(`mkdir app; cd app; echo a >'a "ü".txt'; echo b >run; chmod +x run; echo c >c.bat; ln -s run link
    echo '*.bat eol=crlf' >.gitattributes; printf 'd\\r\\n' >dos; cd ..; ${committed}; git clone -q . ../clone
    git config core.autocrlf true; git config core.fileMode false; git config core.symlinks false
    rm app/a* app/run app/link; git checkout -q .; chmod -x app/run; chmod +x app/dos`);
    laptop = join(laptop, dir);
    await upload();
    expect(sh(allFiles, server)).toBe(sh(allFiles, join(top, 'clone', dir)));
    expect(await readCheckout(laptop, env)).toMatchObject({
      head: { hasChanges: false },
      warnings: [expect.stringMatching(/git update-index --chmod=\+x -- (app\/)?dos$/)],
    });
  },
);

test('on a disk that shows every file as executable, only scripts are named for their x bit', async () => {
  sh(
    `echo a >page; echo '#!/bin/sh' >run; ${committed}; git config core.fileMode false; chmod +x page run`,
  );
  expect((await readCheckout(laptop, env)).warnings).toEqual([expect.stringMatching(/ -- run$/)]);
});

test.for(['skip-worktree', 'assume-unchanged'])(
  'an edit under --%s travels, is named, and counts',
  async (flag) => {
    sh(`echo live >a; echo b >b; ${committed}; git update-index --${flag} a b; echo mine >a`);
    await upload();
    expect(sh('cat a', server)).toBe('mine\n');
    expect(await readCheckout(laptop, env)).toMatchObject({
      head: { hasChanges: true },
      warnings: [expect.stringMatching(/: a$/)],
    });
  },
);

test.for([
  ['git-crypt', false],
  ['lfs', false],
  ['mine', true],
] as const)('a file of the filter %s stays as it is on the disk', async ([filter, hasChanges]) => {
  sh(
    `git config --global filter.${filter}.clean 'tr a-z A-Z'; echo 'a filter=${filter}' >.gitattributes; echo plain >a; ${committed}`,
  );
  await upload();
  expect([sh('cat a', server), (await readCheckout(laptop, env)).head.hasChanges]).toEqual([
    'plain\n',
    hasChanges,
  ]);
});

test('a name arrives in the form in which Git lists it', async () => {
  const [parts, composed] = ['e\u0301', '\u00e9'];
  sh(`echo a >${parts}; git init -q`);
  writeFileSync(
    join(top, 'git'),
    `#!/bin/sh\n${sh('command -v git').trim()} "$@" | sed s/${parts}/${composed}/`,
    { mode: 0o755 },
  );
  env.PATH = `${top}:${env.PATH}`;
  await upload();
  expect(sh(`cat ${composed}`, server)).toBe('a\n');
});

test('untracked files are named, and ignored ones only travel if they are included', async () => {
  sh(`mkdir -p www/dist new; echo dist >.gitignore; touch www/a www/dist/b www/dist/.env; ${committed}`);
  const included = await readCheckout(laptop, env, ['www/dist']);
  expect([namesOf(included), included.head.hasChanges]).toEqual([
    ['.gitignore', 'www/a', 'www/dist/b'],
    true,
  ]);
  // Another clone has the tracked files of a path, but not the built ones.
  await expect(readCheckout(laptop, env, ['www/dist', 'new'])).rejects.toMatchObject({
    hint: expect.stringContaining("--include '' --include www/dist"),
  });
  for (const path of ['gone', 'www/a', '../server', '.git'])
    await expect(readCheckout(laptop, env, [path])).rejects.toThrow('--include');
  sh('touch www/dump.sql new/a new/b');
  expect((await readCheckout(laptop, env)).warnings[0].split(/[:,] /).slice(-2).sort()).toEqual([
    'new',
    'www/dump.sql',
  ]);
});
