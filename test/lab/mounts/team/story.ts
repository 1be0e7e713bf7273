import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { getStatus } from '../../../../src/api/status.ts';
import { type Application, castOf, type Role, type User } from './cast.ts';
import { hintsIn } from './hints.ts';
import type { Breach, Seen } from './model.ts';
import { filesOf, type Names } from './project.ts';
import { type Crash, type Host, hosts, type Running, type Servers, type Typed } from './servers.ts';
import { visit } from './visit.ts';

/** It ends the story. */
export class BrokenLaw extends Error {
  readonly breach: Breach;

  constructor(breach: Breach) {
    super(breach.what);
    this.breach = breach;
  }
}

type Typing = { readonly isHarmless?: boolean; readonly input?: string };

const changing =
  /\b(?:deploy|up -d|rollback|env apply|domain add|volume add|override set|backup run|restore)\b/;

/** What a team types, and the laws that hold meanwhile. */
export class TeamStory {
  readonly servers: Servers;
  readonly cast: Record<Role, User>;
  /** The last command, with its output. */
  transcript = '';
  /** Whether a command of the present step was refused. */
  isRefused = false;
  /** A user has gone on past a warning about a loss. That ends the story. */
  isLossAccepted = false;
  /** What the last restore or recovery has printed, until the step after it. */
  restoreOutput = '';
  /** It strikes the next command that changes containers or data. The user then repeats that command. */
  crash: Omit<Crash, 'host'> | undefined;
  /** What each user's last command has suggested. */
  readonly hints: Map<User, string[][]> = new Map();
  /** The processes and the answers of each application after the last step. */
  readonly #last = new Map<Application, { processes: string; seen: Seen }>();
  #wordCount = 0;

  constructor(servers: Servers, seed: number, names: Names) {
    this.servers = servers;
    this.cast = castOf(seed, names, servers.dirOn);
  }

  word(prefix: string): string {
    return `${prefix}${(this.#wordCount += 1)}`;
  }

  /** What the judge has last seen of an application. */
  seenOf(app: Application): Seen {
    return this.#last.get(app).seen;
  }

  /** Gives a user the present files, and at first the contexts, the repository and the link. */
  async sitDown(user: User): Promise<void> {
    const { home, dir, host } = user.shell;
    const [hasHome, hasDir] = [existsSync(home), existsSync(dir)];
    this.write(user);
    if (host !== 'laptop' || hasDir) return;
    for (const name of hasHome ? [] : ['prod', 'staging'])
      await this.typeExactly(user, ['context', 'create', name, '--docker', `host=ssh://${name}.test`]);
    const origin = join(home, '../origins', user.app.name);
    if (!existsSync(origin)) createRepository(origin, user.app.name);
    cpSync(origin, dir, { recursive: true });
    await this.typeExactly(user, ['context', 'link', 'prod']);
  }

  write({ app, shell }: User, files = filesOf(app.model.written, app.traits, app.names)): void {
    for (const [name, text] of Object.entries(files)) {
      const path = join(shell.dir, name);
      mkdirSync(dirname(path), { recursive: true });
      if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
    }
  }

  type(user: User, args: readonly string[], typing?: Typing): Promise<Typed> {
    return this.typeExactly(user, [...user.options, ...args], typing);
  }

  /** Law 5. Errors: BrokenLaw. */
  async typeExactly(user: User, args: readonly string[], typing: Typing = {}): Promise<Typed> {
    if (this.crash !== undefined && changing.test(args.join(' '))) {
      await this.#interrupt(user, args, this.crash);
      // The first rollback may have happened, and may have left no older code.
      if (args.includes('rollback')) return this.typeExactly(user, args, { isHarmless: false });
    }
    const processes = async () => processesOf(await this.servers.running(user.app.host));
    const before = typing.isHarmless === false ? await processes() : undefined;
    const typed = await this.servers.type(user.shell, args, typing.input);
    this.transcript = `$ flotilla ${args.join(' ')}\n${typed.output}`.trim();
    if (process.env['VERBOSE']) console.log(this.transcript);
    this.hints.set(user, hintsIn(typed.output, args));
    this.isRefused ||= !typed.isOk;
    if (typed.isOk || before === (await processes())) return typed;
    const what =
      before === undefined ? 'a harmless command has failed' : 'a refusal has changed containers';
    throw new BrokenLaw({ law: 5, what, detail: args.join(' ') });
  }

  /** Runs a script in the web server's container. Returns its output; null in the simulation. */
  async inWeb({ host, name, names }: Application, script: string): Promise<string | null> {
    if (this.servers.freeBytes === undefined) return null;
    const web = (await this.servers.running(host)).find(
      (one) => one.application === name && one.service === names.web,
    );
    const { isOk, output } = await this.servers.exec(host, web.id, ['sh', '-c', script]);
    if (!isOk) throw new Error(`${script}: ${output}`);
    return output.trim();
  }

  /** Law 6: after a crash, each application serves its rows again without a command. Errors: BrokenLaw. */
  async #interrupt(user: User, args: readonly string[], crash: Omit<Crash, 'host'>): Promise<void> {
    const { host } = user.app;
    this.crash = undefined;
    const { output } = await this.servers.type(user.shell, args, undefined, { ...crash, host });
    this.transcript = `$ flotilla ${args.join(' ')} # ${JSON.stringify(crash)}\n${output}`.trim();
    if (process.env['VERBOSE']) console.log(this.transcript);
    const apps = new Set(Object.values(this.cast).map((one) => one.app));
    for (const app of [...apps].filter((one) => one.host === host && one.model.isDeployed)) {
      const isMeant = app === user.app;
      const restored = isMeant && args.includes('restore') ? [app.model.backup.rows] : [];
      const { rows, running } = await this.#whenServing(app);
      if (![app.model.rows, ...restored].some((one) => one.toSorted().join() === rows.toSorted().join()))
        throw new BrokenLaw({ law: 6, what: 'other rows after a crash', detail: rows.join(' ') });
      if (crash.isPowerCut) this.#last.get(app).processes = processesOf(running);
    }
    if (args.includes('rollback')) user.app.model.forgetCode();
  }

  /** Waits until an application serves, and nothing is left of the interrupted command. */
  async #whenServing(app: Application): Promise<{ rows: readonly string[]; running: Running[] }> {
    for (let seconds = 0; ; seconds += 1) {
      await this.servers.wait(1_000);
      const status = await this.servers.call(app.host, (client) =>
        client.call(getStatus, { project: app.name }),
      );
      const running = (await this.servers.running(app.host)).filter(
        (one) => one.application === app.name,
      );
      const seen = await visit(this.servers, app, { running });
      const isBusy =
        status.waits !== undefined || status.problems.some((one) => one.kind === 'restore-unfinished');
      if (seen !== null && typeof seen.rows !== 'string' && !isBusy) return { rows: seen.rows, running };
      const detail = `${app.name}: ${JSON.stringify([seen?.rows, status.problems, status.waits])}`;
      if (seconds === 120) throw new BrokenLaw({ law: 6, what: 'it stays down after a crash', detail });
    }
  }

  /** Laws 1 to 4. Each application then gets another row. `meant`: null for none of them. Errors: BrokenLaw. */
  async judge(meant: Application | null, { isUnchanged = false } = {}): Promise<void> {
    await this.servers.wait(1_000);
    const running = new Map<Host, Running[]>();
    for (const host of hosts) running.set(host, await this.servers.running(host));
    if (running.get('laptop').length > 0)
      throw new BrokenLaw({ law: 1, what: 'the laptop runs containers', detail: '' });
    for (const all of running.values()) refuseSharedFiles(all);
    const apps = new Set(Object.values(this.cast).map((one) => one.app));
    const others = [...apps].filter((one) => one !== meant && one.model.isDeployed);
    for (const app of meant === null ? others : [...others, meant]) {
      const own = running.get(app.host).filter((one) => one.application === app.name);
      const breach = await this.#breachOf(app, own, { isMeant: app === meant, isUnchanged });
      if (breach === null) continue;
      const law = app !== meant ? 1 : isUnchanged && breach.law === 2 ? 4 : breach.law;
      throw new BrokenLaw({ ...breach, law, detail: `${app.name} on ${app.host}: ${breach.detail}` });
    }
  }

  async #breachOf(
    app: Application,
    running: readonly Running[],
    { isMeant, isUnchanged }: Record<'isMeant' | 'isUnchanged', boolean>,
  ): Promise<Breach | null> {
    const { model } = app;
    const row = this.word('row');
    const seen = await visit(this.servers, app, { running, row });
    if (seen === null) return { law: 3, what: "a service doesn't run", detail: app.names.web };
    const breach = model.breachIn(seen, app === this.cast.admin.app);
    if (breach !== null) return breach;
    model.rows = [...model.rows, row];
    model.password ??= seen.password;
    const last = this.#last.get(app);
    const processes = processesOf(running);
    this.#last.set(app, { processes, seen });
    if (!isMeant && processes !== last.processes)
      return { law: 1, what: 'other containers', detail: running.map((one) => one.service).join() };
    if (isUnchanged && seen.password !== last.seen.password)
      return {
        law: 4,
        what: 'another login',
        detail: `${seen.password} instead of ${last.seen.password}`,
      };
    return null;
  }
}

function processesOf(running: readonly Running[]): string {
  return running
    .map((one) => one.process)
    .sort()
    .join();
}

/** Two servers on the same files lose rows, though not in every short run. */
function refuseSharedFiles(running: readonly Running[]): void {
  for (const [files, users] of Map.groupBy(running, (one) => one.files))
    if (files !== null && users.length > 1)
      throw new BrokenLaw({ law: 2, what: "two servers use one database's files", detail: files });
}

/** Repositories with different names share neither their remote nor a commit. */
export function createRepository(dir: string, name: string): void {
  mkdirSync(dir, { recursive: true });
  const script = `git init -q -b main --template= && git remote add origin https://git.test/${name}.git &&
    git -c user.name=a -c user.email=a@site.test -c maintenance.auto=0 commit -q --allow-empty -m ${name}`;
  execFileSync('sh', ['-c', script], { cwd: dir });
}
