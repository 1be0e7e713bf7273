import { decideOutbox } from '../../../src/cluster/notifications/decide.ts';
import { problemsOfStore } from '../../../src/manager/problems/list.ts';
import {
  emptyOutbox,
  type Notification,
  type Receiver,
} from '../../../src/model/problems/notifications.ts';
import type { Cluster } from '../cluster.ts';
import type { ClusterProblem } from '../../../src/model/problems/problem.ts';

const receiver: Receiver = {
  type: 'webhook',
  url: '',
  projects: ['shop'],
  severity: 'warning',
  withReleases: true,
};
const heldMs = 60_000;

/** Out: a function that gives the messages that are due now, and those that follow if nothing changes for a minute. */
export function messagesOf(cluster: Cluster): () => readonly Notification[] {
  let outbox = { ...emptyOutbox, revisions: {} } as typeof emptyOutbox;
  let watchedMs = 0;
  return () => {
    const { manager, clock } = cluster.leader.daemon.parts;
    const nowMs = clock.nowMs();
    const problems = findProblemsOf(cluster);
    const firstMs = watchedMs;
    outbox = { ...outbox, messages: [] };
    for (; watchedMs <= firstMs + heldMs; watchedMs += heldMs) {
      const sightings = new Map(problems.map(({ id }) => [id, { firstMs, lastMs: watchedMs }]));
      const round = { view: manager.store.view(), problems, nowMs, watchedMs, sightings };
      outbox = decideOutbox(round, { name: 'ops', receiver, outbox, id: `${watchedMs}` });
    }
    return outbox.messages;
  };
}

/** Those that the store shows, without the reports of nodes. */
export function findProblemsOf(cluster: Cluster): ClusterProblem[] {
  const { manager, clock } = cluster.leader.daemon.parts;
  const none = new Map();
  const facts = {
    reports: none,
    histories: none,
    proxyErrors: none,
    pollErrors: none,
    hostRecords: none,
  };
  return problemsOfStore(manager.store, { ...facts, nowMs: clock.nowMs() }, []);
}
