import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { files } from './memory-files.ts';

vi.setConfig({ testTimeout: 120_000 });

const deploy = 'stack deploy --detach=false -c compose.yaml app';

test.for(['compose -p app rollback', 'service rollback app_db'])(
  '%s only returns to another directory if that has the data',
  async (line) => {
    const { cluster, machines, write, run, attempt, release, mounts } = await scene();
    const [machine] = machines;
    const copy = (from: string, to: string) =>
      machine.binds.set(`/srv/${to}/data`, new Set(machine.binds.get(`/srv/${from}/data`)));
    release(1, 'db');
    write({ db: { image: 'db:latest', volumes: ['./data:/data'] } });
    await run(deploy);
    files.set('/srv/b/compose.yaml', files.get('/srv/a/compose.yaml'));
    await run('stack deploy --detach=false -c /srv/b/compose.yaml app');
    machine.binds.get('/srv/b/data').add({ name: 'rows', modifiedMs: cluster.store.log.view().timeMs });
    expect(await attempt(line)).toMatch(
      /^failed[^]*has its data in \/srv\/b\/data, but would get \/srv\/a\/data/,
    );
    expect(mounts()).toEqual(['1 n1 /srv/b/data']);
    copy('b', 'a');
    await run(line);
    expect(mounts()).toEqual(['1 n1 /srv/a/data']);
  },
);
