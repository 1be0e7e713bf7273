import { expect, test } from 'vitest';
import { heldObjects } from '../../src/agent/held.ts';
import { freshMemory } from '../../src/agent/step.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { deployment, node, service } from '../cluster/world.ts';
import { authority, startLiveNode } from './live-node.ts';

test('a manager that adopts a container learns that its image declares volumes', async () => {
  const one = await startLiveNode();
  one.engine.addImage('database', { volumes: ['/data'] });
  one.world.up(deployment({ db: service({ image: 'database' }), web: service() }));
  await one.settle();
  const held = heldObjects(
    { ...assignmentOf(one.world.view, node.nodeId), authority },
    {
      bootId: node.bootId,
      isNewBoot: false,
      containers: one.engine.containers,
      memory: () => freshMemory,
    },
  );
  const found = held.tasks.map(({ task }) => [task.serviceName, task.status.image?.hasVolumes === true]);
  expect(Object.fromEntries(found)).toEqual({ db: true, web: false });
  await one.close();
});
