import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { NodeParts } from '../actions/context.ts';
import type { Dispatch } from '../actions/dispatch.ts';
import { sourceRecords } from '../actions/git/records.ts';
import { followedPush, verifyWebhook, wrongSignature } from '../actions/git/webhooks.ts';
import { noteGitPush, syncGitPreviews, webhookPath } from '../api/git.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { timeout } from '../base/clock.ts';
import { unnamed } from '../model/access/audit.ts';
import { type Listen, listenHere } from '../os/rootless/listen.ts';

type Parts = Pick<NodeParts, 'queries' | 'clock' | 'audit' | 'nodeId' | 'log'> & {
  readonly dispatch: Dispatch;
};

/** Anybody can send requests, and they are kept in memory until their signatures are known. */
const bodyBytesMax = 5 * 1024 * 1024;
const heldBytesMax = 4 * bodyBytesMax;
const requestMsMax = 15_000;
/** Strangers must not push the rest out of the audit log. */
const refusalsPerMinuteMax = 5;

const statuses: Readonly<Record<string, number>> = {
  DAEMON_BAD_REQUEST: 400,
  DAEMON_WEBHOOK_REFUSED: 401,
  WIRE_NO_ROUTE: 404,
  DAEMON_WEBHOOK_REPLAYED: 409,
  BASE_LIMIT: 413,
};

/** Receives the webhooks of git servers, on any manager. A push only makes the leader fetch the branch. */
export class Webhooks {
  readonly #parts: Parts;
  #heldBytes = 0;
  #refusals = { minute: 0, count: 0 };

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  async listen(
    { host, port }: { readonly host: string; readonly port: number },
    reusePort: boolean,
    listen: Listen = listenHere,
  ): Promise<Server> {
    const limits = {
      headersTimeout: requestMsMax,
      requestTimeout: requestMsMax,
      connectionsCheckingInterval: 5000,
    };
    const server = createServer(limits, (request, response) => void this.serve(request, response));
    server.maxConnections = 200;
    server.timeout = 2 * requestMsMax;
    await listen(server, { host, port, reusePort });
    return server;
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = request.url?.split('?')[0] ?? '';
    const project = path.startsWith(webhookPath) ? path.slice(webhookPath.length) : '';
    const reply = (status: number, body: object): void =>
      void response
        .writeHead(status, { 'content-type': 'application/json', connection: 'close' })
        .end(JSON.stringify(body));
    try {
      if (request.method !== 'POST' || !/^[\w-]{1,255}$/.test(project))
        throw new AppError({
          code: 'WIRE_NO_ROUTE',
          message: `webhooks are sent by POST to ${webhookPath}NAME`,
        });
      const run = await this.#receive(project, request);
      if (run === null)
        return reply(200, { ignored: 'this is not a push to the branch that is deployed' });
      reply(202, run as object);
    } catch (error) {
      if (isAppError(error, 'DAEMON_GIT_PAUSED')) return reply(200, { ignored: error.message });
      const status = isAppError(error) ? statuses[error.code] : undefined;
      if (!isAppError(error) || status === undefined) {
        if (error !== request.errored)
          this.#parts.log.warn('git.webhook-failed', { project, error: String(error) });
        return reply(503, { error: { message: "the cluster can't start a run now" } });
      }
      if (status === 401 && this.#mayNoteRefusal()) {
        const entry = {
          user: unnamed.unknown,
          from: addressOf(request),
          action: 'git webhook',
          project,
        };
        this.#parts.audit.note({ ...entry, outcome: 'refused', detail: error.message });
      }
      reply(status, { error });
    }
  }

  /** null: it is ignored. */
  async #receive(project: string, request: IncomingMessage): Promise<unknown> {
    const { queries, clock, dispatch, nodeId } = this.#parts;
    const body = await this.#bodyOf(request);
    const {
      webhookSecret,
      hasWebhook,
      branch,
      tags,
      previews = [],
    } = queries.record(sourceRecords, project)?.value.settings ?? {};
    if (hasWebhook !== true || webhookSecret === undefined) throw wrongSignature();
    const delivery = verifyWebhook({ headers: request.headers, body }, webhookSecret, clock.nowMs());
    const push = followedPush(body, { branch, tags });
    const signal = timeout(clock, requestMsMax);
    const caller = {
      via: 'socket',
      nodeId,
      peer: null,
      token: null,
      // For the audit log. These are its only calls.
      user: { name: `git:${project}`, role: 'admin', projects: null },
      address: addressOf(request),
      onNode: null,
      signal,
      warn: () => undefined,
    } as const;
    // Servers tell of deleted branches in many ways, so any event will do.
    if (previews.length > 0)
      await dispatch(
        syncGitPreviews,
        async () => ({ parameters: { project }, body: undefined }),
        caller,
      );
    if (push === null) return previews.length > 0 ? {} : null;
    const parameters = { project, delivery, commit: push.commit };
    return dispatch(noteGitPush, async () => ({ parameters, body: undefined }), caller);
  }

  async #bodyOf(request: IncomingMessage): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        sizeBytes += chunk.length;
        this.#heldBytes += chunk.length;
        // Ordinary pushes get through while large requests hold the memory.
        if (sizeBytes > bodyBytesMax || (this.#heldBytes > heldBytesMax && sizeBytes > 128 * 1024))
          throw new AppError({
            code: 'BASE_LIMIT',
            message: `a webhook can have ${bodyBytesMax} bytes`,
          });
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    } finally {
      this.#heldBytes -= sizeBytes;
    }
  }

  #mayNoteRefusal(): boolean {
    const minute = Math.floor(this.#parts.clock.monotonicMs() / 60_000);
    this.#refusals = { minute, count: this.#refusals.minute === minute ? this.#refusals.count + 1 : 1 };
    return this.#refusals.count <= refusalsPerMinuteMax;
  }
}

function addressOf({ socket }: IncomingMessage): string {
  return socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
}
