import { allActions } from '../../../src/actions/all-actions.ts';
import type { AuditNote } from '../../../src/actions/access/audit.ts';
import type { Actions } from '../../../src/actions/dispatch.ts';
import type { Secret } from '../../../src/base/secret.ts';
import { applyChanges } from '../../../src/cluster/state/apply.ts';
import { emptyView, type View } from '../../../src/cluster/state/view.ts';
import { addUser } from '../../../src/manager/users.ts';
import type { Change } from '../../../src/model/transaction.ts';
import type { User } from '../../../src/model/access/user.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { newAccessToken } from '../../../src/trust/access-token.ts';
import { fakeNode, noAudit } from '../../fakes/fake-node.ts';
import { ManualClock } from '../../fakes/manual-clock.ts';
import { viewWith } from '../../fakes/view-with.ts';

/** A store of records in memory. */
export function memoryRecords() {
  let view = emptyView();
  const apply = (changes: readonly Change[]) =>
    void (view = applyChanges(view, { revision: view.revision + 1, timeMs: 0, changes }).view);
  return {
    apply,
    read: () => view,
    write: async <T>(decide: (view: View) => { changes: readonly Change[]; result: T }) => {
      const { changes, result } = decide(view);
      if (changes.length > 0) apply(changes);
      return result;
    },
  };
}

/** Everything of a project is called `NAME_thing`, and the ID of its container is 64 times one letter. */
export const containerIds = { shop: `0${'a'.repeat(63)}`, bank: `0${'b'.repeat(63)}` };

/** A single node with the projects shop and bank, and the real dispatcher. */
export function team(actions: Actions = allActions) {
  const objects = Object.entries(containerIds).map(([projectName, containerId]) => ({
    id: `${projectName}_thing`,
    name: `${projectName}_thing`,
    projectName,
    desired: 'present',
    containerId,
    containerName: `${projectName}_thing`,
    nodeId: 'n1',
    status: { state: 'running' },
    refs: { networks: {} },
    tags: [`${projectName}_thing:latest`],
    repoDigests: [],
    config: { labels: { 'com.docker.compose.project': projectName } },
  }));
  const projects = Object.keys(containerIds).map((name) => ({ id: name, name }));
  const all = (kind: string) => (kind === 'project' ? projects : objects);
  const queries = {
    all,
    get: (kind: string, id: string) => all(kind).find((one) => one.id === id) ?? null,
    tasks: () => objects,
    records: () => [],
    view: viewWith(
      ...['secret', 'config'].flatMap((kind) => objects.map((one) => ({ ...one, kind, key: 'thing' }))),
    ),
    taskOfContainer: (id: string) => objects.find((one) => one.containerId === id) ?? null,
  };
  const containers = objects.map((one) => ({ id: one.containerId, name: one.name, labels: {} }));
  const named = async (name: string) => objects.find((one) => one.name === name) ?? null;
  const engine = {
    containers: {
      list: () => containers,
      get: (id: string) => containers.find((one) => one.id === id) ?? null,
    },
    images: { list: async () => objects, get: named },
    volumes: { get: named },
  };
  const [records, clock] = [memoryRecords(), new ManualClock()];
  const notes: AuditNote[] = [];
  const audit = { ...noAudit, isOn: () => true, note: (one: AuditNote) => void notes.push(one) };
  const node = fakeNode(
    { queries, engine, clock, audit, random: realRandom, manager: { records } },
    actions,
  );
  const tokenOf = (user: User, lifetimeMs = 3_600_000): Secret => {
    const { text, known } = newAccessToken('user', realRandom, clock.nowMs() + lifetimeMs);
    records.apply([addUser(records.read(), user, { ...known, createdMs: clock.nowMs() })]);
    return text;
  };
  return { ...node, records, clock, notes, tokenOf };
}
