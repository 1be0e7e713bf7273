import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Context, DaemonControls } from '../actions/context.ts';
import type { Dispatch } from '../actions/dispatch.ts';
import { runRecords, sourceRecords } from '../actions/git/records.ts';
import type { GitRunner } from '../actions/git/runner.ts';
import { webhookPath } from '../api/git.ts';
import { AppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { removeTree } from '../os/files.ts';
import type { Webhooks } from '../server/webhook-listener.ts';
import type { DaemonConfig } from './config.ts';

export type Git = DaemonControls['git'] & {
  readonly serveWebhook: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
  /** Call it once the socket is served. */
  readonly start: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/** Deploy on push. Its code is loaded once there is a repository, and its port is open while one has a webhook. */
export function gitOnDemand(config: DaemonConfig, parts: Context, dispatch: Dispatch): Git {
  const { manager, queries, log } = parts;
  const { webhookListen: address } = config;
  let runner: Promise<GitRunner> | null = null;
  let webhooks: Promise<Webhooks> | null = null;
  let server: Promise<Server> | null = null;
  let unsubscribe = (): void => undefined;
  const openRunner = (): Promise<GitRunner> => {
    assert(manager !== null, 'only managers have repositories');
    return (runner ??= import('../actions/git/runner.ts').then(
      ({ GitRunner }) => new GitRunner({ ...parts, manager }),
    ));
  };
  const openWebhooks = (): Promise<Webhooks> =>
    (webhooks ??= import('../server/webhook-listener.ts').then(
      ({ Webhooks }) => new Webhooks({ ...parts, dispatch }),
    ));
  const listen = async (at: NonNullable<typeof address>): Promise<Server> => {
    try {
      return await (server ??= openWebhooks().then((one) => one.listen(at)));
    } catch (cause) {
      server = null;
      const message = `webhooks can't be received on ${at.host}:${at.port}: ${String(cause)}`;
      throw new AppError({
        code: 'DAEMON_GIT_FAILED',
        message,
        hint: 'set webhookListen in the configuration',
        cause,
      });
    }
  };
  const stopListening = async (): Promise<void> => {
    const open = server;
    server = null;
    (await open?.catch(() => null))?.close().closeAllConnections();
  };
  const follow = async (): Promise<void> => {
    const sources = queries.records(sourceRecords);
    if (sources.length > 0 || runner !== null) void openRunner().then((one) => one.wake());
    if (address === null || !sources.some((one) => one.value.settings.hasWebhook === true))
      return stopListening();
    await listen(address).catch((error: unknown) =>
      log.error('git.not-listening', { error: String(error) }),
    );
  };
  return {
    runner: openRunner,
    webhookUrl: async (project) => {
      const { network } = config.ui;
      if (address !== null) await listen(address);
      if (network !== null) return `${network.origin}${webhookPath}${project}`;
      if (address === null)
        throw new AppError({
          code: 'DAEMON_GIT_FAILED',
          message: 'webhookListen is off on this manager',
        });
      const host = address.host || (parts.facts.address ?? parts.facts.hostname);
      return `http://${host.includes(':') ? `[${host}]` : host}:${address.port}${webhookPath}${project}`;
    },
    serveWebhook: async (request, response) => (await openWebhooks()).serve(request, response),
    start: async () => {
      if (manager === null) return;
      // What a daemon that was killed has left.
      await Promise.all([removeTree(`${config.rootDir}/jails`), removeTree(`${config.runDir}/git`)]);
      const names = [sourceRecords.name, runRecords.name];
      unsubscribe = queries.onCommit((events) => {
        if (events.some(({ object }) => object.kind === 'record' && names.includes(object.collection)))
          void follow();
      });
      await follow();
    },
    close: async () => {
      unsubscribe();
      (await runner)?.close();
      await stopListening();
    },
  };
}
