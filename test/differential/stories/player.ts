import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Ran, runProcess } from '../../run-process.ts';
import type { Step } from '../steps.ts';
import { repository } from './registry.ts';
import { markData, type Scene, sceneOf } from './scene.ts';
import type { Stage } from './stages.ts';
import { checkoutOf, edited, emptyWorkspace, filesOf, isEdit, type Workspace } from './workspace.ts';

export type Result = Pick<Ran, 'code' | 'stderr'>;

const commandMs = 45_000;
/** A command in the background has done its work if it prints nothing for this long. */
const silenceMs = 2000;
const nothing: Result = { code: 0, stderr: '' };

/** Plays the steps of one story on a stage. */
export class Player {
  readonly #stage: Stage;
  #workspace = emptyWorkspace;
  #background: { readonly child: ChildProcess; readonly ended: Promise<Ran> } | undefined;
  #lastOutputMs = 0;

  private constructor(stage: Stage) {
    this.#stage = stage;
  }

  static async on(stage: Stage): Promise<Player> {
    await stage.clear();
    await stage.api.ok('POST', `/images/create?fromImage=${repository}&tag=1`);
    rmSync(stage.pathOf(''), { recursive: true, force: true });
    stage.registry.moveTag(emptyWorkspace.tag);
    return new Player(stage);
  }

  get workspace(): Workspace {
    return this.#workspace;
  }

  /** Returns null for an edit that no command is watching. */
  async play(step: Step): Promise<Result | null> {
    this.#workspace = edited(this.#workspace, step);
    if (step.startsWith('tag ')) this.#stage.registry.moveTag(this.#workspace.tag);
    this.#writeFiles();
    if (isEdit(step)) return this.#background === undefined ? null : this.#untilSilent();
    if (step === '^C') return this.interrupt();
    if (step === 'reboot' || step === 'restart-daemon') {
      await this.interrupt();
      await this.#stage.events[step]?.();
      return nothing;
    }
    const before = await this.look();
    const args = step
      .replace(/^interrupt | &$/, '')
      .replace(/@(\w+)/, (_, service) => firstOf(before, service))
      .split(' ');
    const child = this.#stage.start(this.#workspace.cwd, args);
    const ended = runProcess(() => child, {
      timeoutMs: step.endsWith(' &') ? 4 * commandMs : commandMs,
    });
    if (!/^interrupt | &$/.test(step)) return resultOf(await ended);
    this.#background = { child, ended };
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', () => (this.#lastOutputMs = performance.now()));
    if (step.endsWith(' &')) return this.#untilSilent();
    const idsOf = ({ containers }: Scene): string => containers.map((one) => one.id).join();
    while (isRunning(child) && idsOf(await this.look()) === idsOf(before)) await setTimeout(30);
    return this.interrupt();
  }

  look(): Promise<Scene> {
    return sceneOf(this.#stage.api);
  }

  /** Marks the data, and returns the scene with which the next step begins. */
  async endStep(scene: Scene, index: number): Promise<Scene> {
    markData(scene, `from step ${index + 1}`);
    return this.look();
  }

  /** Presses Ctrl-C, if a command runs in the background. */
  async interrupt(): Promise<Result> {
    if (this.#background === undefined) return nothing;
    const { child, ended } = this.#background;
    this.#background = undefined;
    if (isRunning(child)) process.kill(-Number(child.pid), 'SIGINT');
    return resultOf(await ended);
  }

  async #untilSilent(): Promise<Result> {
    const beganMs = performance.now();
    const isBusy = (nowMs: number): boolean =>
      nowMs < Math.max(beganMs, this.#lastOutputMs) + silenceMs && nowMs < beganMs + 15_000;
    while (isBusy(performance.now())) await setTimeout(100);
    return nothing;
  }

  /** Writes in place, and only what has changed, because mounts and watchers notice both. */
  #writeFiles(): void {
    const dir = this.#stage.pathOf(this.#workspace.cwd);
    const files = filesOf(checkoutOf(this.#workspace));
    if (!('compose.override.yaml' in files)) rmSync(join(dir, 'compose.override.yaml'), { force: true });
    for (const [name, text] of Object.entries(files)) {
      const path = join(dir, name);
      mkdirSync(dirname(path), { recursive: true });
      if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
    }
  }
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** Without the lines of progress, which would fill the records. */
function resultOf({ code, stderr }: Ran): Result {
  return {
    code,
    stderr: stderr.replace(/^(?: (?:Container|Network|Volume) |#\d+ | [\da-f]{12} ).*\n/gm, ''),
  };
}

function firstOf({ containers }: Scene, service: string): string {
  const own = containers.filter((one) => one.service === service && (!one.isTask || one.pid !== 0));
  return own[0]?.id ?? 'absent';
}
