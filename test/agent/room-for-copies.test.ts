import { expect, test } from 'vitest';
import { roomForCopies } from '../../src/agent/room-for-copies.ts';

const task = { projectName: 'shop', serviceName: 'web' };

function node(services: Record<string, number>, leftBytes = Infinity) {
  return {
    list: () =>
      Object.keys(services).map((id) => ({
        id,
        state: 'running',
        labels: { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': id },
      })),
    usage: (id: string) => ({ memoryBytes: services[id] }),
    memory: () => ({ heldBytes: 0, limitBytes: leftBytes }),
  };
}

test('copies may take a quarter of the memory that is left', () => {
  expect(roomForCopies(node({ db: 900, web: 100 }), task, 2_000)).toBe(5);
  expect(roomForCopies(node({ web: 100 }), task, 399)).toBe(0);
  expect(roomForCopies(node({ web: 100 }, 800), task, 2_000)).toBe(2);
});

test('without a container of the service, the room is unknown', () => {
  expect(roomForCopies(node({ db: 900 }), task, 2_000)).toBeUndefined();
});
