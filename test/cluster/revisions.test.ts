import { describe, expect, test } from 'vitest';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { neededImages } from '../../src/cluster/decide/revisions.ts';
import { revisionsMax } from '../../src/cluster/decide/revisions/forget-revisions.ts';
import { decideRollback, summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { deployment, service, World } from './world.ts';
import { runRecords } from '../../src/model/git.ts';
import { putRecord } from '../../src/cluster/state/records.ts';

function up(world: World, one: PreparedDeployment): void {
  expect(world.up(one).isRefused).toBe(false);
  world.settle(2000);
}

function rollback(world: World, number: number | null = null): void {
  world.decide(
    (view) => decideRollback(view, { projectName: 'shop', number }, world.idGenerator).changes,
  );
  world.settle(2000);
}

/** `2* web: image: web:1 → web:2`, the newest first. */
function history(world: World): string[] {
  return summarizeRevisions(world.view, 'shop').map(
    ({ number, isPresent, changes }) => `${number}${isPresent ? '*' : ''} ${changes.join('; ')}`,
  );
}

function images(world: World): string[] {
  return allOf(world.view, 'service')
    .map((one) => `${one.name} ${one.spec.image ?? ''}`)
    .sort();
}

const web = (image: string): ReturnType<typeof service> => service({ image });

describe('revisions of an application', () => {
  test('are recorded if something has changed, and list the changes', () => {
    const world = new World();
    up(world, deployment({ web: web('web:1') }));
    up(world, deployment({ web: web('web:1') }));
    up(world, deployment({ web: web('web:2'), db: service() }));
    expect(history(world)).toEqual(['2* db: added; web: image: web:1 → web:2', '1 ']);
  });

  test("keep a laptop's deployment when a push repeats it", () => {
    const world = new World();
    const same = deployment({ web: web('web:1') });
    up(world, { ...same, request: { user: 'ann', goal: 'started' } });
    for (const [number, commit] of [
      [1, 'a'],
      [2, 'b'],
    ] as const) {
      const run = { number, commit, state: 'running', trigger: 'sync', createdMs: 0 };
      world.decide(() => [putRecord(runRecords, 'shop', [run] as never)]);
      up(world, { ...same, commit });
    }
    expect(history(world)).toEqual(['2* ', '1 ']);
    expect(summarizeRevisions(world.view, 'shop')).toMatchObject([
      { commit: 'b', run: 2 },
      { user: 'ann' },
    ]);
  });

  test('do not mention how many containers a global service has', () => {
    const world = new World();
    const deploy = { mode: 'global', resources: {}, placement: {} };
    up(world, deployment({ web: service({ image: 'web:1', deploy }) }));
    world.join('node2');
    up(world, deployment({ web: service({ image: 'web:2', deploy }) }));
    expect(history(world)).toEqual(['2* web: image: web:1 → web:2', '1 ']);
  });

  test("don't exist for a single container, but its image is kept for the node that runs it", () => {
    const world = new World();
    const name = standaloneProject('one');
    up(world, {
      ...deployment({ box: web('box') }, { name }),
      images: { box: { id: 'sha256:box', digest: null } },
    });
    expect(summarizeRevisions(world.view, name)).toEqual([]);
    expect([...neededImages(world.view)]).toEqual(['sha256:box']);
  });

  test('are restored completely, including removed services and their images', () => {
    const world = new World();
    const pinned = (id: string): NonNullable<PreparedDeployment['images']> => ({
      web: { id, digest: null },
    });
    up(world, { ...deployment({ web: web('web'), old: service() }), images: pinned('sha256:a') });
    const hash = allOf(world.view, 'service').find((one) => one.name === 'web')?.specHash;
    up(world, {
      ...deployment({ web: web('web'), new: service() }, { options: { removeOrphans: true } }),
      images: pinned('sha256:b'),
    });
    expect(history(world)[0]).toBe('2* new: added; old: removed; web: image web: a → b');
    expect([...neededImages(world.view)].sort()).toEqual(['sha256:a', 'sha256:b']);
    rollback(world);
    expect(images(world)).toEqual(['old busybox', 'web web']);
    expect(allOf(world.view, 'service').find((one) => one.name === 'web')).toMatchObject({
      specHash: hash,
      image: { id: 'sha256:a' },
    });
    expect(world.show()).toBe('old-1 running/running\nweb-1 running/running');
    // A restored revision is copied to a new one; rolling back from there returns to the one that was just left.
    expect(history(world)).toEqual([
      '3* new: removed; old: added; web: image web: b → a',
      '2 new: added; old: removed; web: image web: a → b',
      '1 ',
    ]);
    rollback(world);
    expect(images(world)).toEqual(['new busybox', 'web web']);
  });

  test('are not skipped by a rollback after an automatic one', () => {
    const world = new World();
    const checked = (image: string): PreparedDeployment =>
      deployment({ web: service({ image, healthcheck: { test: ['CMD', 'true'] } }) });
    world.behaviours['web'] = { health: 'healthy' };
    for (const image of ['web:1', 'web:2']) up(world, checked(image));
    for (const image of ['web:3', 'web:4']) {
      world.behaviours[image] = { health: 'unhealthy' };
      up(world, checked(image));
    }
    expect(images(world)).toEqual(['web web:2']);
    const decision = decideRollback(
      world.view,
      { projectName: 'shop', number: null },
      world.idGenerator,
    );
    expect(decision).toMatchObject({ changes: [], revision: { number: 2 } });
    expect(decision.diagnostics).toMatchObject([
      {
        code: 'CLUSTER_ROLLED_BACK',
        message:
          'revision 4 of shop failed and was rolled back automatically: revision 2 is already running',
        hint: 'to go back further: flotilla rollback -p shop 1',
      },
    ]);
    world.behaviours['web'] = { health: 'healthy' };
    rollback(world, 1);
    expect(images(world)).toEqual(['web web:1']);
  });

  test('are restored with their number of containers, also after a failed rollback', () => {
    const world = new World();
    const checked = (image: string, scale: number): PreparedDeployment =>
      deployment({ web: service({ image, scale, healthcheck: { test: ['CMD', 'true'] } }) });
    world.behaviours['web'] = { health: 'healthy' };
    up(world, checked('web:1', 1));
    up(world, checked('web:2', 2));
    world.behaviours['web:1'] = { health: 'unhealthy' };
    rollback(world, 1);
    expect(images(world)).toEqual(['web web:2']);
    expect(allOf(world.view, 'task')).toHaveLength(2);
    expect(history(world)).toEqual([
      '3 web: image: web:2 → web:1; web: scale: 2 → 1; its update failed',
      '2* web: image: web:1 → web:2; web: scale: 1 → 2',
      '1 ',
    ]);
  });

  test('that failed are skipped by a rollback, even if only one service was rolled back', () => {
    const world = new World();
    const checked = (image: string, db: string): PreparedDeployment =>
      deployment({
        web: service({ image, healthcheck: { test: ['CMD', 'true'] } }),
        db: service({ image: db }),
      });
    world.behaviours['web'] = { health: 'healthy' };
    up(world, checked('web:1', 'db:1'));
    for (const image of ['web:2', 'web:3']) world.behaviours[image] = { health: 'unhealthy' };
    up(world, checked('web:2', 'db:1'));
    const deployedMs = world.nowMs;
    up(world, checked('web:3', 'db:2'));
    expect(images(world)).toEqual(['db db:2', 'web web:1']);
    expect(history(world)).toEqual([
      '3 db: image: db:1 → db:2; web: image: web:2 → web:3; its update failed',
      '2 web: image: web:1 → web:2; its update failed',
      '1 ',
    ]);
    const [last] = summarizeRevisions(world.view, 'shop');
    expect(last?.deployedMs).toBe(deployedMs);
    rollback(world);
    expect(images(world)).toEqual(['db db:1', 'web web:1']);
    // A version that failed may succeed later.
    world.behaviours['web:3'] = { health: 'healthy' };
    for (const image of ['web:3', 'web:4']) up(world, checked(image, 'db:2'));
    rollback(world);
    expect(images(world)).toEqual(['db db:2', 'web web:3']);
  });

  test('stay as they were when an earlier one is deployed again, which a rollback then skips', () => {
    const world = new World();
    const checked = (image: string): PreparedDeployment =>
      deployment({ web: service({ image, healthcheck: { test: ['CMD', 'true'] } }) });
    Object.assign(world.behaviours, { web: { health: 'healthy' }, 'web:3': { health: 'unhealthy' } });
    for (const image of ['web:1', 'web:2', 'web:3', 'web:2']) up(world, checked(image));
    const before = [
      '3 web: image: web:2 → web:3; its update failed',
      '2 web: image: web:1 → web:2',
      '1 ',
    ];
    expect(history(world)).toEqual(['4* web: image: web:3 → web:2', ...before]);
    rollback(world);
    expect(images(world)).toEqual(['web web:1']);
    world.behaviours['web:3'] = { health: 'healthy' };
    up(world, checked('web:3'));
    expect(history(world).slice(-3)).toEqual(before);
  });

  test('name a volume if nothing else has changed', () => {
    const world = new World();
    up(world, deployment({ web: web('web:1') }));
    up(world, deployment({ web: web('web:1') }, { project: { volumes: { data: {} } } }));
    expect(history(world)[0]).toBe('2* volume data: added');
  });

  test('keep the content of secrets and configs', () => {
    const world = new World();
    const withSecret = (text: string): PreparedDeployment =>
      deployment(
        { web: service({ secrets: [{ source: 'key', target: '/run/secrets/key' }] }) },
        { project: { secrets: { key: { file: '/key' } } }, secretData: { key: btoa(text) } },
      );
    for (const text of ['one', 'two', 'three']) up(world, withSecret(text));
    rollback(world, 1);
    const [found] = allOf(world.view, 'service');
    const id = found?.refs.secrets['key'] ?? '';
    expect(atob(get(world.view, 'secret', id)?.dataBase64 ?? '')).toBe('one');
    expect(history(world)[0]).toBe('4* web: secret key: new content');
  });

  test('are limited to ten, and removed with the application', () => {
    const world = new World();
    for (let version = 1; version <= revisionsMax + 3; version += 1)
      up(world, deployment({ web: web(`web:${version}`) }));
    expect(allOf(world.view, 'revision').length).toBe(revisionsMax);
    expect(allOf(world.view, 'definition').length).toBe(revisionsMax);
    expect(() => rollback(world, 3)).toThrow('shop has no revision 3');
    rollback(world, 4);
    expect(images(world)).toEqual(['web web:4']);
    world.decide((view) =>
      decideDown(view, {
        projectName: 'shop',
        services: [],
        stopGraceMs: null,
        removeVolumes: false,
        removeOrphans: true,
        fileServices: null,
      }),
    );
    world.settle();
    expect(allOf(world.view, 'revision')).toEqual([]);
    expect(allOf(world.view, 'definition')).toEqual([]);
    expect(() => rollback(world)).toThrow('shop has no revisions');
  });
});

describe('a deployment of text', () => {
  const of = (image: string, more: Partial<PreparedDeployment>) => ({
    ...deployment({ web: web(image) }),
    ...more,
  });
  const source = (text: string) => [{ path: '/srv/compose.yaml', text }];

  test('is refused unless it is based on the newest revision', () => {
    const world = new World();
    expect(() => up(world, of('web:1', { baseRevision: 1 }))).toThrow('was removed');
    up(world, of('web:1', { baseRevision: 0 }));
    expect(() => up(world, of('web:2', { baseRevision: 0 }))).toThrow('already exists');
    up(world, of('web:2', { baseRevision: 1 }));
    expect(() => up(world, of('web:3', { baseRevision: 1 }))).toThrow('has revision 2 by now');
    expect(images(world)).toEqual(['web web:2']);
  });

  test('keeps its text with the revision, also if only a comment has changed, and through a rollback', () => {
    const world = new World();
    const texts = () =>
      allOf(world.view, 'revision')
        .map((one) => `${one.number} ${one.source?.[0]?.text}`)
        .sort();
    up(world, of('web:1', { source: source('first') }));
    up(world, of('web:1', { source: source('commented') }));
    up(world, of('web:2', {}));
    expect(texts()).toEqual(['1 commented', '2 undefined']);
    rollback(world);
    expect(texts()).toEqual(['1 commented', '2 undefined', '3 commented']);
  });
});
