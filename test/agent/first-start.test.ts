import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { FirstStart } from '../../src/agent/first-start.ts';

const target = '/var/lib/postgresql/data';
const assigned = {
  task: { serviceName: 'db', containerId: 'db' },
  spec: {
    image: 'postgres:17',
    'x-generate': ['DB_PASSWORD'],
    volumes: [{ type: 'volume', source: 'db-data', target }],
  },
};
const [exited, healthy] = [{ state: 'exited' }, { state: 'running', health: 'healthy' }];

test.for([
  ['has never been healthy', true, [exited], true],
  ['has been healthy', false, [exited], undefined],
  ['gets healthy while the note is read', true, [exited, healthy], undefined],
])(
  'a new daemon starts no container to find out that a database %s',
  async ([, hasNote, statuses, expected]) => {
    const engine = {
      containers: {
        get: () => ({}),
        mounts: () => [{ kind: 'volume', volumeName: 'shop_db-data', target }],
      },
      volumes: { firstStart: { isOpen: async () => hasNote, end: async () => undefined } },
    };
    const onOpen = vi.fn();
    const firstStart = new FirstStart(engine, onOpen);
    for (const status of statuses) firstStart.addTo(assigned, status);
    await setImmediate();
    expect(firstStart.addTo(assigned, exited).isFirstStartOpen).toBe(expected);
    expect(onOpen).toHaveBeenCalledTimes(expected ? 1 : 0);
  },
);
