import { AppError, isAppError } from '../../base/app-error.ts';
import { isMac } from '../../os/desktop/lima.ts';
import { type SshAgent, startSshAgent } from '../../os/ssh-agent.ts';
import type { BuildProgress, BuildTrace, Reporting } from '../events.ts';
import type { ReadContext } from '../read-project.ts';
import { baseImages } from './base-images.ts';
import type { BuildInput } from './build-input.ts';
import { prepareBuild, type SendContext } from './prepare-build.ts';
import { FolderContexts } from './send-context.ts';

const outputLinesMax = 20;

/** Sends the contexts of a build and runs it. Returns the ID of the image; null if the Dockerfile was only checked. */
export async function* runBuild(
  input: BuildInput,
  host: SendContext & ReadContext & { readonly service: string },
): Reporting<string | null> {
  const { client, logins, service, signal } = host;
  const elsewhere = client.remoteHost ?? (isMac() ? 'the Lima machine' : null);
  if (elsewhere !== null && Object.keys({ ...input.settings.sshSockets, ...input.sshKeys }).length > 0)
    throw new AppError({
      code: 'CLI_NOT_YET',
      message: `a build on ${elsewhere} can't use the ssh agent or keys of this machine`,
      hint: 'pass the key as a build secret instead, or build on that machine',
    });
  yield { kind: 'building', service };
  const watched = new Trace();
  const agents: SshAgent[] = [];
  const { from, to } = input.cache;
  const hasCache = from.length > 0 || to.length > 0;
  const cache = hasCache
    ? await (await import('./build-cache.ts')).openBuildCache(input.cache, host)
    : null;
  try {
    const sshSockets = { ...input.settings.sshSockets };
    for (const [id, keys] of Object.entries(input.sshKeys)) {
      const agent = await startSshAgent(keys);
      agents.push(agent);
      sshSockets[id] = agent.socket;
    }
    const args = { ...epochOf(host), ...input.settings.args };
    const settings = { ...input.settings, ...cache?.order, sshSockets, args };
    const folders = new FolderContexts(host, { isCheck: settings.check === true });
    const order = await prepareBuild(
      { ...input, settings },
      { ...host, sendFolder: folders.send.bind(folders) },
    );
    watched.dockerfile = { name: order.dockerfile.name, text: order.dockerfile.text ?? '' };
    const body = { ...order, logins: await logins?.(baseImages(order), 'pull') };
    for await (const event of folders.build(body)) {
      watched.take(event);
      const named = event.kind === 'built' ? { references: order.references } : {};
      yield { kind: 'build-progress', service, event, ...named };
    }
    if (watched.image !== null && cache !== null) yield* cache.write();
  } catch (error) {
    if (signal?.aborted !== true && isAppError(error) && isOfBuild(error))
      yield { kind: 'build-failed', service, error, trace: watched.complete() };
    throw error;
  } finally {
    for (const agent of agents) await agent.close();
    await cache?.close();
  }
  if (watched.findings.length > 0) yield { kind: 'build-findings', service, trace: watched.complete() };
  if (watched.image !== null || input.settings.check === true) return watched.image;
  throw new AppError({
    code: 'WIRE_LOST',
    message: 'the daemon ended the build without a result',
    hint: 'see its log',
  });
}

/** As with Docker, the variable doesn't have to be repeated as a build argument. */
function epochOf({ env }: ReadContext): Readonly<Record<string, string>> {
  const epoch = env['SOURCE_DATE_EPOCH'] ?? '';
  return epoch === '' ? {} : { SOURCE_DATE_EPOCH: epoch };
}

/** Other errors, such as a lost connection, have no place in the Dockerfile. */
function isOfBuild({ code }: AppError): boolean {
  return !/^(WIRE|CLI|OS|DAEMON)_/.test(code) || code === 'CLI_BUILD_CONTEXT';
}

/** Collects what is needed to explain a failure. */
class Trace {
  dockerfile: BuildTrace['dockerfile'] = { name: 'Dockerfile', text: '' };
  readonly findings: Extract<BuildProgress, { kind: 'finding' }>[] = [];
  image: string | null = null;
  readonly #steps = new Map<number, { readonly title: string; readonly output: string[] }>();
  #failed: number | null = null;

  take(event: BuildProgress): void {
    if (event.kind === 'dockerfile') this.dockerfile = { ...this.dockerfile, text: event.text };
    if (event.kind === 'finding') this.findings.push(event);
    if (event.kind === 'built') this.image = event.image;
    if (event.kind === 'step' && event.state === 'started')
      this.#steps.set(event.id, { title: event.title, output: [] });
    if (event.kind === 'step' && event.state === 'failed') this.#failed ??= event.id;
    if (event.kind !== 'output') return;
    const output = this.#steps.get(event.id)?.output;
    output?.push(...event.text.replace(/\n$/, '').split('\n'));
    output?.splice(0, output.length - outputLinesMax);
  }

  complete(): BuildTrace {
    return {
      dockerfile: this.dockerfile,
      findings: this.findings,
      step: this.#failed === null ? null : (this.#steps.get(this.#failed) ?? null),
    };
  }
}
