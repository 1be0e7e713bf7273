import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { contextCommand } from '../../src/cli/commands/remote/context.ts';
import { portPairOf } from '../../src/cli/commands/remote/port-forward.ts';
import type { CliContext } from '../../src/cli/context.ts';
import { sshTargetOf } from '../../src/cli/remote/address.ts';
import { remoteOf } from '../../src/cli/remote/contexts.ts';
import { stayLocal } from '../../src/cli/remote/stay-local.ts';
import { fc } from '../property.ts';

const dir = mkdtempSync(join(tmpdir(), 'contexts-'));
afterAll(() => rmSync(dir, { recursive: true }));

/** A directory as Docker writes it. */
function dockerDir(config: unknown): string {
  const folder = mkdtempSync(join(dir, 'docker-'));
  writeFileSync(
    join(folder, 'config.json'),
    typeof config === 'string' ? config : JSON.stringify(config),
  );
  for (const [Name, Host] of Object.entries({ far: 'ssh://deploy@far', near: 'unix:///desktop.sock' })) {
    const meta = join(folder, 'contexts/meta', createHash('sha256').update(Name).digest('hex'));
    mkdirSync(meta, { recursive: true });
    writeFileSync(join(meta, 'meta.json'), JSON.stringify({ Name, Endpoints: { docker: { Host } } }));
  }
  return folder;
}

function contextWith(env: Record<string, string>) {
  const printed = { out: '', err: '' };
  const output = (name: 'out' | 'err') => ({
    write: (text: string) => void (printed[name] += text),
    columns: () => 80,
  });
  return {
    printed,
    context: { env, cwd: '/', out: output('out'), err: output('err') } as unknown as CliContext,
  };
}

describe('the machine that a command goes to', () => {
  test.for<[unknown, Record<string, string>, string | null]>([
    [{}, {}, null],
    ['{', {}, null],
    [{ currentContext: 7 }, {}, null],
    [{ currentContext: 'gone' }, {}, null],
    [{ currentContext: 'near' }, {}, null],
    [{ currentContext: 'far' }, {}, 'ssh://deploy@far'],
    [{ currentContext: 'far' }, { DOCKER_HOST: '' }, 'ssh://deploy@far'],
    [{ currentContext: 'far' }, { DOCKER_HOST: 'ssh://other' }, 'ssh://other'],
    [{ currentContext: 'far' }, { DOCKER_HOST: 'unix:///run/docker.sock' }, null],
    [{ currentContext: 'far' }, { DOCKER_CONTEXT: 'default' }, null],
    [{ currentContext: 'far' }, { FLOTILLA_SOCKET: '/run/own.sock' }, null],
    [{}, { DOCKER_CONTEXT: 'far' }, 'ssh://deploy@far'],
    [{}, { DOCKER_CONTEXT: 'default', DOCKER_HOST: 'tcp://10.0.0.1:2375' }, null],
  ])('%j with %j: %s', ([config, env, address]) => {
    expect(remoteOf({ DOCKER_CONFIG: dockerDir(config), ...env })?.address ?? null).toBe(address);
  });

  test.for([
    [{ DOCKER_CONTEXT: 'gone' }, 'context "gone" does not exist'],
    [{ DOCKER_CONTEXT: 'far', DOCKER_HOST: 'ssh://other' }, 'name different machines'],
  ] as const)('%j is an error', ([env, message]) => {
    expect(() => remoteOf({ DOCKER_CONFIG: dockerDir({}), ...env })).toThrow(message);
  });

  test('commands for this machine say so, and a backup of it is refused', () => {
    const { context, printed } = contextWith({ DOCKER_HOST: 'ssh://far' });
    stayLocal(['doctor'], context);
    expect(printed.err).toBe(
      'WARN `flotilla doctor` works on this machine, and not on that of DOCKER_HOST\n',
    );
    expect(() => stayLocal(['store', 'backup', 'file'], context)).toThrow('works on this machine');
  });
});

describe('addresses', () => {
  test.for([
    ['ssh://server', { user: null, host: 'server', port: null }],
    ['ssh://me@corp.com@my_server:2222/', { user: 'me@corp.com', host: 'my_server', port: 2222 }],
    ['ssh://root@[2001:db8::1]', { user: 'root', host: '2001:db8::1', port: null }],
  ] as const)('%s', ([address, target]) => {
    expect(sshTargetOf(address, 'DOCKER_HOST')).toEqual(target);
  });

  test.for([
    ['tcp://root:hunter2@server:2375', 'DOCKER_HOST is tcp://root@server:2375: only ssh and https'],
    ['ssh://root:hunter2@server', 'DOCKER_HOST is ssh://root@server: it must not contain a password'],
    ['ssh://server/run/docker.sock', 'nothing may follow'],
    ['ssh://-oProxyCommand=x', 'not a valid user and host'],
    ['ssh://', 'not a valid'],
    ['ssh://server:port', 'not a valid address'],
  ] as const)('%s is refused', ([address, message]) => {
    expect(() => sshTargetOf(address, 'DOCKER_HOST')).toThrow(message);
  });

  test('no address gives ssh an option, or a character of the shell', async () => {
    const part = fc.string({ unit: fc.constantFrom(...'ab-@:%20$`; \n.[]'.split('')) });
    await fc.assert(
      fc.property(part, (rest) => {
        const target = attempt(() => sshTargetOf(`ssh://${rest}`, ''));
        expect(`${target?.user ?? 'a'} ${target?.host ?? 'a'}`).toMatch(/^\w[\w.@-]* [\w:][\w.:-]*$/);
      }),
    );
  });
});

function attempt<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch (error) {
    expect(error).toMatchObject({ code: 'CLI_CONTEXT' });
    return null;
  }
}

test('a context is created, used, changed and removed, and the rest of the configuration stays', async () => {
  const env = { DOCKER_CONFIG: dockerDir({ credsStore: 'pass' }) };
  const run = async (line: string): Promise<string> => {
    const { context, printed } = contextWith(env);
    await contextCommand.run(line.split(' '), context);
    return printed.out;
  };
  await run('create prod --docker host=ssh://one --description Shop');
  await expect(run('create prod --docker host=ssh://two')).rejects.toThrow('exists already');
  await expect(run('create ../x --docker host=ssh://two')).rejects.toThrow('not a valid name');
  await expect(run('create old --docker host=tcp://two')).rejects.toThrow('only ssh');
  for (const [endpoint, message] of [
    ['host=https://me:secret@two', 'https://two: it must only have a host and a port'],
    ['host=https://two/path', 'only have a host and a port'],
    ['host=https://two,ca=/nowhere.pem', '/nowhere.pem does not exist'],
    [`host=https://two,ca=${import.meta.filename}`, 'is not a certificate'],
    ['host=ssh://two,ca=ca.pem', 'only applies to'],
    ['host=https://two,skip-tls-verify=true', '--docker takes'],
  ])
    await expect(run(`create tls --docker ${endpoint}`)).rejects.toThrow(message);
  await expect(run('use gone')).rejects.toThrow('does not exist');
  await run('use prod');
  await run('update prod --docker host=ssh://two');
  expect(remoteOf(env)).toEqual({ address: 'ssh://two', origin: 'context prod' });
  expect(await run('ls')).toMatch(/\nfar +ssh:\/\/deploy@far\n.*\nprod \* +Shop +ssh:\/\/two\n$/);
  expect(await run('inspect -f {{.Endpoints.docker.Host}}')).toBe('ssh://two\n');
  await expect(run('rm far prod')).rejects.toThrow('is the current one');
  await run('rm -f prod');
  expect([await run('show'), await run('ls -q')]).toEqual(['default\n', 'default\nfar\nnear\n']);
  expect(JSON.parse(readFileSync(join(env.DOCKER_CONFIG, 'config.json'), 'utf8'))).toEqual({
    credsStore: 'pass',
  });
});

test('the ports of port-forward', () => {
  expect(['80', '8080:80', ':80', '0:80/tcp'].map(portPairOf)).toEqual(
    [80, 8080, 0, 0].map((local) => ({ local, port: 80 })),
  );
  for (const text of ['', '0', '80:', '70000:80', '53/udp', 'a:80', '1:2:3'])
    expect(() => portPairOf(text)).toThrow('is not a TCP port');
});
