import { type ChildProcess, execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { Ran, World } from './world.ts';

// `flotilla build` as users and scripts use it. `make conformance` tests the instructions.
let world: World;
useWorld((made) => void (world = made));

/** The output of a program in a container of the image. */
async function output(image: string, command: string): Promise<string> {
  const cwd = world.project({
    'compose.yaml': JSON.stringify({ services: { one: { image, command: ['sh', '-c', command] } } }),
  });
  const ran = await world.ok(['compose', 'up', '--no-log-prefix'], { cwd });
  await world.ok(['compose', 'down'], { cwd });
  return ran.stdout.replace(/^Attaching to .*\n/, '');
}

const build = (cwd: string, ...args: string[]): Promise<Ran> => world.run(['build', ...args], { cwd });

describe('a build', () => {
  test('creates a working image; the second one is fully cached and has the same ID', async () => {
    const cwd = world.project({
      Dockerfile: 'FROM busybox\nWORKDIR /app\nCOPY . .\nRUN cat a.txt > b && echo made\n',
      'a.txt': 'hello',
      'node_modules/x': '',
      '.dockerignore': 'node_modules',
    });
    const first = await world.ok(['build', '-t', 'one', '.'], { cwd });
    expect(first.stderr).toMatch(
      /\[4\/4\] RUN cat a\.txt > b && echo made\n#\d+ \d+\.\d{3} made\n#\d+ DONE/,
    );
    expect(first.stderr).toMatch(
      /writing image sha256:\w{64} done\n#\d+ naming to docker.io\/library\/one done/,
    );
    expect(await output('one', 'cat /app/b; ls /app')).toContain('helloDockerfile\na.txt\nb\n');
    const second = await world.ok(['build', '-t', 'two', '.'], { cwd });
    expect(second.stderr.match(/CACHED/g)).toHaveLength(3);
    const quiet = await Promise.all([
      world.ok(['build', '-q', '.'], { cwd }),
      world.ok(['build', '-q', '.'], { cwd }),
    ]);
    expect(new Set(quiet.map((one) => one.stdout)).size).toBe(1);
    expect(first.stderr).toContain(quiet[0]?.stdout.trim());
  });

  test('reads the Dockerfile or the complete context from standard input', async () => {
    expect(
      (await world.ok(['build', '-q', '-t', 'in', '-'], { input: 'FROM busybox\nRUN echo yes > /x\n' }))
        .stdout,
    ).toMatch(/^sha256:[0-9a-f]{64}\n$/);
    expect(await output('in', 'cat /x')).toContain('yes');
    const cwd = world.project({ 'sub/Other': 'FROM busybox\nCOPY f /f\n', f: 'from a tar' });
    const archive = join(cwd, '..', 'context.tar.gz');
    execFileSync('tar', ['czf', archive, '-C', cwd, '.']);
    execFileSync(
      'sh',
      [
        '-c',
        `exec "$0" build -t tarred -f sub/Other - < ${archive}`,
        join(import.meta.dirname, '../../../bin/flotilla'),
      ],
      { env: { ...process.env, ...envOf(world) }, stdio: 'ignore' },
    );
    expect(await output('tarred', 'cat /f')).toContain('from a tar');
  });

  test('reports all errors in a Dockerfile at once with their positions, and runs nothing', async () => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nRUM x\nCOPY --chwon=1 a b\nRUN touch /x\n' });
    const ran = await build(cwd, '-t', 'bad', '.');
    expect(ran.code).toBe(1);
    expect(ran.stderr).toMatch(
      /Dockerfile:2:1: error DOCKERFILE_UNKNOWN_INSTRUCTION.*\n.*FROM busybox\n +2 \| >>> RUM x\n +\| +\^\^\^\n/,
    );
    expect(ran.stderr).toContain('Dockerfile:3:6: error DOCKERFILE_FLAG');
    expect(ran.stderr).toMatch(/\nERROR: dockerfile parse error on line 2: .*\n$/);
    expect((await world.run(['build', '--check', '.'], { cwd })).code).toBe(1);
    expect((await world.ok(['images', '-q', 'bad'])).stdout).toBe('');
  });

  test('that fails reports the step, its last output and its exit code, and creates no image', async () => {
    const cwd = world.project({
      Dockerfile: 'FROM busybox\nRUN echo last words && \\\n  exit 7\nRUN true\n',
    });
    const ran = await build(cwd, '-t', 'broken', '.');
    expect(ran.code).toBe(1);
    expect(ran.stderr).toContain('last words\n------\nDockerfile:2\n');
    expect(ran.stderr).toMatch(
      /\nERROR: ENGINE_BUILD_RUN: process ".*" did not complete successfully: exit code: 7\n$/,
    );
    expect((await world.ok(['images', '-q', 'broken'])).stdout).toBe('');
    expect((await world.ok(['ps', '-aq'])).stdout).toBe('');
  });

  test('does not report steps that wait for a failed stage', async () => {
    const cwd = world.project({
      Dockerfile: 'FROM busybox AS one\nRUN sleep 0.3; false\nFROM busybox\nCOPY --from=one /a /b\n',
    });
    const { code, stderr } = await build(cwd, '.');
    expect([code, stderr.match(/^#\d+ (?:\[.*|ERROR)$/gm)]).toEqual([
      1,
      ['#1 [one 2/2] RUN sleep 0.3; false', '#1 ERROR'],
    ]);
  });

  test('reports steps that another failure stopped as canceled', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox AS one\nRUN sleep 0.5; false\nFROM busybox\nRUN sleep 60\nCOPY --from=one /a /b\n',
    });
    const { stderr } = await build(cwd, '.');
    expect(stderr.match(/(?<=^#\d+ )(?:ERROR|CANCELED)$/gm)?.sort()).toEqual(['CANCELED', 'ERROR']);
  });

  test('needs a context that exists', async () => {
    const { code, stderr } = await build(world.dir, 'nowhere');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/path ".*nowhere" not found/)]);
  });

  test('with SOURCE_DATE_EPOCH always has the same ID', async () => {
    const cwd = world.project({
      Dockerfile: 'FROM busybox\nCOPY a /a\nRUN mkdir /d && date > /dev/null && echo 1 > /d/f\n',
      a: '1',
    });
    const once = async (): Promise<string> =>
      (
        await world.ok(['build', '-q', '--no-cache', '.'], {
          cwd,
          env: { SOURCE_DATE_EPOCH: '1000000000' },
        })
      ).stdout;
    const first = await once();
    writeFileSync(join(cwd, 'a'), '1');
    expect(await once()).toBe(first);
  });
});

describe('lint findings', () => {
  const files = { Dockerfile: 'FROM busybox\nCMD echo hello\n' };

  test('are printed during a build, and fail with --check', async () => {
    const cwd = world.project(files);
    expect((await world.ok(['build', '.'], { cwd })).stderr).toContain(
      'warning: Dockerfile:2: JSONArgsRecommended: ',
    );
    expect((await world.ok(['build', '-q', '.'], { cwd })).stderr).toBe('');
    const check = await build(cwd, '--check', '.');
    expect([check.code, check.stderr]).toEqual([
      1,
      expect.stringMatching(/Dockerfile:2:1: warning DOCKERFILE_LINT: JSONArgs.*\n.*\n +2 \| >>> CMD/),
    ]);
  });

  test('include copied files that .dockerignore excludes, if the Dockerfile requests it', async () => {
    const cwd = world.project({
      Dockerfile: '# check=experimental=all\nFROM busybox\nCOPY secret /\n',
      '.dockerignore': 'secret\n',
      secret: '1',
    });
    const check = await build(cwd, '--check', '.');
    expect([check.code, check.stderr]).toEqual([1, expect.stringContaining('CopyIgnoredFile: ')]);
  });

  test('fail the build if the Dockerfile requests it, before anything runs', async () => {
    const cwd = world.project({ Dockerfile: `# check=error=true\n${files.Dockerfile}` });
    const ran = await build(cwd, '.');
    expect([ran.code, ran.stderr]).toEqual([1, expect.stringContaining('lint violation found')]);
  });
});

describe('the output of a build', () => {
  test('can be a directory, whose files belong to the caller, without device files', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox AS a\nRUN mkdir /out && echo hi > /out/f && chown 7:7 /out/f && mknod /out/d c 1 3 && ln -s /etc /out/l\nFROM scratch\nCOPY --from=a /out /\n',
    });
    await world.ok(['build', '-o', 'there', '.'], { cwd });
    expect(
      execFileSync('stat', ['-c', '%n %F %u', 'there/f', 'there/l'], { cwd, encoding: 'utf8' }),
    ).toBe('there/f regular file 0\nthere/l symbolic link 0\n');
    expect(readdirSync(join(cwd, 'there'))).toEqual(['f', 'l']);
    await world.ok(['build', '-o', 'type=tar,dest=files.tar', '.'], { cwd });
    expect(execFileSync('tar', ['-xOf', 'files.tar', 'f'], { cwd, encoding: 'utf8' })).toBe('hi\n');
    expect((await build(cwd, '-o', 'Dockerfile', '.')).stderr).toContain('CLI_FILE_UNWRITABLE');
  });

  test('can be an archive that can be loaded', async () => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nRUN echo kept > /x\n' });
    await world.ok(['build', '-t', 'archived', '-o', 'type=oci,dest=a.tar', '.'], { cwd });
    await world.ok(['rmi', 'archived']);
    await world.ok(['load', '-i', 'a.tar'], { cwd });
    expect(await output('archived', 'cat /x')).toContain('kept');
  });

  test('is rejected if unsupported, before anything is built', async () => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\n' });
    for (const [flags, answer] of [
      [['--push'], 'a tag is needed'],
      [['-o', 'type=local'], 'dest is required'],
      [['-o', 'type=cacheonly'], 'unknown type'],
      [['-o', 'type=oci,dest=x,compression=zstd'], 'compression is not supported'],
      [['--sbom=true'], '--sbom` is not supported'],
    ] as const)
      expect((await build(cwd, ...flags, '.')).stderr).toContain(answer);
  });
});

describe('the build cache', () => {
  test('can provide files for other stages', async () => {
    const text = (target: string): string =>
      `FROM busybox AS a\nRUN echo one > /x\nFROM busybox\nCOPY --from=a /x ${target}\n`;
    const cwd = world.project({ Dockerfile: text('/y') });
    await world.ok(['build', '.'], { cwd });
    writeFileSync(join(cwd, 'Dockerfile'), text('/z'));
    await world.ok(['build', '-t', 'moved', '.'], { cwd });
    expect(await output('moved', 'cat /z')).toContain('one');
  });

  test('can be passed on in a directory: the image is the same, and nothing runs again', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox AS one\nRUN cat /proc/sys/kernel/random/uuid > /made\nFROM busybox\nCOPY --from=one /made /\n',
    });
    const made = await world.ok(
      ['build', '-q', '-t', 'passed', '--cache-to', 'type=local,dest=cache,mode=max', '.'],
      { cwd },
    );
    await world.ok(['rmi', 'passed']);
    await world.ok(['builder', 'prune', '-af']);
    // It may be from somebody else, and must not replace images.
    const list = join(cwd, 'cache/manifest.json');
    const named = readFileSync(list, 'utf8').replace(/"flotilla-build-cache:[^"]*"/, '"busybox:latest"');
    expect(named).toContain('busybox');
    writeFileSync(list, named);
    const baseIds = async (): Promise<string> =>
      (await world.ok(['images', '-q', '--no-trunc', 'busybox'])).stdout;
    const base = await baseIds();
    const from = ['--cache-from', 'type=local,src=cache'];
    expect((await world.ok(['build', '-q', '-t', 'passed', ...from, '.'], { cwd })).stdout).toBe(
      made.stdout,
    );
    expect((await world.ok(['images'])).stdout).not.toContain('flotilla-build-cache');
    expect(await baseIds()).toBe(base);
    await world.ok(['rmi', 'passed']);
  });

  test('is removed by prune, except for what images need, and the next build succeeds', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox AS tools\nRUN --mount=type=cache,target=/c date +%N > /c/x; head -c 3000000 /dev/urandom > /big\nFROM busybox\nCOPY --from=tools /big /part\n',
    });
    await world.ok(['build', '-t', 'pruned', '.'], { cwd });
    const gone = await world.ok(['builder', 'prune', '-f']);
    expect(gone.stdout).toMatch(
      /^Deleted build cache objects:\n(\S+\n)+\nTotal reclaimed space: 3(\.\d+)?MB\n$/,
    );
    expect(await output('pruned', 'wc -c < /part')).toContain('3000000');
    const again = await world.ok(['build', '-t', 'pruned', '.'], { cwd });
    expect(again.stderr).not.toContain('CACHED');
    await world.ok(['rmi', '-f', 'pruned']);
    await world.ok(['builder', 'prune', '-af']);
    expect((await world.ok(['builder', 'prune', '-af'])).stdout).toBe('Total reclaimed space: 0B\n');
  });
});

describe('compose', () => {
  const shop = `
services:
  web:
    build: {context: ., args: {WHO: "\${WHO:-you}"}, additional_contexts: {base: "service:base"}}
    command: cat /who /base
    depends_on: [base]
  base:
    build: {context: ., dockerfile_inline: "FROM busybox\\nRUN echo based > /base\\n", tags: [shop-base:x]}
    command: "true"
`;
  const files = {
    'compose.yaml': `name: shop${shop}`,
    Dockerfile: 'FROM base\nARG WHO\nRUN echo hello $WHO > /who\n',
  };

  test('up builds missing images; build rebuilds, and up then replaces the containers', async () => {
    const cwd = world.project(files);
    onTestFinished(async () => void (await world.ok(['compose', 'down'], { cwd })));
    const first = await world.ok(['compose', 'up'], { cwd });
    // The exit of `base` can be reported between the lines of `web`.
    expect(first.stdout.match(/(?<=^web-1 +\| ).*/gm)).toEqual(['hello you', 'based']);
    expect(first.stdout).toContain('[web 2/2] RUN echo hello');
    const second = await world.ok(['compose', 'up', '--no-log-prefix'], { cwd });
    expect(second.stdout).not.toContain('[web');
    await world.ok(['compose', 'build', '-q', 'web'], { cwd, env: { WHO: 'all' } });
    expect((await world.ok(['compose', 'up', '--no-log-prefix'], { cwd })).stdout).toContain(
      'hello all',
    );
    const rebuilt = await world.ok(['compose', 'up', '--build', '--no-log-prefix'], { cwd });
    expect(rebuilt.stdout).toContain('hello you');
    expect((await world.ok(['inspect', 'shop-base:x'])).stdout).toContain(
      '"com.docker.compose.service": "base"',
    );
  });

  test('up --no-build names the missing image; a failed build changes nothing', async () => {
    const cwd = world.project({ ...files, 'compose.yaml': `name: other${shop}` });
    expect((await world.run(['compose', 'up', '--no-build'], { cwd })).stderr).toContain(
      'CLI_IMAGE_MISSING: the image other-',
    );
    writeFileSync(join(cwd, 'Dockerfile'), 'FROM base\nRUN exit 4\n');
    const failed = await world.run(['compose', 'up', '-d'], { cwd });
    expect(failed.code).toBe(1);
    expect(failed.stderr).toContain('exit code: 4');
    expect((await world.ok(['compose', 'ps', '-aq'], { cwd })).stdout).toBe('');
  });

  test('an application that is rejected is not built first', async () => {
    const text = `name: refused${shop}`.replace(
      'services:',
      'services:\n  no: {build: {dockerfile_inline: FROM busybox}, isolation: hyperv}',
    );
    const cwd = world.project({ ...files, 'compose.yaml': text });
    const compose = (...args: readonly string[]) => world.run(['compose', ...args], { cwd });
    const isBuilding = /^#\d+ /m;
    const refused = await compose('up', '--build', '-d');
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('CLUSTER_KEY_REFUSED')]);
    expect(refused.stdout).not.toMatch(isBuilding);
    for (const [flags, code] of [
      [['--publish', 'x'], 'CLI_USAGE'],
      [[], 'CLUSTER_KEY_REFUSED: service no: isolation'],
    ] as const) {
      const run = await compose('run', '--build', ...flags, 'no', 'true');
      expect(run.stderr).toContain(code);
      expect(run.stderr).not.toMatch(isBuilding);
    }
  });

  test('only a build without --file suggests it', async () => {
    const cwd = world.project({ x: '' });
    expect((await build(cwd, '.')).stderr).toContain('specify it with --file');
    const named = await build(cwd, '-f', 'none', '.');
    expect(named.stderr).toContain('open none: no such file');
    expect(named.stderr).not.toContain('--file');
  });

  test('an image is pulled if a registry has it, and otherwise built', async () => {
    const cwd = world.project({
      'compose.yaml':
        '{name: named, services: {a: {image: busybox:latest, build: .}, b: {image: "nowhere.invalid/x:1", build: .}}}',
      Dockerfile: 'FROM busybox\nCMD echo built\n',
    });
    const ran = await world.ok(['compose', 'up'], { cwd });
    expect(ran.stdout).toMatch(/^b-1 +\| built$/m);
    expect(ran.stdout).not.toMatch(/^a-1 +\| built$/m);
    await world.ok(['compose', 'down'], { cwd });
  });
});

describe('isolation of builds', () => {
  test('a secret is only available to the step that requests it, and is not stored', async () => {
    const secret = `tell-nobody-${process.pid}`;
    const cwd = world.project({
      Dockerfile:
        'FROM busybox\nRUN --mount=type=secret,id=t,env=T --mount=type=secret,id=t test "$(cat /run/secrets/t)" = "$T" && test -n "$T" && echo ok > /ok\n',
      s: secret,
    });
    await world.ok(['build', '-t', 'secretive', '--secret', 'id=t,src=s', '.'], { cwd });
    expect(await output('secretive', 'cat /ok; ls /run /dev/shm')).not.toMatch(/secrets/);
    const found = execFileSync(
      'sh',
      ['-c', `grep -rl "${secret}" "${world.dir}/root" "${world.dir}/run" || true`],
      { encoding: 'utf8' },
    );
    expect(found).toBe('');
  });

  test('an SSH key file can be used for signing, but does not leave the client', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox\nRUN --mount=type=ssh test -S "$SSH_AUTH_SOCK" && echo "$SSH_AUTH_SOCK" > /sock\n',
    });
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(cwd, '..', 'key')]);
    await world.ok(['build', '-t', 'signed', '--ssh', 'default=../key', '.'], { cwd });
    expect((await build(cwd, '--no-cache', '--ssh', 'default=Dockerfile', '.')).stderr).toContain(
      'OS_SSH_KEY',
    );
  });

  test('no link or path can read files outside of the context', async () => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nCOPY out/passwd /x\n', 'a/b': '' });
    symlinkSync('/etc', join(cwd, 'out'));
    expect((await build(cwd, '.')).stderr).toContain('not found');
    writeFileSync(join(cwd, 'Dockerfile'), 'FROM busybox\nCOPY ../../../etc/passwd /x\n');
    expect((await build(cwd, '.')).stderr).toContain('not found');
    // Nothing is written either: links in the image can't leave its root.
    writeFileSync(
      join(cwd, 'Dockerfile'),
      `FROM busybox\nRUN ln -s ${cwd} /up && ln -s ../../../../../../../..${cwd} /up2\nCOPY a /up/\nCOPY a /up2/\n`,
    );
    expect((await build(cwd, '-t', 'links', '.')).code).toBe(0);
    expect(execFileSync('ls', [cwd], { encoding: 'utf8' })).toBe('Dockerfile\na\nout\n');
  });

  test('killing the daemon during a RUN leaves nothing behind, and the next build succeeds', async () => {
    const cwd = world.project({
      Dockerfile:
        'FROM busybox\nRUN echo 1 > /one\nRUN if [ -e /tmp/x ]; then exit 1; fi; touch /tmp/x; echo begun; sleep 4; echo 2 > /two\n',
    });
    const cut = world.start(['build', '-t', 'cut', '.'], { cwd });
    // NOTE: it may end before the daemon's end is noticed.
    const ended = new Promise((resolve) => cut.on('close', resolve));
    await says(cut, /\d begun/);
    await world.killDaemon();
    expect(await ended).not.toBe(0);
    const again = await world.ok(['build', '-t', 'cut', '.'], { cwd });
    expect(again.stderr).toContain('CACHED');
    expect(await output('cut', 'cat /one /two')).toMatch(/^1\n2\n/);
    expect(await world.leftovers()).toEqual([]);
  });

  test('interrupting a build stops its container', async () => {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nRUN echo begun && sleep 1000\n' });
    const child = world.start(['build', '.'], { cwd });
    await says(child, /\d begun/);
    child.kill('SIGINT');
    expect(await new Promise((resolve) => child.on('close', resolve))).toBe(130);
    await expect.poll(() => world.leftovers(), { timeout: 20_000 }).toEqual([]);
  });
});

async function says(child: ChildProcess, words: RegExp): Promise<void> {
  let text = '';
  await new Promise<void>((resolve) =>
    child.stderr?.on('data', (chunk: Buffer) => words.test((text += chunk.toString())) && resolve()),
  );
}

function envOf({ dir }: World): Readonly<Record<string, string>> {
  return {
    FLOTILLA_ROOT: join(dir, 'root'),
    FLOTILLA_RUN: join(dir, 'run'),
    FLOTILLA_CONFIG: join(dir, 'config.json'),
    HOME: dir,
  };
}
