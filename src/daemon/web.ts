import { storedRights } from '../actions/access/access.ts';
import type { DaemonControls, NodeParts } from '../actions/context.ts';
import type { Dispatch } from '../actions/dispatch.ts';
import { holderOf } from '../manager/users.ts';
import { pathExists } from '../os/files.ts';
import type { WebOptions, WebServer } from '../server/web/web-server.ts';
import type { DaemonConfig } from './config.ts';

export type Web = {
  readonly createLink: DaemonControls['createUiLink'];
  /** Serves it if that is configured, or if pages may still be open. */
  readonly resume: () => Promise<void>;
  readonly close: () => Promise<void>;
};

/** The web UI of a manager. Its code is only loaded when it is used. */
export function webOnDemand(
  { ui: settings, runDir }: DaemonConfig,
  parts: NodeParts,
  api: { readonly dispatch: Dispatch; readonly isLimited: () => boolean } & Pick<
    WebOptions,
    'serveWebhook'
  >,
): Web {
  const { nodeId, clock, random, log } = parts;
  const stateFile = `${runDir}/ui.json`;
  let opened: Promise<WebServer> | null = null;
  const open = (): Promise<WebServer> =>
    (opened ??= import('../server/web/web-server.ts').then(({ WebServer }) =>
      WebServer.open({
        ...api,
        settings,
        stateFile,
        nodeId,
        clock,
        random,
        log,
        audit: parts.audit,
        rightsOf: (token) => storedRights(parts, token),
        userOfTokenId: (id) =>
          (parts.manager && holderOf(parts.manager.records.read(), id, clock.nowMs()))?.user ?? null,
        acceptsTokens: () => parts.links !== null || parts.audit.isOn(),
      }),
    ));
  return {
    createLink: async (token, warn) => (await open()).createLink(token, warn),
    resume: async () => {
      if (parts.manager === null) {
        if (settings.network !== null)
          log.warn('ui.not-served', { error: 'only managers serve the web UI' });
      } else if (settings.network !== null || (await pathExists(stateFile)))
        await open().catch((error: unknown) => log.error('ui.not-served', { error: String(error) }));
    },
    close: async () => (await opened?.catch(() => null))?.close(),
  };
}
