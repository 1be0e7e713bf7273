import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { type Mount, projectDir, repositoryDir, systemDir, type Way } from './layout.ts';

export type Outcome = { readonly isOk: boolean; readonly output: string };

const slow = { timeoutMs: 180_000 };

/** The machines of a story, and the user who reaches them in one of the ways. */
export class Site {
  readonly server: Machine;
  readonly added: readonly Machine[];
  /** It has the user's files, unless the user works on the server. Later, it is the empty machine of a recovery. */
  readonly spare: Machine;
  readonly #way: Way;
  readonly #program: string;
  /** The texts that the user has put into the project, by their path relative to it. */
  readonly #typed = new Map<string, string>();
  #hasRepository = false;

  constructor(lab: Lab, way: Way, program: string) {
    this.server = lab.machines[0];
    this.added = lab.machines.slice(1, 3);
    this.spare = lab.machines[3];
    this.#way = way;
    this.#program = program;
    for (const machine of lab.machines) giveOwnDisk(machine);
    mkdirSync(this.#onDisk(projectDir), { recursive: true });
    if (way === 'push')
      this.spare.shell(`git daemon --detach --export-all --base-path=${this.#userDisk}/srv`);
  }

  get #userDisk(): string {
    return this.#way === 'shell' ? diskOf(this.server) : join(this.spare.dir, 'user');
  }

  /** Where this host has a path of the story. The repository is the user's, and all else is the server's. */
  #onDisk(path: string): string {
    return (path.startsWith(`${repositoryDir}/`) ? this.#userDisk : diskOf(this.server)) + path;
  }

  /** Returns where this host has the path, after it has created the parents. */
  prepare(path: string): string {
    mkdirSync(join(this.#onDisk(path), '..'), { recursive: true });
    return this.#onDisk(path);
  }

  writeFile(path: string, text: string): void {
    writeFileSync(this.prepare(path), text);
    if (path.startsWith(`${projectDir}/`)) this.#typed.set(path.slice(projectDir.length + 1), text);
  }

  /** Whether edited files only arrive with a deployment. */
  get isIndirect(): boolean {
    return this.#way === 'push' || this.#way === 'editor';
  }

  async deploy(file: string, mounts: readonly Mount[]): Promise<Outcome> {
    writeFileSync(this.prepare(`${projectDir}/compose.yaml`), file);
    if (this.#way === 'push') return this.#push(mounts);
    return this.#way === 'editor' ? this.#deployText(file) : this.compose('up -d --wait');
  }

  async compose(line: string): Promise<Outcome> {
    const args = ['compose', '-p', 'app', ...line.split(' ')];
    if (this.#way === 'laptop') return outcomeOf(await this.#onLaptop(args));
    const script = `cd ${this.#way === 'shell' ? projectDir : '/'} && exec flotilla "$@"`;
    return outcomeOf(
      await runProcess(() => this.server.start(['sh', '-c', script, 'sh', ...args]), slow),
    );
  }

  /** The laptop has its own /srv. Its `ssh` only enters the server, so it sends no packets. */
  #onLaptop(args: readonly string[]): Promise<Ran> {
    const home = this.#userDisk;
    const ssh = `#!/bin/sh\nexec ${this.server.dir}/shell flotilla system serve-stdio\n`;
    writeFileSync(join(home, 'ssh'), ssh, { mode: 0o755 });
    const script = `mount --bind ${home}/srv /srv && cd ${projectDir} && exec "$@"`;
    const argv = [
      '--mount',
      '--net',
      'sh',
      '-c',
      script,
      'sh',
      this.#program,
      '--host',
      'ssh://server',
      ...args,
    ];
    return runProcess(
      () => spawn('unshare', argv, { env: { HOME: home, PATH: `${home}:${process.env['PATH']}` } }),
      slow,
    );
  }

  /** The admin gives the permits for paths outside the repository, as the manual asks. */
  async #push(mounts: readonly Mount[]): Promise<Outcome> {
    this.spare.shell(`set -e; cd ${this.#userDisk}${repositoryDir}; git init -q -b main; git add -A
      git -c user.name=a -c user.email=a@site.test commit -q --allow-empty -m change`);
    if (this.#hasRepository) await this.server.run(['git', 'sync', 'app'], slow);
    else {
      const permits = mounts.flatMap(({ source }) => (source.startsWith('/') ? `path=${source}` : []));
      if (permits.length > 0) await this.server.ok(['permit', 'add', 'app', ...permits]);
      const url = `git://${this.spare.name}/repo`;
      await this.server.ok(['git', 'add', 'app', url, '--poll', '0', '-f', 'deploy/compose.yaml']);
      this.#hasRepository = true;
    }
    return outcomeOf(await this.server.run(['git', 'logs', '--follow', 'app'], slow));
  }

  /** The call that the editor of the web UI makes. */
  async #deployText(text: string): Promise<Outcome> {
    await this.server.ok(['info']);
    const socketPath = this.server.pathOnHost(join(this.server.dir, 'run', 'flotilla.sock'));
    const client = createClient(httpTransport({ socketPath }));
    const [{ path: composePath }] = (await client.call(readSource, { project: 'app' })).files;
    const body = {
      files: [{ path: composePath, text }],
      otherFiles: [...this.#typed].map(([path, typed]) => ({
        path: join(composePath, '..', path),
        text: typed,
      })),
      mode: 'deploy',
    } as const;
    const lines: string[] = [];
    try {
      for await (const one of client.events(deploySource, {
        project: 'app',
        body,
      })) {
        if (one.kind === 'diagnostics')
          lines.push(
            ...one.diagnostics.map(({ severity, code, message }) => `${severity} ${code}: ${message}`),
          );
        if (one.kind === 'change' && one.event.kind === 'warning')
          lines.push(`warning ${one.event.code}: ${one.event.message}`);
      }
    } catch (error) {
      lines.push(`error ${String(error)}`);
    }
    return { isOk: !lines.some((line) => line.startsWith('error')), output: lines.join('\n') };
  }
}

/** The machines of a lab share this host's files. After each boot, this gives one its own paths for mounts. */
export function giveOwnDisk(machine: Machine): void {
  for (const path of ['/srv', systemDir])
    machine.shell(
      `mkdir -p ${diskOf(machine)}${path} && mount --bind ${diskOf(machine)}${path} ${path}`,
    );
}

function diskOf(machine: Machine): string {
  return join(machine.dir, 'paths');
}

export function outcomeOf({ code, stdout, stderr }: Ran): Outcome {
  return { isOk: code === 0, output: stdout + stderr };
}
