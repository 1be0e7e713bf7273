import { mkdirSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { eventually } from '../../e2e/product/world.ts';
import type { Machine } from '../machine.ts';
import { startSwarm } from '../start-swarm.ts';
import { refusedIn, warnedOf } from './excuses.ts';
import { composeFile, type Mount, mountText, services } from './layout.ts';
import { givenFile, lookScript, OneMachine, writeScript } from './one-machine.ts';
import { giveOwnDisk, type Outcome, outcomeOf, type Site } from './site.ts';

/**
 * `faults`: a container has seen other files than on one machine. `excused`: a command has warned of that, or
 * refused.
 */
export type Verdict = { readonly faults: string[]; readonly excused: string[] };

/** Takes a layout through the life of an application. After each step, every container reads and writes its mounts. */
export class Story {
  readonly #site: Site;
  readonly #expected = new OneMachine();
  readonly #verdict: Verdict = { faults: [], excused: [] };
  /** Those in the compose file. The user removes a mount that a deployment refuses. */
  #mounts: readonly Mount[];
  /** A mount that has once differed would differ in all later steps. */
  readonly #differing = new Set<Mount>();
  /** The mounts that the commands of this step have warned of. */
  #warnedOf: Mount[] = [];
  #version = 0;
  #manager: Machine;

  constructor(site: Site, mounts: readonly Mount[]) {
    this.#site = site;
    this.#mounts = mounts;
    this.#manager = site.server;
  }

  async play(): Promise<Verdict> {
    const steps = {
      deploy: () => this.#firstDeployment(),
      edit: () => this.#edit('second'),
      update: () => this.#deploy(),
      grow: () => this.#grow(),
      'edit-in-cluster': () => this.#edit('third'),
      reboot: () => this.#reboot(),
      'down-and-up': () => this.#downAndUp(),
      recovery: () => this.#recover(),
    };
    for (const [name, step] of Object.entries(steps)) {
      this.#warnedOf = [];
      const { isOk, output } = await step();
      if (!isOk) {
        const list =
          refusedIn(output, this.#mounts).length > 0 ? this.#verdict.excused : this.#verdict.faults;
        list.push(`${name}: the command failed, which ends the story\n${output.trim()}`);
        break;
      }
      await this.#judge(name);
    }
    return this.#verdict;
  }

  async #note(running: Promise<Outcome>): Promise<Outcome> {
    const outcome = await running;
    if (process.env['VERBOSE']) console.log(outcome.output);
    this.#warnedOf.push(...warnedOf(outcome.output, this.#mounts));
    return outcome;
  }

  #give(mount: Mount, words: readonly string[]): void {
    this.#site.writeFile(givenFile(mount), words.map((word) => `${word}\n`).join(''));
    this.#expected.set(givenFile(mount), words);
  }

  async #firstDeployment(): Promise<Outcome> {
    for (const mount of this.#mounts) {
      if (mount.content === 'filled') this.#give(mount, ['first']);
      else if (mount.isFile) this.#give(mount, []);
      else if (mount.content === 'empty') mkdirSync(this.#site.prepare(mount.path), { recursive: true });
      if (mount.isLink)
        symlinkSync(basename(mount.path), this.#site.prepare(mount.path.replace(/-real$/, '')));
    }
    for (;;) {
      const outcome = await this.#deploy();
      const refused = refusedIn(outcome.output, this.#mounts);
      if (outcome.isOk || refused.length === 0) return outcome;
      this.#verdict.excused.push(...refused.map((one) => `deploy: refused ${mountText(one)}`));
      this.#mounts = this.#mounts.filter((one) => !refused.includes(one));
      this.#warnedOf = [];
    }
  }

  #deploy(version = this.#version + 1): Promise<Outcome> {
    this.#version = version;
    return this.#note(this.#site.deploy(composeFile(this.#mounts, version), this.#mounts));
  }

  /** The user edits no file that a container writes to. */
  async #edit(word: string): Promise<Outcome> {
    for (const mount of this.#mounts)
      if (mount.content === 'filled' && (mount.isReadOnly || !mount.isFile)) this.#give(mount, [word]);
    const sent = this.#site.isIndirect ? await this.#deploy(this.#version) : null;
    return sent?.isOk === false ? sent : this.#note(this.#site.compose('restart'));
  }

  async #grow(): Promise<Outcome> {
    await startSwarm([this.#site.server, ...this.#site.added]);
    return this.#deploy();
  }

  async #reboot(): Promise<Outcome> {
    const machines = [this.#site.server, ...this.#site.added];
    for (const machine of machines) await machine.powerOff();
    for (const machine of machines) {
      await machine.powerOn();
      giveOwnDisk(machine);
    }
    await Promise.all(machines.map((machine) => machine.run(['info'])));
    return { isOk: true, output: '' };
  }

  async #downAndUp(): Promise<Outcome> {
    const down = await this.#note(this.#site.compose('down'));
    for (const mount of this.#mounts) if (mount.place === 'anonymous') this.#expected.empty(mount);
    return down.isOk ? this.#deploy() : down;
  }

  /** All servers are lost after a backup, and an empty machine restores it. */
  async #recover(): Promise<Outcome> {
    const { server, added, spare } = this.#site;
    const env = { RESTIC_REPOSITORY: join(spare.dir, 'restic'), RESTIC_PASSWORD: 'horse' };
    const run = (machine: Machine, ...args: string[]): Promise<Outcome> =>
      this.#note(
        machine.run(['compose', '-p', 'app', ...args], { env, timeoutMs: 300_000 }).then(outcomeOf),
      );
    const backup = await run(server, 'backup', '--init');
    if (!backup.isOk) return backup;
    for (const machine of [server, ...added]) await machine.powerOff();
    this.#manager = spare;
    return run(spare, 'restore');
  }

  async #judge(step: string): Promise<void> {
    for (const service of services) await this.#untilRunning(service);
    const pairs = this.#mounts.flatMap((mount) => mount.users.map((service) => ({ mount, service })));
    for (const { mount, service } of pairs) {
      const word = `${step}-${service}`;
      const { isOk } = await this.#exec(service, writeScript(mount, word));
      if (!mount.isReadOnly) this.#expected.write(mount, word);
      if (isOk === mount.isReadOnly)
        this.#differs(step, mount, `${service} ${isOk ? 'can' : "can't"} write to it`);
    }
    for (const { mount, service } of pairs) {
      const seen = (await this.#exec(service, lookScript(mount))).output.trim();
      const expected = this.#expected.look(mount);
      if (seen !== expected)
        this.#differs(
          step,
          mount,
          `${service} sees ${JSON.stringify(seen)} instead of ${JSON.stringify(expected)}`,
        );
    }
  }

  #differs(step: string, mount: Mount, how: string): void {
    if (this.#differing.has(mount)) return;
    this.#differing.add(mount);
    const list = this.#warnedOf.includes(mount) ? this.#verdict.excused : this.#verdict.faults;
    list.push(`${step}: ${mountText(mount)}: ${how}`);
  }

  #untilRunning(service: string): Promise<Outcome> {
    return eventually(
      () => this.#exec(service, 'true'),
      ({ isOk }) => isOk,
      90_000,
    );
  }

  async #exec(service: string, script: string): Promise<Outcome> {
    return outcomeOf(await this.#manager.run(['exec', `app-${service}-1`, 'sh', '-c', script]));
  }
}
