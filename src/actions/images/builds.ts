import {
  buildImage,
  buildInDialogue,
  buildOnNode,
  type BuildProgress,
  type BuildQuestion,
  exportImageFiles,
  type ImageBuildRequest,
  pruneBuildCache,
  sendBuildContext,
} from '../../api/builds.ts';
import { AppError } from '../../base/app-error.ts';
import { type Action, action } from '../action.ts';
import { asManager, type Context } from '../context.ts';
import { imageEvent } from '../events/image-events.ts';
import { type Ask, askOver } from './build-dialogue.ts';
import { buildImage as build, type BuildWatch } from './build-image.ts';
import { EventQueue } from '../event-queue.ts';
import { credentialsOf, secretsOf } from './image-transfers.ts';
import { layerEvents } from './images.ts';
import { isLimited } from '../../model/access/user.ts';
import type { Caller } from '../caller.ts';

export const buildActions: readonly Action[] = [
  action(sendBuildContext, async (context, { node = context.nodeId, listing, body }, { signal }) =>
    node === context.nodeId
      ? { id: await context.builder.contexts.receive(body, listing) }
      : asManager(context).node(node).call(sendBuildContext, { listing, body }, signal),
  ),
  action(exportImageFiles, ({ builder }, { name }) => builder.files(name)),
  action(pruneBuildCache, async ({ builder }, { body }) => await builder.prune(body)),
  action(buildImage, async (context, { node = context.nodeId, body }, caller) =>
    node === context.nodeId
      ? runOrder(context, body, caller)
      : (await import('./placed-builds.ts')).buildElsewhere(
          asManager(context),
          { node, order: body },
          caller,
        ),
  ),
  action(buildOnNode, async (context, { body: { order, user, permits } }, { signal }) => {
    const { withMachineLimits, withPermits } = await import('./placed-builds.ts');
    return runOrder(withPermits(context, permits), withMachineLimits(context, order), { user, signal });
  }),
  action(buildInDialogue, async function* (context, { body }, { signal, user }) {
    const messages = body[Symbol.asyncIterator]();
    const first = await messages.next();
    if (first.done === true || first.value.kind !== 'order')
      throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: 'the first message must be the order' });
    const { order } = first.value;
    const queue = new EventQueue<BuildProgress | BuildQuestion>(1000);
    const askClient = askOver(messages, (question) => void queue.push(question));
    // The answer would be the path of a socket on this host.
    const ask: Ask = async (question) =>
      question.about === 'ssh' && isLimited(user) ? { kind: 'answer' } : askClient(question);
    yield* runBuild(context, order, {
      queue,
      ask,
      credentials: async (name) => {
        const login =
          order.logins?.find((one) => one.registry === name) ??
          (await ask({ about: 'login', name })).login;
        return login === undefined ? null : secretsOf(login);
      },
      signal,
      user,
    });
  }),
];

function runOrder(
  context: Context,
  order: ImageBuildRequest,
  { signal, user }: Pick<Caller, 'signal' | 'user'>,
): AsyncIterable<BuildProgress> {
  const credentials = credentialsOf(order.logins ?? []);
  return runBuild(context, order, {
    queue: new EventQueue<BuildProgress>(1000),
    credentials,
    signal,
    user,
  });
}

type Running<T> = Pick<BuildWatch, 'credentials' | 'ask' | 'signal'> & {
  readonly user: Caller['user'];
  readonly queue: EventQueue<BuildProgress | T>;
};

async function* runBuild<T = never>(
  context: Context,
  order: ImageBuildRequest,
  { queue, signal, user, ...inputs }: Running<T>,
): AsyncGenerator<BuildProgress | T, void, undefined> {
  const { builder, engine, eventLog, clock } = context;
  const guard = isLimited(user)
    ? await import('../confine/builds.ts').then(({ confineBuild }) =>
        confineBuild(context, order, user, { credentials: inputs.credentials, signal }),
      )
    : null;
  const push = (event: BuildProgress): void => void queue.push(event);
  const disconnected = new AbortController();
  const work = build({ builder, images: engine.images }, order, {
    ...inputs,
    ...(guard === null ? {} : { guard }),
    onEvent: push,
    onPull: (reference, progress) =>
      layerEvents(reference, progress).forEach((event) => push({ kind: 'pull', event })),
    onFinding: ({ severity, code, message, hint, line, column, length }) =>
      push({
        kind: 'finding',
        severity,
        code,
        message,
        line,
        column,
        length: length ?? 1,
        ...(hint === undefined ? {} : { hint }),
      }),
    onFilesWanted: (wanted) => push({ kind: 'files-wanted', ...wanted }),
    onDockerfile: (text, stages) => push({ kind: 'dockerfile', text, stages }),
    signal: AbortSignal.any([signal, disconnected.signal]),
  }).then(
    (image) => {
      if (image !== null) {
        const { id } = image;
        for (const name of order.references)
          eventLog.add(imageEvent('tag', { id, name }, clock.nowMs()));
        push({ kind: 'built', image: id });
      }
      queue.end();
    },
    (error: unknown) => queue.end(error),
  );
  try {
    yield* queue;
  } finally {
    disconnected.abort();
    await work;
  }
}
