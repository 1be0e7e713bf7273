import assert from 'node:assert/strict';
import { backUp, restore } from './backups.ts';
import { turnOn } from './faults.ts';
import { db, wikiCases } from './wiki.ts';

// A store from before the move of a path is restored. The files on the former node must not be used again.

const stories = {
  'to a node': { targets: [1] },
  'to a node that returns late': { targets: [1], isLate: true },
  'through two nodes': { targets: [1, 2] },
  'through two nodes in the other order': { targets: [2, 1] },
  'there and back': { targets: [1, 0] },
  'before a down': { targets: [1], isDown: true },
};

export const movedPathCases = wikiCases(
  Object.fromEntries(
    Object.entries(stories).map(([name, { targets, isLate, isDown }]) => [
      `a restored store follows a path that has moved ${name}`,
      async ({ operator, world, up, run }) => {
        const machines = [...operator.cluster.machines];
        const holders = () =>
          machines
            .filter(
              (one) => one.isRunning && one.runningContainers.some(({ service }) => service === 'pg'),
            )
            .map((one) => one.name);
        const deploy = () => up({ pg: { ...db, restart: 'always', volumes: ['./pgdata:/db'] } }, {});
        await deploy();
        await backUp(operator);
        for (const index of targets) await run(`volume move ./pgdata ${machines[index].name}`);
        const last = machines[targets.at(-1)];
        if (isDown) await run('compose -p wiki down');
        await world.pass(2_000);
        // No machine is lost in this restore.
        operator.random = { ...operator.random, float: () => 0 };
        await restore(operator, isLate ? last : undefined);
        if (isLate) {
          assert.deepEqual(holders(), []);
          turnOn(operator, last, 0);
        }
        await world.pass(30_000);
        assert.deepEqual(holders(), [last.name]);
        await run('compose -p wiki down');
        await deploy();
        assert.deepEqual(holders(), [last.name]);
      },
    ]),
  ),
);

export const drainedPathCases = wikiCases({
  'a drain moves the data of an application that is down to one node': async ({ operator, up, run }) => {
    const [first] = operator.cluster.machines;
    const volumes = ['./pgdata:/db', './pgdata/wal:/wal', './uploads:/uploads', 'db:/more'];
    await up({ pg: { ...db, volumes } });
    const row = { name: 'row', modifiedMs: 1 };
    first.binds.get(`${operator.directory}/pgdata`).add(row);
    await run('compose -p wiki down');
    await run(`node update --availability drain --move-data ${first.name}`);
    await up({ pg: { ...db, volumes } });
    const holder = [...operator.cluster.machines].find((one) =>
      one.runningContainers.some(({ service }) => service === 'pg'),
    );
    assert.notEqual(holder, first);
    assert.ok(holder.binds.get(`${operator.directory}/pgdata`).has(row));
    await run(`node update --availability active ${first.name}`);
  },
});
