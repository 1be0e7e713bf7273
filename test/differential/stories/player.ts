import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Ran, runProcess } from '../../run-process.ts';
import { signalIfThere } from '../../processes.ts';
import type { Step } from '../steps.ts';
import { pauseSince, stretched, untilIdle } from './load.ts';
import { answerIn, isQuestion } from './questions.ts';
import { listenIn, repository } from './registry.ts';
import { type Container, markData, type Scene, sceneOf, unmarked } from './scene.ts';
import type { Stage } from './stages.ts';
import {
  checkoutOf,
  edited,
  emptyWorkspace,
  filesOf,
  isEdit,
  mergedFile,
  notedImage,
  type Workspace,
} from './workspace.ts';

/** `progress` has the lines about containers, such as `app-web-1 Recreated`. */
export type Result = Pick<Ran, 'code' | 'stderr'> & {
  readonly progress?: readonly string[];
  /** What a question has printed. */
  readonly answer?: string;
  /** Of a command that waits for health: the containers that had not been checked when it returned. */
  readonly unchecked?: readonly Container[];
};

/** The commands that Docker only ends once their containers are healthy. */
const waiting = /--wait|--detach=false|^service (?:create|update|scale|rollback) (?!-d|.* -d )/;

const commandMs = 45_000;
/** A command in the background has done its work if it prints nothing for this long. */
const silenceMs = 1500;
const nothing: Result = { code: 0, stderr: '' };

/** Plays the steps of one story on a stage. */
export class Player {
  readonly #stage: Stage;
  #workspace = emptyWorkspace;
  #background: { readonly child: ChildProcess; readonly ended: Promise<Ran> } | undefined;
  /** It has failed at its own step, so it watches no edits. */
  #hasBackgroundFailed = false;
  #listener: Server | undefined;
  #lastOutputMs = 0;
  #notedImage = '';
  #lastStderr = '';
  #lastStep = '';

  private constructor(stage: Stage) {
    this.#stage = stage;
  }

  static async on(stage: Stage): Promise<Player> {
    await stage.clear();
    await stage.api.ok('POST', `/images/create?fromImage=${repository}&tag=1`);
    rmSync(stage.pathOf(''), { recursive: true, force: true });
    stage.registry.clear();
    stage.registry.moveTag(emptyWorkspace.tag);
    return new Player(stage);
  }

  get workspace(): Workspace {
    return this.#workspace;
  }

  /** Returns null for an edit that no command is watching. */
  async play(step: Step): Promise<Result | null> {
    const result = await this.#play(step);
    this.#lastStderr = result?.stderr ?? '';
    this.#lastStep = step;
    if (result === null || !waiting.test(step)) return result;
    return { ...result, unchecked: (await this.look()).containers.filter((one) => one.isUnchecked) };
  }

  async #play(step: Step): Promise<Result | null> {
    this.#workspace = edited(this.#workspace, step);
    if (step.startsWith('tag ')) this.#stage.registry.moveTag(this.#workspace.tag);
    if (step.startsWith('listen ')) await this.#listen(Number(step.split(' ')[1]));
    this.#writeFiles(this.#workspace.cwd);
    if (isEdit(step))
      return this.#background === undefined || this.#hasBackgroundFailed ? null : this.#untilSilent();
    if (step === '^C') return this.interrupt();
    if (step.startsWith('type-hint ')) return this.#typeHint();
    if (step === 'reboot' || step === 'restart-daemon') {
      await this.interrupt();
      await this.#stage.events[step]?.();
      return nothing;
    }
    const before = /@|^interrupt /.test(step) ? await this.look() : { containers: [], volumes: [] };
    if (step.startsWith('end-process ')) return this.#endProcess(before, step.replace(/.*@/, ''));
    if (step.startsWith('note-image ')) return this.#noteImage(step.split(' ')[1]);
    if (step.includes(mergedFile)) await this.#merge();
    const args = (await this.#withNetworkId(step))
      .replace(/^(?:interrupt|ask|hang-up|yes) | &$/, '')
      .replace(/@(\w+)\.task/, (_, service) => firstOf(before, service)?.taskName ?? 'absent')
      .replace(/@(\w+)/, (_, service) => firstOf(before, service)?.id ?? 'absent')
      .replace(notedImage, this.#notedImage)
      .split(' ')
      .map((word) => (word === '""' ? '' : word));
    const child = this.#stage.start(this.#workspace.cwd, args);
    if (this.#lastStep === 'close stdout' && this.#stage.outlastsReader) child.stdout?.destroy();
    if (step.startsWith('hang-up ')) return hangUp(child);
    const ended = runProcess(() => child, {
      input: inputOf(step),
      timeoutMs: stretched(step.endsWith(' &') ? 4 * commandMs : commandMs),
    });
    if (isQuestion(step))
      return { ...resultOf(await ended), answer: answerIn(step, (await ended).stdout) };
    if (!/^interrupt | &$/.test(step)) return resultOf(await ended);
    this.#background = { child, ended };
    this.#hasBackgroundFailed = false;
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', () => (this.#lastOutputMs = performance.now()));
    let isWatching = false;
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (text) => (isWatching ||= String(text).includes('Watch enabled')));
    const beganMs = performance.now();
    while (step.includes('watch') && !isWatching && isRunning(child)) await pauseSince(beganMs);
    if (step.endsWith(' &')) {
      await this.#untilSilent();
      if (isRunning(child)) return nothing;
      this.#hasBackgroundFailed = (await ended).code !== 0;
      return resultOf(await ended);
    }
    const idsOf = ({ containers }: Scene): string => containers.map((one) => one.id).join();
    while (isRunning(child) && idsOf(await this.look()) === idsOf(before)) await setTimeout(80);
    return this.interrupt();
  }

  look(): Promise<Scene> {
    return sceneOf(this.#stage.api);
  }

  /** Marks the data, and returns the scene with which the next step begins. */
  async endStep(scene: Scene, index: number): Promise<Scene> {
    if (unmarked(scene).length === 0) return scene;
    markData(scene, `from step ${index + 1}`);
    return this.look();
  }

  /** Ends all that the story has left running outside the engine. */
  async end(): Promise<void> {
    await this.interrupt();
    await this.#listen(0);
  }

  /** Presses Ctrl-C, if a command runs in the background. */
  async interrupt(): Promise<Result> {
    if (this.#background === undefined) return nothing;
    const { child, ended } = this.#background;
    this.#background = undefined;
    if (isRunning(child)) process.kill(-Number(child.pid), 'SIGINT');
    return resultOf(await ended);
  }

  /** Kills a container's process behind the engine's back, and waits until the engine has dealt with that. */
  async #endProcess({ containers }: Scene, service: string): Promise<Result> {
    const victim = containers.find((one) => one.service === service && one.state === 'serving');
    if (victim === undefined) return nothing;
    signalIfThere(victim.pid, 'SIGKILL');
    const isPending = ({ id, pid, state }: Container): boolean =>
      id === victim.id && (pid === victim.pid || state === 'crashing');
    const beganMs = performance.now();
    do await pauseSince(beganMs);
    while ((await this.look()).containers.some(isPending) && performance.now() < beganMs + commandMs);
    return nothing;
  }

  /** Takes a port of the host, as another program would. With 0, it only releases the former one. */
  async #listen(port: number): Promise<void> {
    this.#listener?.close();
    this.#listener = port === 0 ? undefined : await listenIn(this.#stage.network, port);
    this.#listener?.on('connection', (client) => client.destroy());
  }

  /** Replaces `%app_back` with the ID of that network, or with its name if there is none. */
  async #withNetworkId(step: Step): Promise<string> {
    const [word, name] = /%(\w+)/.exec(step) ?? [];
    if (word === undefined) return step;
    const networks = await this.#stage.api.ok('GET', '/networks');
    return step.replace(word, networks.find((one) => one.Name === name)?.Id ?? name);
  }

  /** Runs the command that Flotilla's last warning has advised for a service. Docker gives no such hint. */
  async #typeHint(): Promise<Result> {
    const [, command] = /flotilla (service rm \w+)/.exec(this.#lastStderr) ?? [];
    if (command === undefined) return nothing;
    return resultOf(await this.#run(this.#workspace.cwd, command.split(' ')));
  }

  async #merge(): Promise<void> {
    this.#writeFiles('release');
    const { stdout } = await this.#run('release', ['stack', 'config', '-c', 'compose.yaml']);
    writeFileSync(join(this.#stage.pathOf(this.#workspace.cwd), mergedFile), stdout);
  }

  async #noteImage(service: string): Promise<Result> {
    const format = '{{.Spec.TaskTemplate.ContainerSpec.Image}}';
    const ran = await this.#run(this.#workspace.cwd, ['service', 'inspect', '-f', format, service]);
    this.#notedImage = ran.stdout.trim() || `${repository}:1`;
    return resultOf(ran);
  }

  #run(dir: string, args: readonly string[]): Promise<Ran> {
    return runProcess(() => this.#stage.start(dir, args), { timeoutMs: stretched(commandMs) });
  }

  async #untilSilent(): Promise<Result> {
    await untilIdle(silenceMs, (sinceMs) => this.#lastOutputMs < sinceMs);
    return nothing;
  }

  /** Writes in place, and only what has changed, because mounts and watchers notice both. */
  #writeFiles(cwd: string): void {
    const dir = this.#stage.pathOf(cwd);
    const files = filesOf(checkoutOf(this.#workspace));
    if (!('compose.override.yaml' in files)) rmSync(join(dir, 'compose.override.yaml'), { force: true });
    for (const [name, text] of Object.entries(files)) {
      const path = join(dir, name);
      mkdirSync(dirname(path), { recursive: true });
      if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
    }
    for (const [name, mode] of Object.entries(checkoutOf(this.#workspace).modes))
      chmodSync(join(dir, name), mode);
  }
}

/** `run -i` gets more than a pipe holds, and its command reads none of it. */
function inputOf(step: Step): string {
  if (step.startsWith('ask run -i ')) return 'row\n'.repeat(250_000);
  return step.startsWith('yes ') ? 'y\n' : '';
}

/** Kills a client at its first output, and gives its command the time to go on. */
async function hangUp(child: ChildProcess): Promise<Result> {
  child.stdout?.once('data', () => process.kill(-Number(child.pid), 'SIGKILL'));
  child.stderr?.resume();
  const [code] = await once(child, 'exit', { signal: AbortSignal.timeout(stretched(commandMs)) });
  await setTimeout(stretched(silenceMs));
  return { code: code ?? 0, stderr: '' };
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** Keeps little of the lines of progress, which would fill the records. */
function resultOf({ code, stdout, stderr }: Ran): Result {
  return {
    code,
    progress: `${stdout}${stderr}`.match(/(?<=Container )\S+ +(?:Recreated|Removed|Stopped)/g) ?? [],
    stderr: stderr.replace(
      /^(?: (?:DRY-RUN MODE - +)?(?:Container|Network|Volume) |#\d+ | [\da-f]{12} ).*\n/gm,
      '',
    ),
  };
}

function firstOf({ containers }: Scene, service: string): Container | undefined {
  return containers.find((one) => one.service === service && (!one.isTask || one.pid !== 0));
}
