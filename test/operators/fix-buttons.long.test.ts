import { scene } from './scene.ts';
import { expect, test } from 'vitest';
import { allActions } from '../../src/actions/all-actions.ts';
import { createDispatch } from '../../src/actions/dispatch.ts';
import { createClient } from '../../src/api/client.ts';
import { recreateService } from '../../src/model/problems/fix-actions.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { fixOperations } from '../../src/ui/data/fix-operations.ts';
import { respond } from './respond.ts';

test('the button for a forced update replaces the containers of one service, as its command does', async () => {
  const { world, cluster, release, write, run, running, ids } = await scene();
  release(1);
  write({ web: { image: 'web:latest' }, other: { image: 'web:latest' } });
  await run('compose up -d --wait');
  const { parts, log } = cluster.leader.daemon;
  const routes = nativeRoutes(createDispatch(parts, allActions), {
    via: 'socket',
    nodeId: parts.nodeId,
  });
  const client = createClient((request) => respond(request, { routes, log }));
  const { command, operation, input } = recreateService('app', 'web', 'app_web');
  const press = () =>
    Promise.all([Array.fromAsync(client.events(fixOperations[operation], input)), world.pass(30_000)]);
  for (const act of [press, () => run(command.replace('flotilla ', ''))]) {
    const before = ids();
    await act();
    expect(running().filter(({ id }) => !before.includes(id))).toMatchObject([{ service: 'web' }]);
  }
});
