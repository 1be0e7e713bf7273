import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { asksForDeployment, filesToSend, warnedOf, warningsIn } from './hints.ts';
import { type Layout, type Mount, mountText, projectDir, repositoryDir } from './layout.ts';
import { givenFile, mark, OneMachine } from './one-machine.ts';
import { composeNames } from './public-layout.ts';
import type { Outcome, Site } from './site.ts';

/** `warnings`: those of the first deployment. */
export type Verdict = { readonly faults: readonly string[]; readonly warnings: readonly string[] };

const done: Outcome = { isOk: true, output: '' };

/**
 * Takes a layout through the life of an application. After each step, every container reads and writes its mounts. No
 * warning excuses a difference: the user does what it says, and then there must be none.
 */
export class Story {
  readonly #site: Site;
  readonly #layout: Layout;
  readonly #expected = new OneMachine();
  readonly #faults: string[] = [];
  /** By service. */
  readonly #processes = new Map<string, string>();
  /** What a recovery need not bring back. */
  #unsaved: readonly Mount[] = [];
  #warnings: readonly string[] = [];
  #version = 0;

  constructor(site: Site, layout: Layout) {
    this.#site = site;
    this.#layout = layout;
  }

  /** `only`: the names of some steps. */
  async play(only?: readonly string[]): Promise<Verdict> {
    const { machines } = this.#site;
    const steps = {
      deploy: () => this.#firstDeployment(),
      edit: () => this.#edit('second'),
      update: () => this.#deploy(),
      ...(!this.#layout.startsAsCluster && {
        grow: () => machines.grow().then(() => this.#deploy(this.#version)),
        'edit-in-cluster': () => this.#edit('third'),
        'update-in-cluster': () => this.#deploy(),
      }),
      reboot: () => this.#reboot(),
      'down-and-up': () => this.#downAndUp(),
      recovery: () => this.#recover(),
    };
    for (const [name, step] of Object.entries(steps)) {
      if (only?.includes(name) === false) continue;
      const { isOk, output } = await step();
      if (isOk) await this.#judge(name);
      else this.#faults.push(`${name}: the command failed\n${output.trim()}`);
      if (this.#faults.length > 0) break;
    }
    return { faults: this.#faults, warnings: this.#warnings };
  }

  #give(mount: Mount, words: readonly string[]): void {
    const path = givenFile(mount);
    const file = this.#site.prepare(path);
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
    const kept = lines.filter((line) => line !== '' && !line.startsWith(mark));
    this.#site.writeFile(path, [...kept, ...words.map((word) => mark + word), ''].join('\n'));
    this.#expected.set(path, words);
  }

  async #firstDeployment(): Promise<Outcome> {
    const { mounts, publicDir, hasGit, startsAsCluster, externalVolumes = [] } = this.#layout;
    const site = this.#site;
    if (publicDir !== undefined) {
      cpSync(publicDir, site.prepare(projectDir), { recursive: true, verbatimSymlinks: true });
      for (const name of composeNames) rmSync(site.prepare(join(projectDir, name)), { force: true });
    }
    for (const mount of mounts) {
      if (mount.content === 'filled') this.#give(mount, ['first']);
      else if (mount.isFile) this.#give(mount, []);
      else if (mount.content === 'empty') mkdirSync(site.prepare(mount.path), { recursive: true });
    }
    for (const path of new Set(mounts.flatMap((one) => (one.isLink ? one.path : []))))
      symlinkSync(basename(path), site.prepare(path.replace(/-real$/, '')));
    if (hasGit && !site.isIndirect) site.commit();
    if (startsAsCluster) await site.machines.grow();
    for (const name of externalVolumes) await site.machines.run(['volume', 'create', name]);
    const outcome = await this.#deploy();
    this.#warnings = warningsIn(outcome.output);
    const needless = site.permits.filter((one) => one.includes('/projects/app'));
    if (needless.length > 0)
      this.#faults.push(`deploy: the project's own paths need ${needless.join(' ')}`);
    return outcome;
  }

  async #deploy(version = this.#version + 1): Promise<Outcome> {
    this.#version = version;
    return shown(await this.#site.deploy(this.#layout.composeFile(version)));
  }

  /** The user edits no file that a container writes to. */
  async #edit(word: string): Promise<Outcome> {
    const { mounts, hasGit } = this.#layout;
    const written = new Set(mounts.flatMap((one) => (one.isFile && !one.isReadOnly ? one.path : [])));
    for (const mount of mounts)
      if (mount.content === 'filled' && !written.has(mount.path)) this.#give(mount, [word]);
    if (hasGit || this.#site.isIndirect) this.#addOrRemoveFiles(word === 'second');
    if (hasGit && !this.#site.isIndirect) this.#site.commit();
    const sent = this.#site.isIndirect ? await this.#deploy(this.#version) : done;
    if (!sent.isOk) return sent;
    const restarted = shown(await this.#site.compose('restart'));
    if (!restarted.isOk || this.#site.isIndirect) return restarted;
    // With a repository, only the files that a container has changed need `send`.
    const files = hasGit ? [] : filesToSend(restarted.output);
    const forced = files.length > 0 ? shown(await this.#site.compose('send', ...files)) : done;
    return forced.isOk && asksForDeployment(restarted.output) ? this.#deploy(this.#version) : forced;
  }

  /** In each directory of the project. */
  #addOrRemoveFiles(isAdding: boolean): void {
    for (const { place, isFile, content, path } of this.#layout.mounts) {
      if (place !== 'project' || isFile || content !== 'filled') continue;
      const file = `${path}/more/added`;
      if (isAdding) this.#site.writeFile(file, `${mark}added\n`);
      else this.#site.removeFile(file);
      this.#expected.set(file, isAdding ? ['added'] : null);
    }
  }

  async #reboot(): Promise<Outcome> {
    const { startedByHand = [] } = this.#layout;
    await this.#site.machines.reboot();
    return startedByHand.length === 0
      ? done
      : shown(await this.#site.compose('start', ...startedByHand));
  }

  async #downAndUp(): Promise<Outcome> {
    const down = shown(await this.#site.compose('down'));
    for (const mount of this.#layout.mounts)
      if (mount.place === 'anonymous') this.#expected.empty(mount);
    return down.isOk ? this.#deploy() : down;
  }

  /** A backup may lack a directory of the system, and read-only files outside the project. The restore names those. */
  async #recover(): Promise<Outcome> {
    const outcome = await this.#site.recover();
    shown(outcome);
    const isOutside = ({ path }: Mount): boolean =>
      !path.startsWith(this.#site.way === 'push' ? repositoryDir : projectDir);
    const { mounts } = this.#layout;
    const missed = warnedOf(outcome.restoreOutput ?? '', mounts);
    this.#unsaved = warnedOf(outcome.output, mounts).filter(
      (one) => one.place === 'system' || (one.isReadOnly && isOutside(one) && missed.includes(one)),
    );
    return outcome;
  }

  async #judge(step: string): Promise<void> {
    const fault = (text: string): void => void this.#faults.push(`${step}: ${text}`);
    for (const service of this.#layout.services) {
      const mounts = this.#layout.mounts.filter(
        (one) => one.users.includes(service) && !this.#unsaved.includes(one),
      );
      const word = `${step}-${service}`;
      const visit = await this.#site.machines.visit(service, mounts, word);
      if (visit === null) return fault(`${service} doesn't run`);
      if (step === 'grow' && visit.process !== this.#processes.get(service))
        fault(`${service} was restarted, although nothing has changed`);
      this.#processes.set(service, visit.process);
      for (const [index, mount] of mounts.entries()) {
        const expected = this.#expected.look(mount);
        if (visit.seen[index] !== expected)
          fault(`${mountText(mount)}: ${service} sees "${visit.seen[index]}" instead of "${expected}"`);
        if (visit.couldWrite[index] === mount.isReadOnly)
          fault(`${mountText(mount)}: ${service} ${mount.isReadOnly ? 'can' : "can't"} write to it`);
      }
      for (const mount of mounts) if (!mount.isReadOnly) this.#expected.write(mount, word);
    }
  }
}

function shown(outcome: Outcome): Outcome {
  if (process.env['VERBOSE']) console.log(outcome.output);
  return outcome;
}
