import { describe, expect, test } from 'vitest';
import { preflight } from '../../src/actions/projects/preflight.ts';
import { AppError } from '../../src/base/app-error.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { createQueries } from '../../src/manager/queries.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { createFakeNet } from '../fakes/fake-net.ts';
import { fakeNode } from '../fakes/fake-node.ts';

const ids = ['node1', 'node2', 'node3'];
const port = { ports: [{ target: 80, published: '8080', protocol: 'tcp', mode: 'ingress' }] };
const on = (name) => ({
  deploy: { placement: { constraints: [`node.hostname==${name}`] }, resources: {} },
});

/** Three nodes with the real action, of which node1 checks. Their registries have `busybox`, unless `pullable` differs. */
function cluster(pullable = {}) {
  const world = new World();
  for (const id of ids.slice(1)) world.join(id);
  const each = (make) => Object.fromEntries(ids.map((id) => [id, make(id)]));
  const engines = each((id) => fakeEngine({ clock: realClock, pullable: pullable[id] ?? ['busybox'] }));
  const nets = each(() => createFakeNet());
  const calls = each((id) => fakeNode({ nodeId: id, engine: engines[id], net: nets[id] }).node.call);
  const asked = [];
  const node = (id) => ({
    id,
    hostname: id,
    call: (operation, input, signal) => {
      asked.push({ id, ...input.body });
      return calls[id](operation, input, signal);
    },
  });
  // The nodes of this test answer without a turn of the event loop, so short deadlines are enough.
  const clock = { after: (ms, then) => realClock.after(ms / 100, then) };
  const queries = createQueries({ view: () => world.view, onCommit: () => () => undefined });
  const check = async (services, { more = {}, ...options } = {}) => {
    const wanted = { ...deployment(services), ...more };
    const checked = { view: world.view, decision: decideStack(world.view, wanted, world.idGenerator) };
    expect(checked.decision.isRefused).toBe(false);
    const parts = { engine: engines.node1, net: nets.node1, nodeId: 'node1', queries, node, clock };
    const found = [];
    try {
      for await (const event of preflight(parts, wanted, {
        checked,
        signal: new AbortController().signal,
        ...options,
      }))
        found.push(`warning ${event.message}`);
    } catch (error) {
      found.push(...error.reasons.map((one) => `${one.code} ${one.path} ${one.message}`));
    }
    return found;
  };
  const deploy = (services) =>
    world.decide((view) => decideStack(view, deployment(services), world.idGenerator).changes);
  const hold = (...some) => some.forEach((id) => nets[id].holdPort({ port: 8080, protocol: 'tcp' }));
  return { world, engines, calls, asked, check, deploy, hold };
}

describe('an image', () => {
  const typo = { web: service({ image: 'typo' }) };

  test('that no node has or can pull is an error', async () => {
    expect(await cluster().check(typo)).toEqual([
      "ENGINE_PULL_NOT_FOUND services.web.image node node1: no registry has typo; the service can't run on node2, node3 either",
    ]);
  });

  test('that this node finds in a registry is not pulled, and no other node is asked', async () => {
    const { check, asked, engines } = cluster();
    expect(await check({ web: service() })).toEqual([]);
    expect(asked.map((one) => one.id)).toEqual(['node1']);
    expect(await engines.node1.images.list()).toEqual([]);
  });

  test('may be on a single node, or in a registry that only one reaches, if the service can run there', async () => {
    const { check, engines } = cluster({ node2: ['private'] });
    engines.node3.addImage('local');
    expect(await check({ a: service({ image: 'private' }), b: service({ image: 'local' }) })).toEqual(
      [],
    );
    expect(await check({ b: service({ image: 'local', ...on('node2') }) })).toEqual([
      'ENGINE_PULL_NOT_FOUND services.b.image node node2: no registry has local',
    ]);
  });

  test('is checked with the login of its own registry, on nodes that could run it', async () => {
    const { check, asked } = cluster();
    const logins = ['a.example', 'b.example'].map((registry) => ({
      registry,
      username: 'u',
      password: 'p',
    }));
    await check({ web: service({ image: 'a.example/web', ...on('node3') }) }, { logins });
    expect(asked.map((one) => [one.id, one.logins])).toEqual([
      ['node1', [logins[0]]],
      ['node3', [logins[0]]],
    ]);
  });

  test.for([
    [
      'is too old for the check',
      () => Promise.reject(new AppError({ code: 'DAEMON_NODE_OUTDATED', message: 'old' })),
    ],
    ['does not answer', () => new Promise(() => undefined)],
  ])('may be on a node that %s', async ([, call]) => {
    const { check, calls } = cluster();
    calls.node3 = call;
    expect(await check(typo)).toEqual([]);
  });

  test('is not looked for on a node that is down, whose own services are accepted', async () => {
    const { check, world, asked } = cluster();
    world.cut('node3');
    expect(await check(typo)).toHaveLength(1);
    expect(await check({ web: service({ image: 'typo', ...on('node3') }) })).toEqual([]);
    expect(asked.map((one) => one.id)).not.toContain('node3');
  });

  test('is not checked for a service that has it already, or has no containers, or in a dry run', async () => {
    const { check, deploy, asked } = cluster();
    expect(await check(typo, { isDryRun: true })).toEqual([]);
    expect(await check({ web: service({ image: 'typo', scale: 0 }) })).toEqual([]);
    deploy(typo);
    expect(await check(typo)).toEqual([]);
    expect(asked).toEqual([]);
  });
});

describe('a port that another program has', () => {
  const refused = [expect.stringMatching(/^NET_PORT\w+ services.web.ports\[0\] node node\d: .*8080/)];

  test('is a warning on some nodes, and an error on all that the service can run on', async () => {
    const { check, hold } = cluster();
    hold('node2');
    expect(await check({ web: service(port) })).toEqual([
      expect.stringMatching(/^warning node node2: .*8080/),
    ]);
    expect(await check({ web: service({ ...port, ...on('node2') }) })).toEqual(refused);
    hold('node1', 'node3');
    expect(await check({ web: service(port) }, { isDryRun: true })).toEqual(refused);
  });

  test("is an error on the node with the service's data", async () => {
    const { check, hold } = cluster();
    hold('node2');
    const volumes = [{ type: 'bind', source: `${deployment({}).workingDir}/data`, target: '/data' }];
    expect(await check({ web: service({ ...port, volumes }) }, { more: { nodeId: 'node2' } })).toEqual(
      refused,
    );
  });
});

test('a missing device or path is an error, unless the service had it before or it travels with the project', async () => {
  const { check, deploy } = cluster();
  const web = service({
    devices: [{ source: '/dev/missing', target: '/dev/key', permissions: 'rwm' }],
    volumes: [
      {
        type: 'bind',
        source: '/missing',
        target: '/a',
        read_only: true,
        bind: { create_host_path: false },
      },
    ],
  });
  const codes = async (options) => (await check({ web }, options)).map((one) => one.split(' ')[0]);
  expect(await codes()).toEqual(['ENGINE_MOUNT_SOURCE', 'ENGINE_DEVICE_UNKNOWN']);
  expect(await codes({ more: { files: { '/missing': { digest: 'a', parts: [''] } } } })).toEqual([
    'ENGINE_DEVICE_UNKNOWN',
  ]);
  deploy({ web });
  expect(await codes()).toEqual([]);
});

test('a port of another application is an error if the constraints leave no other node', () => {
  const { world } = cluster();
  const ports = [{ target: 80, published: '8080', protocol: 'tcp', mode: 'host' }];
  const decide = (name, node) =>
    decideStack(
      world.view,
      deployment({ web: service({ ports, ...on(node) }) }, { name }),
      world.idGenerator,
    );
  world.decide(() => decide('first', 'node2').changes);
  world.settle();
  expect(decide('second', 'node2').diagnostics).toMatchObject([{ code: 'CLUSTER_PORT_IN_USE' }]);
  expect(decide('second', 'node3').isRefused).toBe(false);
});

test('a container to join has to exist', async () => {
  expect(await cluster().check({ web: service({ pid: 'container:other' }) })).toEqual([
    'DAEMON_CONTAINER_NOT_FOUND services.web.pid no such container: other',
  ]);
});
