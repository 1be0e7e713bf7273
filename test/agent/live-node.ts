import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Agent } from '../../src/agent/agent.ts';
import type { Clock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { AssignmentHash } from '../../src/model/assignment-hash.ts';
import type { Assignment, Authority, NodeObjects, SentObjects } from '../../src/model/assignment.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { memorySession } from '../../src/wire/session.ts';
import { node, World } from '../cluster/world.ts';
import { type FakeEngine, fakeEngine } from '../fakes/fake-engine.ts';
import { createFakeNet, type FakeNet } from '../fakes/fake-net.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

export const authority: Authority = { clusterId: 'own', incarnation: 2, term: 5, revision: 100 };

/** A node with a real agent, and an engine and a network in memory. The test acts as its manager. */
export type LiveNode = {
  readonly engine: FakeEngine;
  readonly net: FakeNet;
  readonly world: World;
  readonly clock: Clock;
  /** The assignment that the agent applies now. */
  readonly objects: () => Agent['objects'];
  /** Sends an assignment, and waits until the agent has done what it can. */
  readonly send: (
    objects: NodeObjects,
    from?: Partial<Authority>,
    succeeds?: Authority | null,
  ) => Promise<void>;
  /** Delivers messages between manager and agent until there are none left. */
  readonly settle: () => Promise<void>;
  /** Stops the agent, and starts another one with its files; containers keep running. */
  readonly restart: () => Promise<void>;
  /** Runs all pending timers. */
  readonly elapse: () => Promise<void>;
  readonly close: () => Promise<void>;
};

export async function startLiveNode(): Promise<LiveNode> {
  const folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'agent-'));
  const timers = new Set<() => void>();
  const clock: Clock = {
    ...realClock,
    after: (_ms, callback) => {
      timers.add(callback);
      return () => void timers.delete(callback);
    },
  };
  const engine = fakeEngine({ clock });
  engine.addImage('busybox');
  const net = createFakeNet();
  const world = new World();
  let revision = 10;
  const start = async (): Promise<{
    readonly agent: Agent;
    readonly manager: ReturnType<typeof memorySession>['manager'];
  }> => {
    const { agent: session, manager } = memorySession(queueMicrotask);
    manager.onMessage((message) => {
      if (message.kind === 'report') world.decide((view) => decideReport(view, message.report));
    });
    const agent = await Agent.start({
      engine,
      net,
      clock,
      random: seededRandom(1),
      log: silentLog,
      session,
      facts: node,
      defer: (callback) => void setImmediate(callback),
      hostNames: () => ({
        hostResolvConf: 'nameserver 1.1.1.1\n',
        hostsFileOfHost: '127.0.0.1 localhost\n',
      }),
      dataDir: join(folder, 'data'),
      runDir: join(folder, 'run'),
      requestImage: null,
    });
    return { agent, manager };
  };
  let running = await start();
  const quiet = async (): Promise<void> => {
    for (let turns = 0; turns < 30; turns += 1) await new Promise((resolve) => setImmediate(resolve));
  };
  const send: LiveNode['send'] = async (objects, from = {}, succeeds = null) => {
    running.manager.send({
      kind: 'assignment',
      assignment: wholeAssignment(objects, { ...authority, ...from }, succeeds),
    });
    await quiet();
  };
  const settle = async (): Promise<void> => {
    for (let round = 0; round < 5; round += 1)
      await send(assignmentOf(world.view, node.nodeId), { revision: (revision += 1) });
  };
  return {
    engine,
    net,
    world,
    clock,
    send,
    settle,
    restart: async () => {
      await running.agent.close();
      running = await start();
    },
    elapse: async () => {
      const due = [...timers];
      timers.clear();
      for (const callback of due) callback();
      await quiet();
    },
    objects: () => running.agent.objects,
    close: async () => {
      await running.agent.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** As sent by the manager when a session begins. */
function wholeAssignment(
  { tasks, networks, volumes, services = [] }: NodeObjects,
  from: Authority,
  succeeds: Authority | null,
): Assignment {
  const once = <T extends { readonly id: string }>(objects: readonly T[]): T[] => [
    ...new Map(objects.map((one) => [one.id, one])).values(),
  ];
  const sent: SentObjects = {
    tasks: tasks.map(({ secrets, configs, ...one }) => ({
      ...one,
      secretIds: secrets.map((secret) => secret.id),
      configIds: configs.map((config) => config.id),
    })),
    networks,
    volumes,
    services,
    secrets: once(tasks.flatMap((one) => one.secrets)),
    configs: once(tasks.flatMap((one) => one.configs)),
  };
  const hash = new AssignmentHash().after(sent, [], from.revision);
  return { ...sent, nodeId: node.nodeId, authority: from, isWhole: true, gone: [], hash, succeeds };
}
