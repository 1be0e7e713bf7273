import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import type { ExecOptions } from '../../../src/engine/engine.ts';
import { engine, exec, plainExec, started, until } from './running-engine.ts';
import { newId } from './setup.ts';

describe('exec', () => {
  test("reports an exit code and a coded error for a program that can't be executed, without the runtime's messages", async () => {
    const id = await started({});
    await exec(id, [
      'sh',
      '-c',
      'printf "#!/no/shell\\n" > /tmp/script; chmod +x /tmp/script; printf "\\0\\0" > /tmp/data; chmod +x /tmp/data',
    ]);
    const rows: readonly (readonly [
      Partial<ExecOptions> & { readonly argv: readonly string[] },
      number,
      string,
    ])[] = [
      [{ argv: ['no-such-program'] }, 127, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['/no/such/program'] }, 127, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['/tmp/script'] }, 127, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['/etc/passwd'] }, 126, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['/etc'] }, 126, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['/tmp/data'] }, 126, 'ENGINE_COMMAND_NOT_FOUND'],
      [{ argv: ['ls'], workingDir: '/no/such/folder' }, 127, 'ENGINE_CONTAINER_SPEC'],
      [{ argv: ['no-such-program'], tty: true }, 127, 'ENGINE_COMMAND_NOT_FOUND'],
    ];
    for (const [options, code, error] of rows) {
      const session = await engine.containers.exec(id, {
        ...plainExec,
        ...options,
      });
      let text = '';
      session.onOutput((_, chunk) => void (text += Buffer.from(chunk).toString()));
      expect([options.argv, await session.exitCode, session.failure()?.code, text]).toEqual([
        options.argv,
        code,
        error,
        '',
      ]);
    }
    // A program can print the same message and exit with the same code.
    const own = await engine.containers.exec(id, {
      argv: ['sh', '-c', 'echo "exec: no such file or directory" >&2; exit 127'],
      ...plainExec,
    });
    let text = '';
    own.onOutput((_, chunk) => void (text += Buffer.from(chunk).toString()));
    expect([await own.exitCode, own.failure(), text]).toEqual([
      127,
      null,
      'exec: no such file or directory\n',
    ]);
  });

  // The runtime writes the process ID later than the first output.
  test('an aborted command ends, even if it has just started', async () => {
    const id = await started({});
    for (let round = 0; round < 10; round += 1) {
      const abort = new AbortController();
      const session = await engine.containers.exec(id, {
        argv: ['sh', '-c', 'echo; exec sleep 60'],
        ...plainExec,
        signal: abort.signal,
      });
      session.onOutput(() => (abort.abort(), undefined));
      await session.exitCode;
    }
  }, 20_000);

  test("does not delay the program's own output, even if it looks like an error of the runtime", async () => {
    const id = await started({});
    for (const words of ['error: exec: file not found', 'exec sh: no such file or directory', 'plain']) {
      const abort = new AbortController();
      const session = await engine.containers.exec(id, {
        argv: ['sh', '-c', `echo "${words}" >&2; sleep 60`],
        ...plainExec,
        signal: abort.signal,
      });
      const first = await new Promise<string>((resolve) =>
        session.onOutput((_, chunk) => void resolve(Buffer.from(chunk).toString())),
      );
      expect(first).toBe(`${words}\n`);
      abort.abort();
      await session.exitCode;
    }
  }, 20_000);

  test('returns output and exit codes', async () => {
    const id = await started({});
    expect(await exec(id, ['sh', '-c', 'echo a; echo b >&2; exit 5'])).toEqual({
      stdout: 'a\n',
      stderr: 'b\n',
      code: 5,
    });
    expect((await exec(id, ['sh', '-c', 'exit 255'])).code).toBe(255);
  });

  // `nginx -t` does this with its error log, and many scripts do.
  test('lets the command open /dev/stdout and /dev/stderr', async () => {
    const id = await started({});
    expect(await exec(id, ['sh', '-c', 'echo a > /dev/stdout; echo b > /dev/stderr'])).toEqual({
      stdout: 'a\n',
      stderr: 'b\n',
      code: 0,
    });
  });

  test('accepts input, a user, a directory and variables', async () => {
    const id = await started({});
    const session = await engine.containers.exec(id, {
      argv: ['sh', '-c', 'cat; id -u; pwd; echo $X'],
      environment: { X: 'y' },
      user: 'app',
      workingDir: '/tmp',
      tty: false,
      stdin: true,
      privileged: false,
    });
    let text = '';
    session.onOutput((_, chunk) => void (text += Buffer.from(chunk).toString()));
    session.write(Buffer.from('input\n'));
    session.endInput();
    expect(await session.exitCode).toBe(0);
    expect(text).toBe('input\n1000\n/tmp\ny\n');
  });

  test('with a terminal echoes input, and passes on size changes', async () => {
    const id = await started({});
    const session = await engine.containers.exec(id, {
      argv: ['sh'],
      environment: {},
      user: null,
      workingDir: null,
      tty: true,
      stdin: true,
      privileged: false,
    });
    let text = '';
    session.onOutput((_, chunk) => void (text += Buffer.from(chunk).toString()));
    await until(() => text.includes('#'));
    session.resize(91, 37);
    session.write(Buffer.from('sleep 0.2; stty size; tty; exit 4\n'));
    expect(await session.exitCode).toBe(4);
    expect(text).toContain('37 91');
    expect(text).toContain('/dev/pts/');
  });

  test('with a terminal returns all output of a command that ends at once, and its exit code', async () => {
    const id = await started({});
    const stdout = Array.from({ length: 1500 }, (_, index) => `${index + 1}\r\n`).join('');
    const all = await Promise.all(
      Array.from({ length: 10 }, () => exec(id, ['sh', '-c', 'seq 1500; exit 3'], { tty: true })),
    );
    for (const one of all) expect(one).toEqual({ stdout, stderr: '', code: 3 });
  });

  test.for([
    ['leaves a process behind', 'trap "" HUP; sleep 999 & echo done'],
    ['closes it for a while', 'exec </dev/null >/dev/null 2>&1; sleep 0.1; echo done >/dev/tty'],
    ['has no descriptor of the runtime', '[ -e /proc/$$/fd/3 ] || echo done'],
  ])('with a terminal ends with a command that %s', async ([, script]) => {
    const { stdout, code } = await exec(await started({}), ['sh', '-c', script], { tty: true });
    expect([stdout, code]).toEqual(['done\r\n', 0]);
  });

  test('rejects invalid users', async () => {
    const id = await started({});
    for (const user of [
      '0:0,evil',
      '4294967296',
      '4294967295',
      '-1',
      '0:4294967296',
      'ghost',
      'app:ghost',
      '0x0',
      ' 0',
      '0:0:0',
      'root\n',
      '1e3',
    ]) {
      await expect(exec(id, ['id'], { user }), user).rejects.toMatchObject({
        code: 'ENGINE_USER_UNKNOWN',
      });
    }
  });

  test('ends with its container, or when it is aborted', async () => {
    const id = await started({});
    const abort = new AbortController();
    const session = await engine.containers.exec(id, {
      argv: ['sleep', '100'],
      ...plainExec,
      signal: abort.signal,
    });
    await until(() => spawnSync('pgrep', ['-f', '^sleep 100$']).status === 0);
    abort.abort();
    expect(await session.exitCode).toBe(137);
    await expect(exec(newId(), ['true'])).rejects.toMatchObject({ code: 'ENGINE_CONTAINER_UNKNOWN' });
  });
});
