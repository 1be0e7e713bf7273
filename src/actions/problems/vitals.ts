import type { Clock } from '../../base/clock.ts';
import type { NodeReport, NodeUsage } from '../../model/problems/node-report.ts';

/** What this node observes of itself. */
export type Vitals = {
  readonly usage: () => Promise<NodeUsage>;
  /** In: the setting that asks for the listener, and why it is not open; null: it is open, or no longer wanted. */
  readonly noteListener: (setting: string, error: string | null) => void;
  /** The addresses of a name, as this machine resolves it. */
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly closedListeners: () => NodeReport['closedListeners'];
};

export function createVitals(
  clock: Clock,
  usage: Vitals['usage'],
  resolve: Vitals['resolve'] = async () => [],
): Vitals {
  const closed = new Map<string, NodeReport['closedListeners'][number]>();
  return {
    usage,
    resolve,
    noteListener: (setting, error) => {
      if (error === null) closed.delete(setting);
      else
        closed.set(setting, { setting, error, sinceMs: closed.get(setting)?.sinceMs ?? clock.nowMs() });
    },
    closedListeners: () => [...closed.values()],
  };
}
