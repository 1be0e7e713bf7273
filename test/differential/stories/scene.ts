import { execFile } from 'node:child_process';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import type { DockerClient } from '../../docker/client.ts';
import { readOfProcess } from '../../processes.ts';

export type Container = {
  readonly id: string;
  readonly name: string;
  /** `app_web`, as in Swarm, or `app_web/run` for a container of `compose run`. */
  readonly service: string;
  readonly isTask: boolean;
  /** `app_web.1.ID` */
  readonly taskName?: string | undefined;
  readonly state:
    | 'created'
    | 'starting'
    | 'serving'
    | 'unhealthy'
    | 'crashing'
    | 'paused'
    | 'completed'
    | 'stopped';
  /** It runs, and its health check has no result yet. */
  readonly isUnchecked?: boolean;
  readonly pid: number;
  readonly startedAt: string;
  readonly policy: string;
  /** The variables that show a version. `IMAGE` and `BUILT` come from the image. */
  readonly variables: Readonly<Record<string, string>>;
  /** What a running container reads in its files, and the marks in its volumes, by path. */
  readonly files: Readonly<Record<string, string>>;
  readonly data: Readonly<Record<string, string>>;
  /** Those of the `files` that can be run. */
  readonly programs?: readonly string[];
  /** The other settings that a story changes, as the process has them. */
  readonly settings: Readonly<Record<string, string>>;
  readonly networks: readonly string[];
  readonly ports: readonly string[];
  /** The network on which it has the `sharedAlias`. */
  readonly aliasedOn?: string | undefined;
};

/** A name that several services may have. */
export const sharedAlias = 'anyone';

/** The state of an engine. */
export type Scene = {
  readonly containers: readonly Container[];
  /** Without the anonymous ones. */
  readonly volumes: readonly string[];
};

const mountedFiles = ['/file', '/run/secrets/token', '/settings'];
const shownFiles = ['/src/version', '/bind/version', ...mountedFiles, '/tmp/copied'];
const dataDirs = ['/data', '/anonymous', '/scratch'];

/** Reads through /proc what the containers see, which costs far less than `exec`. */
export async function sceneOf({ ok, send }: DockerClient): Promise<Scene> {
  const containers: Container[] = [];
  const listed = await ok('GET', '/containers/json?all=1');
  const hasTasks = listed.some((one) => 'com.docker.swarm.service.name' in (one.Labels ?? {}));
  const services = hasTasks ? await ok('GET', '/services') : [];
  for (const { Id } of listed) {
    const { status, json } = await send('GET', `/containers/${Id}/json`);
    if (status === 200) containers.push(containerOf(json, services));
  }
  const volumes: string[] = ((await ok('GET', '/volumes')).Volumes ?? []).map((one) => one.Name);
  return {
    containers: containers.sort((one, other) => one.name.localeCompare(other.name)),
    volumes: volumes.filter((one) => !/^[\da-f]{64}$/.test(one)).sort(),
  };
}

function containerOf(inspected: any, services: any[]): Container {
  const { Id, Name, Config, State, HostConfig, NetworkSettings } = inspected;
  const label = (name: string): string | undefined => Config.Labels?.[`com.docker.${name}`];
  const isOneOff = label('compose.oneoff') === 'True';
  const ofCompose = `${label('compose.project')}_${label('compose.service')}`;
  const pid = State.Status === 'running' || State.Status === 'paused' ? State.Pid : 0;
  const read = (path: string): string => readOfProcess(pid, `root${path}`).trim();
  const state = stateOf(inspected);
  // While a container starts, its process may still have the variables of the runtime.
  const environ = /^(?:starting|crashing)$/.test(state) ? '' : readOfProcess(pid, 'environ');
  const variables: string[] = environ.match(/[^\0]+/g) ?? Config.Env;
  const dirs = pid === 0 ? [] : dataDirs.filter((dir) => existsSync(`/proc/${pid}/root${dir}`));
  const service = services.find((one) => one.Spec.Name === label('swarm.service.name'));
  return {
    id: Id.slice(0, 12),
    name: Name.slice(1),
    service: isOneOff ? `${ofCompose}/run` : (label('swarm.service.name') ?? ofCompose),
    isTask: !isOneOff && label('swarm.service.name') !== undefined,
    taskName: label('swarm.task.name'),
    state,
    isUnchecked: State.Status === 'running' && State.Health?.Status === 'starting',
    pid,
    startedAt: State.StartedAt,
    policy: HostConfig.RestartPolicy?.Name ?? '',
    variables: Object.fromEntries(
      variables
        .filter((one) => /^(?:VERSION|IMAGE|BUILT|FROM_FILE|DOTENV|EXTRA)=/.test(one))
        .sort()
        .map((one) => one.split('=')),
    ),
    files: Object.fromEntries(
      (pid === 0 ? [] : shownFiles).map((path) => [path, read(path)]).filter(([, one]) => one !== ''),
    ),
    programs: pid === 0 ? [] : mountedFiles.filter((path) => isProgram(`/proc/${pid}/root${path}`)),
    data: Object.fromEntries(dirs.map((dir) => [dir, read(`${dir}/mark`) || 'empty'])),
    settings: pid === 0 ? {} : settingsOf(pid, inspected, service),
    networks: Object.keys(NetworkSettings.Networks ?? {})
      .filter((one) => one !== 'ingress')
      .sort(),
    aliasedOn: Object.entries<any>(NetworkSettings.Networks ?? {}).find(([, one]) =>
      one.Aliases?.includes(sharedAlias),
    )?.[0],
    ports: [
      ...new Set(
        Object.entries<any>(NetworkSettings.Ports ?? {}).flatMap(([target, all]) =>
          target.endsWith('/tcp') ? (all?.map((one) => one.HostPort) ?? []) : [],
        ),
      ),
    ],
  };
}

function isProgram(path: string): boolean {
  try {
    return (statSync(path).mode & 0o111) !== 0;
  } catch (error) {
    // The file is not mounted, or the container has ended.
    if (/^(?:ENOENT|ESRCH|EACCES)$/.test(error.code)) return false;
    throw error;
  }
}

/** Leaves out each setting that has its default. */
function settingsOf(pid: number, { Config, HostConfig }: any, service: any): Container['settings'] {
  const find = (file: string, pattern: RegExp): string | undefined =>
    pattern.exec(readOfProcess(pid, file))?.[1];
  const all = {
    user: find('status', /^Uid:\s+(1000)/m),
    group: find('status', /^Groups:.*\b(50)\b/m),
    capabilities: find('status', /^CapBnd:\s+0*(?!0|a80425fb)(\w+)/m),
    hostname: find('environ', /HOSTNAME=(box)/),
    directory: find('environ', /\bPWD=(\/var)/),
    files: find('limits', /open files\s+(512) /),
    score: find('oom_score_adj', /^(100)$/m),
    host: find('root/etc/hosts', /^(\S+)\s+extra$/m),
    resolver: find('root/etc/resolv.conf', /^options.*(attempts:4)/m),
    image: find('root/image/etc/passwd', /^(root)/),
    tier: Config.Labels?.tier,
    memory: HostConfig.Memory,
    cpus: HostConfig.NanoCpus || HostConfig.CpuQuota * 10_000,
    pids: HostConfig.PidsLimit,
    init: HostConfig.Init,
    // A port of Swarm belongs to the service, and the program doesn't answer on UDP.
    published: service?.Spec.EndpointSpec?.Ports?.map((one) => `${one.PublishedPort}/${one.Protocol}`)
      .sort()
      .join(),
  };
  return Object.fromEntries(
    Object.entries(all).flatMap(([key, one]) => (one ? [[key, String(one)]] : [])),
  );
}

function stateOf({ State, RestartCount, HostConfig }: any): Container['state'] {
  const { Status, Health, ExitCode, Pid } = State;
  if (Status === 'created' || Status === 'paused') return Status;
  if (Status === 'exited') return ExitCode === 0 ? 'completed' : 'stopped';
  if (Status === 'restarting') return 'crashing';
  const program = HostConfig.Init ? parseInt(readOfProcess(Pid, `task/${Pid}/children`)) : Pid;
  if (!readOfProcess(program, 'cmdline').startsWith('httpd'))
    return RestartCount > 1 ? 'crashing' : 'starting';
  return Health?.Status === 'starting' || Health?.Status === 'unhealthy' ? Health.Status : 'serving';
}

/** The places of running containers that have no mark yet. A named volume may belong to several services. */
export function unmarked({ containers }: Scene): { readonly path: string; readonly name: string }[] {
  return containers.flatMap(({ pid, data, state, service }) =>
    Object.keys(data)
      .filter((dir) => state === 'serving' && data[dir] === 'empty')
      .map((dir) => ({
        path: `/proc/${pid}/root${dir}/mark`,
        name: dir === '/anonymous' ? `anonymous data of ${service}` : dir.slice(1),
      })),
  );
}

/** Writes a mark into each volume that has none, so that later scenes show which data a container has. */
export function markData(scene: Scene, mark: string): void {
  for (const { path, name } of unmarked(scene))
    try {
      writeFileSync(path, `${name} ${mark}`, { flag: 'wx' });
    } catch (error) {
      // The mount is read-only, another container shares it, or the container has ended.
      if (!/^(?:EROFS|EEXIST|ENOENT|ESRCH)$/.test(error.code)) throw error;
    }
}

/** The name of the service that answers when this container asks for a host, or ''. */
export function answerTo({ pid }: Container, host: string): Promise<string> {
  const args = ['-t', `${pid}`, '-n', '-m', '-r', '-w', '/bin/wget', '-qO-', `http://${host}/`];
  return new Promise((resolve) =>
    execFile('nsenter', args, { timeout: 3000, env: { PATH: process.env['PATH'] } }, (_, stdout) =>
      resolve(stdout.trim()),
    ),
  );
}

/** The name of the service that answers on this port of loopback, or ''. */
export function answerOn(port: string): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    const options = { host: '127.0.0.1', port, agent: false, signal: AbortSignal.timeout(1000) };
    get(options, (response) => resolve(text(response))).on('error', reject);
  }).then(
    (one) => one.trim(),
    () => '',
  );
}
