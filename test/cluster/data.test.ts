import { describe, expect, test } from 'vitest';
import { isAppError } from '../../src/base/app-error.ts';
import {
  dataOf,
  decideDataCreate,
  decideDataRemove,
  type WantedData,
} from '../../src/cluster/decide/data.ts';
import { put } from '../../src/cluster/decide/draft.ts';
import { assignmentOf } from './assignment-of.ts';
import { countingMakers, deployment, service, World } from './world.ts';

const wanted: WantedData = { kind: 'secret', name: 'key', labels: {}, dataBase64: 'QQ==' };
const user = deployment(
  { web: service({ network_mode: 'none', secrets: [{ source: 'mine', target: '/key' }] }) },
  { project: { secrets: { mine: { name: 'key', external: true } } } },
);

function codeOf(act: () => unknown): string | null {
  try {
    act();
    return null;
  } catch (error) {
    return isAppError(error) ? error.code : String(error);
  }
}

function create(world: World, fields: Partial<WantedData> = {}): void {
  world.decide((view) => [put(decideDataCreate(view, { ...wanted, ...fields }, countingMakers()))]);
}

describe('a secret that was created by hand', () => {
  test('is used by applications that declare it as external, and can then not be removed', () => {
    const world = new World();
    expect(world.up(user)).toMatchObject({
      isRefused: true,
      diagnostics: [
        { code: 'CLUSTER_SECRET_NOT_FOUND', hint: 'create it: flotilla secret create key FILE' },
      ],
    });
    create(world);
    world.up(user);
    world.settle();
    const [task] = assignmentOf(world.view, 'node1').tasks;
    expect(task?.secrets.map((one) => one.dataBase64)).toEqual(['QQ==']);
    expect(codeOf(() => decideDataRemove(world.view, 'secret', 'key'))).toBe('CLUSTER_DATA_IN_USE');
  });

  test('has a unique and valid name, and content', () => {
    const world = new World();
    create(world);
    const attempt = (fields: Partial<WantedData>): string | null => codeOf(() => create(world, fields));
    expect(attempt({})).toBe('CLUSTER_NAME_IN_USE');
    expect(attempt({ name: '-key' })).toBe('CLUSTER_NAME_INVALID');
    expect(attempt({ name: 'k'.repeat(65) })).toBe('CLUSTER_NAME_INVALID');
    expect(attempt({ name: 'other', dataBase64: '' })).toBe('CLUSTER_DATA_TOO_LARGE');
  });

  test('is removed by its name, its ID or the beginning of its ID', () => {
    for (const cut of [0, 3, 100]) {
      const world = new World();
      create(world);
      const id = dataOf(world.view, 'secret')[0]?.id ?? '';
      world.decide((view) => decideDataRemove(view, 'secret', cut === 0 ? 'key' : id.slice(0, cut)));
      expect(dataOf(world.view, 'secret')).toEqual([]);
      expect(codeOf(() => decideDataRemove(world.view, 'secret', 'key'))).toBe(
        'CLUSTER_SECRET_NOT_FOUND',
      );
    }
  });
});
