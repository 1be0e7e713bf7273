import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { messageOf } from '../../../src/base/app-error.ts';
import { permitsIn } from './hints.ts';
import { type Mount, projectDir, repositoryDir, type Way } from './layout.ts';

export type Outcome = { readonly isOk: boolean; readonly output: string };

/** What a container has found in its mounts before it wrote to them. `process` changes with each start. */
export type Visit = {
  readonly process: string;
  readonly seen: readonly string[];
  readonly couldWrite: readonly boolean[];
};

/** A server and two more machines, with real containers or simulated. */
export type Machines = {
  /** Where this host has a path of the story. The repository is the user's, and all else is the server's. */
  readonly onDisk: (path: string) => string;
  /** Runs `flotilla` where the user is: in the project's directory, if the way has one. */
  readonly run: (args: readonly string[]) => Promise<Outcome>;
  /** Calls the server's API. */
  readonly call: (work: (client: Client<unknown>) => Promise<Outcome>) => Promise<Outcome>;
  /** Where the server finds the user's repository. */
  readonly repositoryUrl: string;
  /** Waits for the service's container. null: it doesn't start. */
  readonly visit: (service: string, mounts: readonly Mount[], word: string) => Promise<Visit | null>;
  readonly grow: () => Promise<void>;
  readonly reboot: () => Promise<void>;
  /** Runs `flotilla` on the server, with the variables of a repository that outlives it. */
  readonly runOnServer: (args: readonly string[]) => Promise<Outcome>;
  /** All servers are lost. One is installed anew, so the daemon's directory has the same path, as on real servers. */
  readonly replaceServers: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/** The user, who reaches the machines in one of the ways. */
export class Site {
  readonly machines: Machines;
  readonly way: Way;
  /** What the admin had to permit. */
  permits: readonly string[] = [];
  /** The texts that the user has put into the project, by their path relative to it. */
  readonly #typed = new Map<string, string>();
  #hasRepository = false;

  constructor(machines: Machines, way: Way) {
    this.machines = machines;
    this.way = way;
    mkdirSync(machines.onDisk(projectDir), { recursive: true });
  }

  /** Returns where this host has the path, after it has created the parents. */
  prepare(path: string): string {
    mkdirSync(join(this.machines.onDisk(path), '..'), { recursive: true });
    return this.machines.onDisk(path);
  }

  removeFile(path: string): void {
    rmSync(this.machines.onDisk(path), { force: true });
    this.#typed.delete(path.slice(projectDir.length + 1));
  }

  /** Git and most editors put a new file in the place of the old one. */
  writeFile(path: string, text: string): void {
    this.removeFile(path);
    writeFileSync(this.prepare(path), text);
    if (path.startsWith(`${projectDir}/`)) this.#typed.set(path.slice(projectDir.length + 1), text);
  }

  /** Whether edited files only arrive with a deployment. */
  get isIndirect(): boolean {
    return this.way === 'push' || this.way === 'editor';
  }

  commit(): void {
    const script = `{ [ -d .git ] || git init -q -b main --template=; } && git add -Af &&
      git -c user.name=a -c user.email=a@site.test -c maintenance.auto=0 commit -q --allow-empty -m change`;
    execFileSync('sh', ['-c', script], { cwd: this.machines.onDisk(repositoryDir) });
  }

  deploy(file: string): Promise<Outcome> {
    writeFileSync(this.prepare(`${projectDir}/compose.yaml`), file);
    if (this.way === 'push') return this.#push();
    if (this.way === 'editor') return this.machines.call((client) => this.#deployText(file, client));
    return this.compose('up', '-d', '--wait');
  }

  compose(...args: readonly string[]): Promise<Outcome> {
    return this.machines.run(['compose', '-p', 'app', ...args]);
  }

  /** All servers are lost after a backup, and an empty machine restores it. */
  async recover(): Promise<Outcome & { readonly restoreOutput?: string }> {
    const { machines } = this;
    const run = (...args: string[]) => machines.runOnServer(['compose', '-p', 'app', ...args]);
    const backup = await run('backup', '--init');
    if (!backup.isOk) return backup;
    await machines.replaceServers();
    const first = await run('restore');
    // The permits were lost with the servers.
    const permits = first.isOk ? [] : permitsIn(first.output);
    if (permits.length > 0) await machines.runOnServer(['permit', 'add', 'app', ...permits]);
    const { isOk, output } = permits.length > 0 ? await run('restore') : first;
    return { isOk, output: `${backup.output}\n${output}`, restoreOutput: output };
  }

  /** If the first push is refused, the admin runs the one command that the refusal names. */
  async #push(): Promise<Outcome> {
    this.commit();
    if (this.#hasRepository) return this.#awaitRun(['git', 'sync', 'app']);
    this.#hasRepository = true;
    const { repositoryUrl: url } = this.machines;
    const first = await this.#awaitRun([
      'git',
      'add',
      'app',
      url,
      '--poll=0',
      '-f',
      'deploy/compose.yaml',
    ]);
    this.permits = first.isOk ? [] : permitsIn(first.output);
    if (this.permits.length === 0) return first;
    const granted = await this.machines.run(['permit', 'add', 'app', ...this.permits]);
    return granted.isOk ? this.#awaitRun(['git', 'sync', 'app']) : granted;
  }

  async #awaitRun(args: readonly string[]): Promise<Outcome> {
    const begun = await this.machines.run(args);
    return begun.isOk ? this.machines.run(['git', 'logs', '--follow', 'app']) : begun;
  }

  /** The call that the editor of the web UI makes. */
  async #deployText(text: string, client: Client<unknown>): Promise<Outcome> {
    const [{ path: composePath }] = (await client.call(readSource, { project: 'app' })).files;
    const body = {
      files: [{ path: composePath, text }],
      otherFiles: [...this.#typed].map(([path, typed]) => ({
        path: join(composePath, '..', path),
        text: typed,
      })),
      mode: 'deploy',
    } as const;
    const lines = new Set<string>();
    try {
      for await (const one of client.events(deploySource, { project: 'app', body })) {
        for (const { severity, code, message } of one.kind === 'diagnostics' ? one.diagnostics : [])
          lines.add(`${severity} ${code}: ${message}`);
        if (one.kind === 'change' && one.event.kind === 'warning')
          lines.add(`warning ${one.event.code}: ${one.event.message}`);
      }
    } catch (error) {
      lines.add(`error ${messageOf(error)}`);
    }
    return {
      isOk: !lines.values().some((line) => line.startsWith('error')),
      output: [...lines].join('\n'),
    };
  }
}
