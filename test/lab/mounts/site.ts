import { join } from 'node:path';
import type { Client } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { messageOf } from '../../../src/base/app-error.ts';
import { Checkout, textOf } from './checkout.ts';
import { type Layout, otherCheckouts, projectDir, type Way } from './layout.ts';
import type { Caller, Machines, Outcome } from './machines.ts';
import type { Code, Model } from './model.ts';

/** The password in the first user's `.env`. */
export const firstPassword = 'first';

/** The users, who reach the machines in their ways. */
export class Site {
  readonly machines: Machines;
  readonly checkout: Checkout;
  readonly isShell: boolean;
  /** What the admin had to permit. */
  readonly permits: string[] = [];
  /** The server has stored the password, so that of a colleague's `.env` must not count. */
  hasStoredPassword = false;
  readonly #layout: Layout;
  readonly #model: Model;
  #hasRepository = false;
  #token: string | undefined;

  constructor(machines: Machines, layout: Layout, model: Model) {
    this.machines = machines;
    this.checkout = new Checkout(machines.onDisk, layout);
    this.isShell = layout.ways.includes('shell');
    this.#layout = layout;
    this.#model = model;
    if (layout.hasGeneratedPassword) this.checkout.setPassword(projectDir, firstPassword);
  }

  /** The first user, in the project's directory. */
  get owner(): Caller {
    return { dir: projectDir, isRemote: !this.isShell };
  }

  /** Runs a command in the directory of the shell. In other stories, it runs on the server without any files. */
  run(...args: readonly string[]): Promise<Outcome> {
    return this.machines.run(args, this.isShell ? this.owner : {});
  }

  compose(...args: readonly string[]): Promise<Outcome> {
    return this.run('compose', '-p', 'app', ...args);
  }

  /** The containers of a shell write to the user's own files, and the user leaves those alone. */
  switchTo(code: Code): void {
    this.checkout.switchTo(code, (path) => this.isShell && this.#model.data.has(path));
  }

  /** `running`: the code that the editor shows; undefined for a new application. */
  deploy(
    way: Way,
    code: Code,
    { running, isAtomic }: { running?: Code; isAtomic: boolean },
  ): Promise<Outcome> {
    this.switchTo(code);
    const up = [
      'compose',
      '-p',
      'app',
      'up',
      '-d',
      '--remove-orphans',
      isAtomic ? '--atomic' : '--wait',
    ];
    return this.#permitting(async () => {
      if (way === 'push') return this.#push();
      if (way === 'editor') return this.machines.call((client) => this.#type(client, code, running));
      const caller = way === 'shell' || way === 'laptop' ? this.owner : await this.#other(way);
      return this.machines.run(up, caller);
    });
  }

  /** All servers are lost after a backup, and an empty machine restores it. */
  async recover(): Promise<Outcome> {
    const run = (...args: string[]) => this.machines.run(['compose', '-p', 'app', ...args]);
    const backup = await run('backup', '--init');
    if (!backup.isOk) return backup;
    await this.machines.replaceServers();
    this.#hasRepository = false;
    this.#token = undefined;
    return this.#permitting(() => run('restore'));
  }

  /** If a command is refused for its permits, the admin grants those that the refusal names. */
  async #permitting(attempt: () => Promise<Outcome>): Promise<Outcome> {
    const first = await attempt();
    const permits = first.isOk ? [] : permitsIn(first.output);
    if (permits.length === 0) return first;
    this.permits.push(...permits);
    const granted = await this.machines.run(['permit', 'add', 'app', ...permits]);
    return granted.isOk ? attempt() : granted;
  }

  async #other(way: keyof typeof otherCheckouts): Promise<Caller> {
    const dir = `${otherCheckouts[way]}/deploy`;
    this.checkout.copyTo(otherCheckouts[way]);
    if (this.#layout.publicDir === undefined)
      this.checkout.setPassword(dir, way === 'colleague' && this.hasStoredPassword ? 'other' : null);
    if (way === 'colleague') return { dir, isRemote: true };
    const create = ['user', 'create', 'ci', '--role', 'deployer', '--project', 'app', '-q'];
    this.#token ??= (await this.machines.run(create)).output.split('\n')[0];
    return { dir, isRemote: true, token: this.#token };
  }

  async #push(): Promise<Outcome> {
    const add = ['add', 'app', this.machines.repositoryUrl, '--poll=0', '-f', 'deploy/compose.yaml'];
    const begun = await this.machines.run(['git', ...(this.#hasRepository ? ['sync', 'app'] : add)]);
    this.#hasRepository = true;
    return begun.isOk ? this.machines.run(['git', 'logs', '--follow', 'app']) : begun;
  }

  /** The call that the editor of the web UI makes. */
  async #type(client: Client<unknown>, code: Code, running: Code | undefined): Promise<Outcome> {
    const [{ path: composePath }] = (await client.call(readSource, { project: 'app' })).files;
    const changed = [...code.files].filter(([path, file]) => running?.files.get(path) !== file);
    const body = {
      files: [{ path: composePath, text: this.#layout.composeFile(code) }],
      otherFiles: changed.map(([path, file]) => ({
        path: join(composePath, '..', path.slice(projectDir.length)),
        text: textOf(file),
      })),
      mode: 'deploy',
    } as const;
    const lines = new Set<string>();
    try {
      for await (const one of client.events(deploySource, { project: 'app', body })) {
        for (const { severity, message, hint } of one.kind === 'diagnostics' ? one.diagnostics : [])
          lines.add(`${severity}: ${message}\n${hint ?? ''}`);
        if (one.kind === 'change' && one.event.kind === 'warning')
          lines.add(`warning: ${one.event.message}`);
      }
    } catch (error) {
      lines.add(`error: ${messageOf(error)}`);
    }
    return {
      isOk: !lines.values().some((line) => line.startsWith('error')),
      output: [...lines].join('\n'),
    };
  }
}

/** The permits that a refusal asks for. */
export function permitsIn(output: string): string[] {
  const commands = [...output.matchAll(/flotilla (?:--host \S+ )?permit add app ([^`\n&]+)/g)];
  // A hint may go on after its command.
  const words = commands.flatMap((one) => one[1].split(/[,;] /)[0].match(/'[^']*'|\S+/g) ?? []);
  return [...new Set(words.map((word) => word.replaceAll("'", '')))];
}
