import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Context, DaemonControls } from '../actions/context.ts';
import type { Dispatch } from '../actions/dispatch.ts';
import { publishedUrl } from '../actions/ingress/published-url.ts';
import { sourceRecords, uploadRecords } from '../actions/git/records.ts';
import { isEveryAddress } from '../base/ports.ts';
import { runRecords } from '../model/git.ts';
import type { GitRunner } from '../actions/git/runner.ts';
import { webhookPath } from '../api/git.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { previewRecords } from '../model/git-previews.ts';
import { hasRecordOf } from '../model/record.ts';
import { removeTree } from '../os/files.ts';
import type { Webhooks } from '../server/webhook-listener.ts';
import type { DaemonConfig } from './config.ts';
import { listenOf } from './host-ports.ts';
import { coversHost, isPortShared } from './settings/listeners.ts';

export type Git = DaemonControls['git'] & {
  readonly serveWebhook: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
  /** Call it once the socket is served. */
  readonly start: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/**
 * Deploy on push. Its code is loaded for the first repository or upload, and its port is open while one has a webhook.
 */
export function gitOnDemand(config: DaemonConfig, parts: Context, dispatch: Dispatch): Git {
  const { manager, queries, log } = parts;
  const { webhookListen: address } = config;
  let runner: Promise<GitRunner> | null = null;
  let webhooks: Promise<Webhooks> | null = null;
  let server: Promise<Server> | null = null;
  let unsubscribe = (): void => undefined;
  let stopRunning = (): void => undefined;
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
  const listen = async (at: NonNullable<typeof address>): Promise<void> => {
    const isShared = isPortShared(config);
    // Then the listener for metrics already gets all webhooks.
    if (isShared && coversHost(config.metrics?.host ?? '', at.host)) return;
    try {
      await (server ??= openWebhooks().then((one) => one.listen(at, isShared, listenOf(config))));
      parts.vitals.noteListener('webhookListen', null);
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
    parts.vitals.noteListener('webhookListen', null);
    const open = server;
    server = null;
    (await open?.catch(() => null))?.close().closeAllConnections();
  };
  const follow = async (): Promise<void> => {
    const sources = queries.records(sourceRecords);
    if (address === null || !sources.some((one) => one.value.settings.hasWebhook === true))
      return stopListening();
    await listen(address).catch((error: unknown) => {
      log.error('git.not-listening', { error: String(error) });
      parts.vitals.noteListener('webhookListen', isAppError(error) ? error.message : String(error));
    });
  };
  return {
    runner: openRunner,
    uiOrigin: () => publishedUrl(parts) ?? config.ui.network?.origin ?? null,
    webhookUrl: async (project) => {
      const { network } = config.ui;
      const published = publishedUrl(parts);
      if (published !== null) return `${published}${webhookPath}${project}`;
      if (address !== null) await listen(address);
      if (network !== null) return `${network.origin}${webhookPath}${project}`;
      if (address === null)
        throw new AppError({
          code: 'DAEMON_GIT_FAILED',
          message: 'webhookListen is off on this manager',
        });
      const host = isEveryAddress(address.host)
        ? (parts.facts.address ?? parts.facts.hostname)
        : address.host;
      return `http://${host.includes(':') ? `[${host}]` : host}:${address.port}${webhookPath}${project}`;
    },
    serveWebhook: async (request, response) => (await openWebhooks()).serve(request, response),
    start: async () => {
      if (manager === null) return;
      // What a daemon that was killed has left.
      await Promise.all([removeTree(`${config.rootDir}/jails`), removeTree(`${config.runDir}/git`)]);
      stopRunning = manager.runDuties([
        {
          isNeeded: (objects) => hasRecordOf(objects, sourceRecords, uploadRecords, previewRecords),
          load: async (term) => (await openRunner()).controllers(term),
        },
      ]);
      unsubscribe = queries.onCommit((events) => {
        const objects = events.map((one) => one.object);
        if (hasRecordOf(objects, sourceRecords, runRecords, previewRecords)) void follow();
      });
      await follow();
    },
    close: async () => {
      unsubscribe();
      stopRunning();
      await stopListening();
    },
  };
}
