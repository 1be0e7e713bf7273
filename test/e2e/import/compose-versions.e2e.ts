import { expect, test } from 'vitest';
import { importDocker, inside, type Site, writeFiles } from '../../lab/import/site.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { composeEnv, useRealDocker } from './real-docker.ts';

let site: Site;
useRealDocker((made) => void (site = made), ['--feature=containerd-snapshotter']);

const idle = 'init: true, command: sleep 1d, stop_grace_period: 0s';
const shop = (port: number): string => `services:
  web:
    image: busybox
    init: true
    entrypoint: [sh, -c]
    command: [exec sleep 1d]
    restart: on-failure:3
    env_file: .env
    environment: {EMPTY: "", UNSET: null, PRICE: $$5}
    labels: {team: shop}
    working_dir: /data/
    user: "0:0"
    hostname: front
    ports: ["${port}:80", "127.0.0.1::53/udp"]
    volumes: ["./data:/data", "./key:/etc/key:ro", /cache, {type: tmpfs, target: /scratch}]
    tmpfs: ["/tmp:size=1m"]
    secrets: [key]
    configs: [{source: key, target: /etc/settings}]
    depends_on: [db]
    networks: {default: {aliases: [www]}, back: null}
    extra_hosts: ["old:192.0.2.1"]
    dns: [192.0.2.53]
    cap_add: [net_admin]
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.core.somaxconn: 512}
    ulimits: {nofile: {soft: 512, hard: 1024}, core: 0}
    shm_size: 16m
    logging: {options: {max-size: 1m}}
    healthcheck: {test: "true", interval: 1s, retries: 5}
    deploy: {resources: {limits: {cpus: "0.3", memory: 64m, pids: 100}}}
  db: {image: busybox, ${idle}, restart: always, volumes: ["db:/db"], depends_on: []}
  side: {image: busybox, ${idle}, network_mode: "service:web", volumes_from: [db], env_file: .env}
  agent: {image: busybox, ${idle}, network_mode: host, pid: host}
  alone: {image: busybox, ${idle}, network_mode: none}
  plain: {image: busybox, ${idle}, network_mode: bridge}
networks: {back: {}}
volumes: {db: {}}
secrets: {key: {file: key}}
configs: {key: {file: key}}
`;

test.for([
  ['newest', 'new', 8081],
  ['Debian 13', 'old', 8082],
] as const)(
  'Compose (%s): unchanged files are used, and a changed key is named',
  { timeout: 300_000 },
  async ([version, name, port], { skip }) => {
    skip(version === 'newest' && !hasMicromamba, noMicromamba);
    const { machine, docker } = site;
    const files = { 'compose.yaml': shop(port), '.env': 'PASSWORD=first-value', key: 'k' };
    const cwd = writeFiles(site, name, files);
    const env = await composeEnv(site, version);
    await docker.ok(['compose', 'up', '-d'], { cwd, env });
    writeFiles(site, name, { 'compose.yaml': shop(9000), '.env': 'PASSWORD=second-value' });
    const changed = await importDocker(site, `--plan ${name}`);
    expect(changed).toMatch(/differs in environment.PASSWORD, ports\n/);
    expect(changed).not.toContain('-value');
    writeFiles(site, name, files);
    expect(await importDocker(site, name)).toContain(`${name}: as in ${cwd}/compose.yaml`);
    // Compose would recreate a container that it finds changed, and the undo needs the former one.
    const ids = await docker.ok(['ps', '-aq']);
    expect((await docker.run(['compose', 'up', '-d'], { cwd, env })).code).toBe(1);
    expect([await docker.ok(['ps', '-aq']), await docker.ok(['ps', '-q'])]).toEqual([ids, '']);
    await machine.ok(['env', 'set', name, 'PASSWORD=rotated']);
    await machine.ok(['env', 'apply', name], { timeoutMs: 120_000 });
    expect(await inside(machine, `${name}-web`, 'echo $PASSWORD')).toBe('rotated');
    await importDocker(site, `--undo ${name}`);
    expect(await docker.ok(['ps', '-q'])).toBe(ids);
    await docker.ok(['compose', 'down', '-t', '0'], { cwd, env });
  },
);

test(
  'after a rebuild, the same content is imported, and other content names the remedy',
  { timeout: 300_000 },
  async ({ skip }) => {
    skip(!hasMicromamba, noMicromamba);
    const { machine, docker } = site;
    const cwd = writeFiles(site, 'built', {
      'compose.yaml': `services: {web: {build: ., ${idle}}}`,
      Dockerfile: 'FROM busybox\nCOPY version /',
      version: '1',
    });
    const options = { cwd, env: await composeEnv(site, 'newest') };
    await docker.ok(['compose', 'up', '-d', '--build'], options);
    writeFiles(site, 'built', { version: '2' });
    await docker.ok(['compose', 'build'], options);
    expect(await importDocker(site, '')).toMatch(/not yet: .*image of built-web-1; .*--force-recreate/);
    const refused = await importDocker(site, '--plan built', { refusal: /image of built-web-1/ });
    await docker.ok(/docker (compose -p .*)/.exec(refused)![1].split(' '), options);
    await docker.ok(['compose', 'build'], options);
    const imageId = (await docker.ok(['inspect', '-f', '{{.Image}}', 'built-web-1'])).trim();
    expect((await docker.run(['image', 'inspect', imageId])).code).toBe(1);
    expect(await importDocker(site, 'built')).toContain('built: as in');
    expect(await inside(machine, 'built-web', 'cat /version')).toBe('2');
    await importDocker(site, '--finish built');
    expect((await docker.run(['compose', 'up', '-d'], options)).stderr).toContain('already in use');
  },
);
