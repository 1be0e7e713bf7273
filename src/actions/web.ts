import {
  createUiLink,
  inspectUiPublication,
  publishUi,
  relayUi,
  unpublishUi,
  watchChanges,
} from '../api/web.ts';
import { AppError } from '../base/app-error.ts';
import { type Action, managerAction } from './action.ts';
import { EventQueue } from './event-queue.ts';

const beatMs = 2_000;

/** What only the web UI needs. */
export const webActions: readonly Action[] = [
  managerAction(createUiLink, async ({ daemon }, _, { address, token, warn }) => {
    // Only the clients of the web listeners have an address.
    // A session could otherwise outlive its own end, or get the permission of the socket.
    if (address !== undefined)
      throw new AppError({
        code: 'DAEMON_NOT_PERMITTED',
        message: "sign-in links are only created on the node's own socket",
        hint: 'open this address in a browser, and sign in with your access token',
      });
    return daemon.createUiLink(token, warn);
  }),

  managerAction(publishUi, async (context, input, caller) =>
    (await import('./ingress/publish-ui.ts')).publish(context, input, caller),
  ),
  managerAction(inspectUiPublication, async (context) => ({
    publication: await (await import('./ingress/publish-ui.ts')).publicationOf(context),
  })),
  managerAction(unpublishUi, async (context) =>
    (await import('./ingress/publish-ui.ts')).unpublish(context),
  ),
  managerAction(relayUi, async (context, _, caller) =>
    (await import('./ingress/relay-ui.ts')).serveRelayed(context, caller),
  ),

  managerAction(watchChanges, async function* ({ queries, links, clock }, _, { signal }) {
    // Changes are merged while the client is busy, so a slow one needs no more memory.
    const kinds = new Set<string>();
    const due = new EventQueue<true>(1);
    const wake = (): void => void (due.isFull || due.push(true));
    const unsubscribe = queries.onCommit((changes) => {
      for (const { object } of changes) kinds.add(object.kind);
      wake();
    });
    let cancel = (): void => undefined;
    signal.addEventListener('abort', () => due.end(), { once: true });
    if (!signal.aborted) wake();
    else due.end();
    try {
      for await (const _due of due) {
        cancel();
        cancel = clock.after(beatMs, wake, true);
        const changed = [...kinds];
        kinds.clear();
        yield { nowMs: clock.nowMs(), kinds: changed, problem: links?.lostQuorum()?.toJSON() ?? null };
      }
    } finally {
      cancel();
      unsubscribe();
    }
  }),
];
