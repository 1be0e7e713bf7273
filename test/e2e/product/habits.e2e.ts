import { execFile } from 'node:child_process';
import {
  symlinkSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { untilPrinted } from '../../processes.ts';
import { useWorld } from './use-world.ts';
import { eventually, home, type World } from './world.ts';

let world: World;
useWorld((made) => (world = made));

const sleeping = 'image: busybox, init: true, command: sleep 900';

/** `words` runs a command in the project, and returns its output. */
function project(services: string, files: Record<string, string> = {}) {
  const cwd = world.project({ 'compose.yaml': `services:\n${services}\n`, ...files });
  const words = async (line: string, env: Record<string, string> = {}, ...rest: string[]) =>
    (await world.ok([...line.split(' '), ...rest], { cwd, env })).stdout.trim();
  return {
    cwd,
    name: basename(cwd),
    words,
    fails: async (line: string) => {
      const ran = await world.run(line.split(' '), { cwd });
      expect(ran.code).not.toBe(0);
      return ran.stderr;
    },
    sh: (service: string, script: string) => words(`compose exec -T ${service} sh -c`, {}, script),
    read: (path: string) => readFileSync(join(cwd, path), 'utf8'),
  };
}

describe('cp', { timeout: 120_000 }, () => {
  test('reaches the mounts of created and stopped containers', async () => {
    const { words, fails, read } = project(
      `  job:
    image: busybox
    command: sh -c 'cat /out/given /bound/given >/out/report; stat -c %a /tmp >>/out/report'
    volumes: ["out:/out", "./bound:/bound", "./fixed:/fixed:ro", "seeded:/var"]
    tmpfs: [/scratch]
  sealed: {image: busybox, command: "true", read_only: true, volumes: ["out:/out"]}
volumes: {out: {}, seeded: {}}`,
      { given: 'given\n', 'fixed/one': 'one\n' },
    );
    await words('compose create');
    for (const target of ['/out/', '/bound/', '/var/', '/settings'])
      await words(`compose cp given job:${target}`);
    expect(read('bound/given')).toBe('given\n');
    expect(await fails('compose cp given job:/fixed/')).toContain('read-only');
    expect(await fails('compose cp given job:/scratch/')).toContain('/scratch is in memory');
    expect(await fails('--as-docker compose cp given sealed:/')).toContain('read-only');
    await words('compose cp given sealed:/out/again');
    await words('compose up');
    await words('compose cp job:/out/report report');
    expect(read('report')).toBe('given\ngiven\n1777\n');
    // The volume was filled from the image before the copy.
    await words('compose cp job:/var var');
    await words('compose cp job:/var/spool spool');
    expect(read('var/given')).toBe('given\n');
    await words('compose cp job:/fixed/one one');
    expect(read('one')).toBe('one\n');
    await words('compose down -v');
  });

  test('refuses to replace a mounted file, which stays mounted', async () => {
    const { cwd, words, fails, sh, read } = project(
      `  a: {${sleeping}, volumes: ["./app.conf:/etc/app.conf"]}`,
      {
        'app.conf': 'old',
        'new.conf': 'new',
      },
    );
    await words('compose create');
    expect(await fails('compose cp new.conf a:/etc/app.conf')).toContain('/etc/app.conf is a mount');
    await words('compose up -d');
    expect(await fails('compose cp new.conf a:/etc/app.conf')).toContain('device or resource busy');
    expect(read('app.conf')).toBe('old');
    writeFileSync(join(cwd, 'app.conf'), 'edited');
    expect(await sh('a', 'cat /etc/app.conf')).toBe('edited');
    await words('compose down -t 0');
  });

  test('takes files from a container whose command is missing, or brings the command', async () => {
    const { cwd, words, fails, read } = project('  {}', {
      Dockerfile: 'FROM scratch\nCOPY Dockerfile /artifact\n',
    });
    await words('build -q -t artifacts .');
    await words('create --name extract artifacts unused');
    await words('cp extract:/artifact got');
    expect(read('got')).toContain('FROM scratch');
    expect(await fails('start extract')).toContain('ENGINE_COMMAND_NOT_FOUND');
    await words('create --name late busybox /late.sh');
    writeFileSync(join(cwd, 'late.sh'), '#!/bin/sh\nls /.dockerenv\n', { mode: 0o755 });
    await words('cp late.sh late:/');
    expect(await words('start -a late')).toBe('/.dockerenv');
    await words('rm extract late');
  });
});

describe('one container of a project', { timeout: 120_000 }, () => {
  test('is stopped, started, restarted and updated alone, and new ones get new settings', async () => {
    const { name, words } = project(`  web: {${sleeping}, environment: ["V=\${V:-1}"]}`);
    const [one, two] = [`${name}-web-1`, `${name}-web-2`];
    const of = (field: string) =>
      words(`inspect ${one} ${two} -f {{.${field}}}`).then((text) => text.split('\n'));
    const versions = async () => [
      await words(`exec ${one} sh -c`, {}, 'echo $V'),
      await words(`exec ${two} sh -c`, {}, 'echo $V'),
    ];
    await words('compose up -d');
    await words('compose up -d --scale web=2 --no-recreate web', { V: '2' });
    expect(await versions()).toEqual(['1', '2']);
    const before = await of('State.StartedAt');
    await words(`restart ${one}`);
    const after = await of('State.StartedAt');
    expect([after[0] === before[0], after[1] === before[1]]).toEqual([false, true]);
    await words('compose restart');
    expect((await of('State.StartedAt')).filter((time) => after.includes(time))).toEqual([]);
    await words(`stop ${one}`);
    expect(await of('State.Status')).toEqual(['exited', 'running']);
    await words(`kill ${two}`);
    await words(`start ${one}`);
    expect(await of('State.Status')).toEqual(['running', 'exited']);
    await words(`update --restart=unless-stopped ${one}`);
    expect((await of('HostConfig.RestartPolicy.Name'))[0]).toBe('unless-stopped');
    await words('compose up -d --scale web=2', { V: '2' });
    expect(await versions()).toEqual(['2', '2']);
    await words('compose down -t 0');
  });

  test('starts and is updated whatever the state of its dependencies', async () => {
    const { name, words, fails, sh, read } =
      project(`  seed: {image: busybox, command: "sh -c 'echo seeded >>/log/runs'", volumes: ["./log:/log"]}
  db: {${sleeping}, healthcheck: {test: "test ! -e /sick", interval: 100ms, retries: 1, timeout: 60s}}
  web: {${sleeping}, environment: ["V=\${V:-1}"], depends_on: {db: {condition: service_healthy}, seed: {condition: service_completed_successfully}}}`);
    await words('compose up -d');
    await sh('db', 'touch /sick');
    await eventually(
      () => words('compose ps db'),
      (text) => text.includes('unhealthy'),
    );
    await words('compose up -d --no-deps web', { V: '2' });
    expect(await sh('web', 'echo $V')).toBe('2');
    await words('compose pause db');
    expect(await fails('compose start web')).toContain(`flotilla unpause ${name}-db-1`);
    await words('compose unpause db');
    await words('compose stop');
    await words(`start ${name}-web-1`);
    expect(await words('compose ps --services --status running')).toBe('web');
    expect(read('log/runs')).toBe('seeded\n');
    await words('compose down -t 0');
  });

  test('is found by exec if `run` has created it', async () => {
    const { words, sh } = project(`  app: {${sleeping}}`);
    await words('compose run -d --rm --name debugging app');
    expect(await sh('app', 'echo inside')).toBe('inside');
    await words('compose down -t 0');
  });

  test('has the address that its clients know after rm and up', async () => {
    const { cwd, words, sh } =
      project(`  api: {${sleeping}, healthcheck: {test: "true", interval: 100ms}}
  web: {image: nginx, init: true, entrypoint: sleep 900}`);
    await words('compose up -d --wait api');
    await words('compose up -d');
    const address = await sh('web', 'getent hosts api');
    await words('compose rm -sf api');
    await words('compose up -d --wait api');
    expect(await sh('web', 'getent hosts api')).toBe(address);
    await words('compose stop -t 0 api');
    expect((await world.ok(['compose', 'start'], { cwd })).stderr).not.toContain('Running');
    await words('compose stop -t 0 api');
    expect((await world.ok(['compose', 'rm', '-f', 'api'], { cwd })).stderr).toMatch(
      /^.*api-1 +Removing\n.*api-1 +Removed\n$/,
    );
    await words('compose down -t 0');
  });
});

describe('up -d', { timeout: 120_000 }, () => {
  test.for(['{test: "true", interval: 1h}', '{test: "false", interval: 100ms, retries: 1}'])(
    'replaces a container with the health check %s',
    async (check) => {
      const { words, sh } = project(
        `  web: {${sleeping}, environment: ["V=\${V:-1}"], healthcheck: ${check}}`,
      );
      await words('compose up -d');
      if (check.includes('false'))
        await eventually(
          () => words('compose ps'),
          (text) => text.includes('unhealthy'),
        );
      await words('compose up -d', { V: '2' });
      expect((await words('compose ps -aq')).split('\n')).toHaveLength(1);
      expect(await sh('web', 'echo $V')).toBe('2');
      await words('compose down -t 0');
    },
  );
});

test(
  'watch gives files to the user, and follows a directory that is replaced',
  { timeout: 120_000 },
  async () => {
    const { cwd, words, sh } = project(
      '  a: {build: ., init: true, develop: {watch: [{action: sync, path: ./out/src, target: /tmp/app}]}}',
      {
        Dockerfile:
          'FROM busybox\nCOPY --chown=1000:1000 out/src /tmp/app\nUSER 1000:1000\nCMD ["sleep", "900"]\n',
        'out/src/key': '1',
      },
    );
    const shows = (script: string, text: string) =>
      eventually(
        () => sh('a', `${script} || true`),
        (found) => found === text,
      );
    await words('compose up -d --build');
    const watching = world.start(['compose', 'watch', '--no-up'], { cwd });
    try {
      await untilPrinted(watching.stderr, /Watch enabled/);
      mkdirSync(join(cwd, 'out/src/new'));
      writeFileSync(join(cwd, 'out/src/new/x'), 'x', { mode: 0o600 });
      await shows('cat /tmp/app/new/x', 'x');
      expect(await sh('a', 'stat -c %u:%a /tmp /tmp/app /tmp/app/new /tmp/app/new/x | xargs')).toBe(
        '0:1777 1000:755 1000:755 1000:600',
      );
      for (const dir of ['out/src', 'out']) {
        cpSync(join(cwd, dir), join(cwd, 'next'), { recursive: true });
        rmSync(join(cwd, dir), { recursive: true });
        await shows('cat /tmp/app/key', '');
        renameSync(join(cwd, 'next'), join(cwd, dir));
        await shows('cat /tmp/app/new/x', 'x');
        writeFileSync(join(cwd, 'out/src/key'), dir);
        await shows('cat /tmp/app/key', dir);
      }
    } finally {
      watching.kill();
    }
    await words('compose cp -a Dockerfile a:/tmp/copied');
    expect(await sh('a', 'stat -c %u:%g /tmp/copied')).toBe('1000:1000');
    await words('compose down -t 0');
  },
);

test(
  'the names of volumes and networks are filtered by regular expressions',
  { timeout: 60_000 },
  async () => {
    const { words } = project('  {}');
    for (const kind of ['volume', 'network']) {
      for (const name of ['mail', 'mail_old']) await words(`${kind} create ${name}`);
      expect(await words(`${kind} ls -f name=^mail$ --format {{.Name}}`)).toBe('mail');
      await words(`${kind} rm mail mail_old`);
    }
  },
);

describe('scripts and installers', { timeout: 120_000 }, () => {
  /** Runs a script in a project, with `docker` and `docker-compose` as links. */
  async function script(text: string, services = `  a: {${sleeping}}`, files = {}): Promise<string> {
    const { cwd } = project(services, files);
    for (const name of ['docker', 'docker-compose'])
      symlinkSync(join(home, 'bin/flotilla'), join(cwd, name));
    const env = { ...world.env, PATH: `${cwd}:${process.env['PATH']}`, COMPOSE_PROGRESS: 'quiet' };
    return (await promisify(execFile)('sh', ['-ec', text], { cwd, env })).stdout;
  }

  test('find the versions that they ask for, and people find that it is Flotilla', async () => {
    const printed = await script(`docker --version
      docker version --format '{{.Server.Version}} {{.Client.Version}} {{.Server.APIVersion}} {{.Server.Os}}'
      docker compose version --short; docker-compose --version; docker compose >/dev/null
      docker version | grep -c Flotilla
      docker info | grep 'Storage Driver'
      docker info --format '{{.ServerVersion}} {{.SecurityOptions}}'
      docker info --format '{{.OperatingSystem}}' | grep -c '[A-Z]'
      docker context show`);
    expect(printed.split('\n')).toEqual([
      'Docker version 28.5.2, build Flotilla',
      '28.5.2 28.5.2 1.51 linux',
      '2.40.3',
      'Docker Compose version v2.40.3-flotilla',
      '2',
      expect.stringMatching(/^ Storage Driver: overlay/),
      '28.5.2 [name=seccomp,profile=builtin]',
      '1',
      'default',
      '',
    ]);
  });

  test('can use `docker-compose` and its rarer flags', async () => {
    const printed = await script(
      `docker-compose -p flags create --yes
      docker-compose -p flags --parallel 1 --no-ansi up -d --build
      docker-compose -p flags ps --services
      docker compose -p flags run --rm --no-TTY a echo ran </dev/null
      docker compose ls -q --filter 'name=^fla'; docker compose ls -q --filter 'name=^lags'
      docker compose --compatibility config --volumes; docker compose --all-resources config --volumes
      docker compose -p flags kill --remove-orphans; docker compose -p flags down`,
      `  a: {build: ., init: true, command: sleep 900}\n  b: {build: ., init: true, command: sleep 900}\nvolumes: {unused: {}}`,
      { Dockerfile: 'FROM busybox' },
    );
    expect(printed).toBe('a\nb\nran\nflags\nunused\n');
  });

  test("pass Go templates to programs, except in Swarm's commands", async () => {
    const printed = await script(
      `docker compose up -d; docker compose exec -T a sh -c 'echo $T'; docker compose down -t 0
      docker run --rm -e 'T={{.Service.Name}}' busybox sh -c 'echo $T'
      docker stack deploy -qc compose.yaml swarmed >/dev/null; docker exec swarmed-a-1 sh -c 'echo $T'
      docker stack rm swarmed >/dev/null`,
      `  a: {${sleeping}, environment: {T: "{{.Service.Name}} is down"}}`,
    );
    expect(printed).toBe('{{.Service.Name}} is down\n{{.Service.Name}}\nswarmed_a is down\n');
  });

  test('can build one image at a time', async () => {
    const Dockerfile =
      'FROM busybox\nARG N\nRUN for pause in 0.5 0; do echo $(cut -d" " -f1 /proc/uptime) $N >>/times; sleep $pause; done';
    const printed = await script(
      `docker compose -p serial --parallel 1 build
      for image in serial-a serial-b; do docker run --rm $image cat /times; done | sort -sn -k1,1 | cut -d' ' -f2 | xargs`,
      '  a: {build: {context: ., args: {N: a}}}\n  b: {build: {context: ., args: {N: b}}}',
      { Dockerfile },
    );
    expect(printed).toBe('a a b b\n');
  });

  test('can link containers', async () => {
    const printed = await script(`docker run -d --init --name data busybox sleep 900 >/dev/null
      docker run --rm --link data:db --entrypoint getent nginx hosts db || echo "getent: $?"
      docker exec data hostname -i || echo "hostname: $?"
      docker rm -f data`);
    expect(printed).toMatch(/^([\d.]+) +db\S*\n\1\ndata\n$/);
  });

  test('can ask registries about images, and images about their platform', async () => {
    const printed = await script(`docker manifest inspect busybox | grep -c schemaVersion
      docker manifest inspect busybox:none 2>/dev/null || echo missing
      test "$(docker buildx imagetools inspect busybox --format '{{.Manifest.Digest}}')" = \
        "sha256:$(docker buildx imagetools inspect --raw busybox | sha256sum | cut -c1-64)"
      docker pull -qa busybox | grep -c busybox:latest
      docker image inspect --platform linux -f '{{.Os}}' busybox
      docker rmi --platform linux/s390x busybox 2>&1 | grep -o 'not for linux/s390x'`);
    expect(printed).toBe('1\nmissing\n1\nlinux\nnot for linux/s390x\n');
  });
});
