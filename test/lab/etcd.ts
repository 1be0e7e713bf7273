import { type ChildProcess, execFile, spawn, type SpawnOptions } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Secret } from '../../src/base/secret.ts';
import type { EtcdAccess } from '../../src/manager/etcd/access.ts';

export type Spawn = (file: string, args: readonly string[], options: SpawnOptions) => ChildProcess;

export type EtcdPlace = {
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Starts etcd and etcdctl, such as in a namespace. Signals to its process must reach the program. */
  readonly spawn?: Spawn;
};

export type LabEtcdOptions = {
  readonly dir: string;
  readonly members: readonly EtcdPlace[];
  readonly flags?: readonly string[];
};

export type LabEtcd = {
  /** For the user `flotilla`, which may only use `/flotilla/…`. */
  readonly access: EtcdAccess;
  /** Paths. The client certificate's common name is that user too. */
  readonly files: {
    readonly ca: string;
    readonly cert: string;
    readonly key: string;
    readonly password: string;
  };
  readonly members: readonly EtcdMember[];
  /** Runs etcdctl as root, on the members that are running. */
  readonly ctl: (...args: readonly string[]) => Promise<string>;
  /** Waits until etcd takes a write. */
  readonly untilHealthy: () => Promise<void>;
  /** Kills the members; the caller removes the directory. */
  readonly stop: () => Promise<void>;
};

const startMsMax = 60_000;

/** Starts a real etcd with TLS, client certificates and authentication. Needs etcd, etcdctl and openssl. */
export async function startEtcd(options: LabEtcdOptions): Promise<LabEtcd> {
  const { dir } = options;
  mkdirSync(dir, { recursive: true });
  await makeCertificates(dir, [...new Set(options.members.map((one) => one.host))]);
  const password = randomBytes(12).toString('hex');
  const files = {
    ca: join(dir, 'ca.pem'),
    cert: join(dir, 'flotilla.pem'),
    key: join(dir, 'flotilla.key'),
    password: join(dir, 'password'),
  };
  writeFileSync(files.password, password, { mode: 0o600 });
  const members = options.members.map((place, at) => new EtcdMember(options, place, `etcd${at + 1}`));
  const ctl = (...args: readonly string[]): Promise<string> => {
    const running = members.filter((one) => one.isRunning);
    const endpoints = running.map((one) => `https://${one.endpoint}`).join(',');
    const tls = [
      `--cacert=${files.ca}`,
      `--cert=${join(dir, 'root.pem')}`,
      `--key=${join(dir, 'root.key')}`,
    ];
    return output(running[0]?.spawn ?? spawn, 'etcdctl', [`--endpoints=${endpoints}`, ...tls, ...args]);
  };
  const untilHealthy = async (): Promise<void> => {
    for (const untilMs = performance.now() + startMsMax; ; await sleep(100)) {
      const failure = await ctl('--dial-timeout=1s', '--command-timeout=1s', 'del', '/healthy').then(
        () => null,
        String,
      );
      if (failure === null) return;
      if (performance.now() > untilMs || !members.some((one) => one.isRunning))
        throw new Error(
          `etcd is not healthy: ${failure}\n${members.map((one) => one.lastLines()).join('\n')}`,
        );
    }
  };
  const stop = async (): Promise<void> => {
    await Promise.all(members.map((one) => one.kill()));
  };
  try {
    await Promise.all(members.map((one) => one.start()));
    await untilHealthy();
    for (const command of [
      `user add root:${randomBytes(12).toString('hex')}`,
      'user grant-role root root',
      `user add flotilla:${password}`,
      'role add flotilla',
      'role grant-permission flotilla --prefix=true readwrite /flotilla/',
      'user grant-role flotilla flotilla',
      'auth enable',
    ])
      await ctl(...command.split(' '));
  } catch (error) {
    await stop();
    throw error;
  }
  const read = (path: string): string => readFileSync(path, 'utf8');
  const access: EtcdAccess = {
    endpoints: members.map((one) => one.endpoint),
    prefix: '/flotilla/',
    tls: { ca: read(files.ca), cert: read(files.cert), key: new Secret(read(files.key)) },
    login: { user: 'flotilla', password: new Secret(password) },
  };
  return { access, files, members, ctl, untilHealthy, stop };
}

export class EtcdMember {
  readonly endpoint: string;
  readonly spawn: Spawn;
  readonly #dir: string;
  readonly #identity: readonly string[];
  readonly #flags: readonly string[];
  #child: ChildProcess | null = null;

  constructor({ dir, members, flags = [] }: LabEtcdOptions, place: EtcdPlace, name: string) {
    const peerUrl = ({ host, peerPort }: EtcdPlace): string => `http://${host}:${peerPort}`;
    this.endpoint = `${place.host}:${place.clientPort}`;
    this.spawn = place.spawn ?? spawn;
    this.#dir = join(dir, name);
    this.#identity = [
      `--name=${name}`,
      `--data-dir=${this.#dir}`,
      `--initial-advertise-peer-urls=${peerUrl(place)}`,
      `--initial-cluster=${members.map((one, at) => `etcd${at + 1}=${peerUrl(one)}`).join(',')}`,
    ];
    this.#flags = [
      `--listen-peer-urls=${peerUrl(place)}`,
      `--listen-client-urls=https://${this.endpoint}`,
      `--advertise-client-urls=https://${this.endpoint}`,
      `--cert-file=${join(dir, 'server.pem')}`,
      `--key-file=${join(dir, 'server.key')}`,
      `--trusted-ca-file=${join(dir, 'ca.pem')}`,
      '--client-cert-auth',
      '--bcrypt-cost=4',
      '--logger=zap',
      ...flags,
    ];
  }

  get isRunning(): boolean {
    return this.#child !== null && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Resolves when the process exists; `untilHealthy` waits for more. */
  async start(): Promise<void> {
    if (this.isRunning) return;
    const log = openSync(`${this.#dir}.log`, 'a');
    const env = {
      ...process.env,
      ...(process.arch === 'x64' ? {} : { ETCD_UNSUPPORTED_ARCH: process.arch }),
    };
    this.#child = this.spawn('etcd', [...this.#identity, ...this.#flags], {
      stdio: ['ignore', log, log],
      env,
    });
    closeSync(log);
    await once(this.#child, 'spawn');
  }

  async kill(): Promise<void> {
    if (this.#child === null || !this.isRunning) return;
    const ended = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await ended;
  }

  signal(name: NodeJS.Signals): void {
    this.#child?.kill(name);
  }

  /** Replaces the data of the stopped member with a file from `etcdctl snapshot save`. */
  async restore(snapshot: string): Promise<void> {
    rmSync(this.#dir, { recursive: true });
    const args = ['snapshot', 'restore', snapshot, ...this.#identity];
    // Since etcd 3.6, only etcdutl can do this.
    await output(spawn, 'etcdctl', args).catch(() => output(spawn, 'etcdutl', args));
  }

  lastLines(): string {
    return readFileSync(`${this.#dir}.log`, 'utf8').slice(-1000);
  }
}

async function output(run: Spawn, file: string, args: readonly string[]): Promise<string> {
  const child = run(file, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  if (child.stdout === null || child.stderr === null)
    throw new Error(`the output of ${file} is not piped`);
  const [stdout, stderr, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  if (code !== 0) throw new Error(`${file} ended with ${code}: ${stderr}`);
  return stdout;
}

async function makeCertificates(dir: string, hosts: readonly string[]): Promise<void> {
  const make = (name: string, ...args: readonly string[]): Promise<unknown> => {
    const fixed = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30'.split(' ');
    const names = ['-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.pem`];
    return promisify(execFile)('openssl', [...fixed, ...names, ...args], { cwd: dir });
  };
  const signed = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'basicConstraints=CA:FALSE'];
  await make('ca');
  await Promise.all([
    make(
      'server',
      ...signed,
      '-addext',
      `subjectAltName=${hosts.map((host) => `IP:${host}`).join(',')}`,
    ),
    make('root', ...signed),
    make('flotilla', ...signed),
  ]);
}
