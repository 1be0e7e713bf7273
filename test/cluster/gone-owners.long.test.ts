import { describe, expect, test } from 'vitest';
import {
  decideRemove,
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { decideTakeSlot } from '../../src/cluster/decide/docker-clients/copies.ts';
import { decideUp } from '../../src/cluster/decide/docker-clients/take-over.ts';
import { decideReplica } from '../../src/cluster/decide/replica.ts';
import { refuseGoneOwners } from '../../src/cluster/decide/stacks/stopped-owners.ts';
import { composeHashOf } from '../../src/cluster/lower/compose-hash.ts';
import { emptyServices, lostNetworks } from '../../src/cluster/problems/removed-containers.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { fc } from '../property.ts';
import { deployment, service } from './world.ts';
import { all, deployed, Machine } from './tool-machine.ts';

describe.for([{ network_mode: 'service:vpn' }, { pid: 'service:vpn' }, { volumes_from: ['vpn'] }])(
  'a container with %j',
  (shared) => {
    const services = (user: string) => ({ vpn: service({ user }), app: service(shared) });
    const goal = { projectName: 'shop', services: ['app'], goal: 'started' } as const;

    test('outlives every command on the other container, and follows it at the next `up`', async () => {
      const commands = fc.constantFrom(
        'remove',
        'rename',
        'update',
        'remove first',
        'stop first',
        'start first',
      );
      await fc.assert(
        fc.property(fc.array(commands, { minLength: 1, maxLength: 4 }), (list) => {
          const { machine } = deployed(services('0'));
          let shop = deployment(services('0'));
          for (const [index, command] of list.entries()) {
            const before = machine.task('shop-app-1');
            if (command === 'update') shop = deployment(services(String(index + 1)));
            else if (command === 'remove') machine.remove('shop-vpn-1');
            else if (command !== 'rename') machine.replace('shop-vpn-1', command);
            else {
              machine.rename('shop-vpn-1', 'other');
              machine.rename('other', 'shop-vpn-1');
            }
            expect(machine.task('shop-app-1')).toEqual(before);
            machine.deploy(shop);
            expect(machine.show()).toBe('app-1 running/running\nvpn-1 running/running');
            expect(machine.task('shop-app-1')?.joins).toEqual([machine.id('shop-vpn-1')]);
          }
        }),
        { numRuns: 25 },
      );
    });

    test("is replaced by `up` of it alone, and a tool's copy of the other stays", () => {
      const { machine, shop } = deployed(services('0'));
      machine.replace('shop-vpn-1', 'remove first');
      const copy = machine.id('shop-vpn-1');
      machine.deploy({ ...shop, options: { ...shop.options, services: ['app'], noDeps: true } });
      const app = machine.task('shop-app-1');
      expect(app?.joins).toEqual([copy]);
      machine.deploy(shop);
      expect([machine.id('shop-vpn-1'), machine.task('shop-app-1')]).toEqual([copy, app]);
    });

    test("that can't be created without it fails at once, and the present one stays", () => {
      const { machine, shop } = deployed(services('0'));
      const app = machine.id('shop-app-1');
      machine.run(
        (view) =>
          decideRemove(view, { ...all, services: ['vpn'], isStopping: true, removeVolumes: false })
            .changes,
      );
      machine.deploy({
        ...shop,
        options: { ...shop.options, services: ['app'], noDeps: true, forceRecreate: true },
      });
      expect(judgeGoal(machine.view, goal)).toMatchObject({
        kind: 'failed',
        failures: [
          { error: { message: expect.stringContaining('with service vpn: container missing') } },
        ],
      });
      expect(allOf(machine.view, 'task').find((one) => one.containerId === app)?.status.state).toBe(
        'running',
      );
    });
  },
);

describe('a container in the network of another', () => {
  const services = (user = '0') => ({
    vpn: service({ user }),
    app: service({ network_mode: 'service:vpn' }),
  });

  test.for(['removed', 'replaced'])('is not restarted after a tool has %s that one', (what) => {
    const { machine } = deployed(services());
    const former = machine.id('shop-vpn-1');
    if (what === 'removed') machine.remove('shop-vpn-1');
    else machine.replace('shop-vpn-1', 'remove first');
    const changes = decideRestart(machine.view, { ...all, services: ['vpn'], withDependents: true });
    expect(() => refuseGoneOwners(machine.view, changes)).toThrow(
      `joining network namespace of container: No such container: ${former}`,
    );
  });

  test("follows it, although it also has the volumes of a tool's copy", () => {
    const file = (user: string) => ({
      ...services(user),
      data: service(),
      app: service({ network_mode: 'service:vpn', volumes_from: ['data'] }),
    });
    const { machine, shop } = deployed(file('0'));
    machine.replace('shop-data-1', 'remove first');
    machine.deploy(shop);
    machine.deploy(deployment(file('1')));
    expect(machine.task('shop-app-1')?.joins).toEqual([
      machine.id('shop-vpn-1'),
      machine.id('shop-data-1'),
    ]);
  });

  test('that has completed as a job does not keep the others from starting', () => {
    const machine = new Machine({ daemonVersion: '0.2.0' });
    machine.behaviours.job = { exits: 0 };
    const deploy = { mode: 'replicated-job', resources: {}, placement: {} };
    machine.deploy(
      deployment({ vpn: service(), job: service({ network_mode: 'service:vpn', deploy }) }),
    );
    machine.replace('shop-vpn-1', 'remove first');
    machine.run((view) => decideStop(view, all));
    const { view } = machine;
    expect(() => refuseGoneOwners(view, decideStart(view, all).changes)).not.toThrow();
    expect(() => refuseGoneOwners(view, decideRestart(view, { ...all, withDependents: true }))).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('up -d --force-recreate job') }),
    );
  });

  test('is a problem until `up` has replaced it, and so is a removed service that should keep running', () => {
    const { machine, shop } = deployed({
      ...services(),
      vpn: service({ restart: 'always' }),
      once: service(),
    });
    const problems = () =>
      [emptyServices, lostNetworks]
        .flatMap((find) => [...find({ view: machine.view })])
        .map((one) => `${one.kind} ${one.serviceName}`);
    machine.replace('shop-vpn-1', 'remove first');
    expect(problems()).toEqual(['network-lost app']);
    machine.remove('shop-vpn-1');
    machine.remove('shop-once-1');
    expect(problems()).toEqual(['exited vpn', 'network-lost app']);
    machine.deploy(shop);
    expect(problems()).toEqual([]);
  });

  test('is also a problem if it belongs to no application', () => {
    const { machine } = deployed({ vpn: service() });
    const network_mode = `container:${machine.id('shop-vpn-1')}`;
    machine.inspect('alone', { network_mode, networks: {}, labels: {} })();
    machine.start('alone');
    const subjects = () => [...lostNetworks({ view: machine.view })].map((one) => one.subject);
    expect(subjects()).toEqual([]);
    machine.replace('shop-vpn-1', 'remove first');
    expect(subjects()).toEqual([{ type: 'container', name: 'alone' }]);
    machine.remove('alone');
    expect(subjects()).toEqual([]);
  });

  test('stays a problem while nothing can replace it', () => {
    const isReported = ({ view }: Machine): boolean => [...lostNetworks({ view })].length === 1;
    const scaled = deployed(services()).machine;
    scaled.run((view) => decideScale(view, { projectName: 'shop', replicas: { vpn: 0 } }));
    const waiting = deployed(services());
    waiting.machine.remove('shop-vpn-1');
    waiting.machine.deploy(deployment(services(), { options: { services: ['app'], noDeps: true } }));
    const app = service({ network_mode: 'service:vpn', volumes_from: ['data'] });
    const file = (user: string) => ({ ...services(user), data: service(), app });
    const borrowing = deployed(file('0')).machine;
    borrowing.remove('shop-data-1');
    borrowing.deploy(deployment(file('1'), { options: { services: ['vpn'] } }));
    expect([scaled, waiting.machine, borrowing].map(isReported)).toEqual([true, true, true]);
  });

  test('that has completed is replaced by a redeployment that runs it again', () => {
    const machine = new Machine({ daemonVersion: '0.2.0' });
    machine.behaviours.app = { exits: 0 };
    const shop = deployment(services());
    machine.deploy(shop);
    machine.replace('shop-vpn-1', 'remove first');
    machine.run((view) => decideStop(view, all));
    machine.deploy({ ...shop, redeploy: { keptImages: [] } });
    expect(machine.task('shop-app-1')?.joins).toEqual([machine.id('shop-vpn-1')]);
  });

  test('can be restarted while another replica is stranded', () => {
    const { machine } = deployed({
      vpn: service({ scale: 2 }),
      app: service({ scale: 2, network_mode: 'service:vpn' }),
    });
    machine.remove('shop-vpn-2');
    const restart = (name: string) => () => {
      const command = {
        containerId: machine.id(name),
        action: 'restart',
        stopGraceMs: null,
        stopSignal: null,
      };
      refuseGoneOwners(machine.view, decideReplica(machine.view, command));
    };
    expect(restart('shop-app-1')).not.toThrow();
    expect(restart('shop-app-2')).toThrow('No such container');
  });

  test('that is stopped and stranded is replaced by a redeployment, and refused by --no-recreate', () => {
    const { machine, shop } = deployed(services());
    machine.replace('shop-vpn-1', 'remove first');
    machine.run((view) => decideStop(view, { ...all, services: ['app'] }));
    const check = (options: object) => () => {
      const given = { ...shop, options: { ...shop.options, ...options } };
      const { changes } = decideUp(machine.view, given, machine.idGenerator);
      refuseGoneOwners(machine.view, changes, { mayCreate: true });
    };
    expect(check({ noRecreate: true })).toThrow('No such container');
    expect(check({})).not.toThrow();
    machine.deploy({ ...shop, redeploy: { keptImages: [] } });
    expect(machine.task('shop-app-1')?.joins).toEqual([machine.id('shop-vpn-1')]);
  });

  test("that is a tool's copy with the ID of a former owner can't start, and is a problem until `up`", () => {
    const { machine, shop } = deployed({
      vpn: service(),
      app: service({ network_mode: 'service:vpn', restart: 'always' }),
    });
    const network_mode = `container:${machine.id('shop-vpn-1')}`;
    machine.replace('shop-vpn-1', 'remove first');
    const create = machine.inspect('shop-app-1', { network_mode, networks: {} });
    machine.run((view) => decideStop(view, { ...all, services: ['app'] }));
    machine.remove('shop-app-1');
    create();
    const containerId = machine.id('shop-app-1');
    machine.run((view) => decideTakeSlot(view, containerId, machine.idGenerator));
    const { view } = machine;
    for (const changes of [
      decideStart(view, all).changes,
      decideReplica(view, { containerId, action: 'start', stopGraceMs: null, stopSignal: null }),
    ])
      expect(() => refuseGoneOwners(view, changes)).toThrow(
        expect.objectContaining({ hint: expect.stringContaining('flotilla compose up -d app') }),
      );
    expect([...lostNetworks({ view })].map((one) => one.serviceName)).toEqual(['app']);
    machine.deploy(shop);
    expect(machine.show()).toBe('app-1 running/running\nvpn-1 running/running');
    expect(machine.task('shop-app-1')?.joins).toEqual([machine.id('shop-vpn-1')]);
  });

  test("that is a tool's copy is only replaced once along with that one", () => {
    const { machine, shop } = deployed(services());
    const joins = [machine.id('shop-vpn-1')];
    const own = machine.service('app');
    machine.replace('shop-app-1', 'remove first', {
      network_mode: `container:${joins[0]}`,
      networks: {},
      labels: {
        'com.docker.compose.project': 'shop',
        'com.docker.compose.service': 'app',
        'com.docker.compose.container-number': '1',
        'com.docker.compose.config-hash': composeHashOf(own, { joins }),
      },
    });
    const copy = machine.id('shop-app-1');
    machine.deploy(shop);
    expect(machine.id('shop-app-1')).toBe(copy);
    machine.deploy(deployment(services('1')));
    const successor = machine.task('shop-app-1');
    expect(successor?.joins).toEqual([machine.id('shop-vpn-1')]);
    machine.deploy(deployment(services('1')));
    expect(machine.id('shop-app-1')).toBe(successor?.containerId);
  });
});

describe('a service in the network of a container that it names', () => {
  const behindGate = () => {
    const machine = new Machine({ daemonVersion: '0.2.0' });
    const gate = (user: string) =>
      machine.deploy(deployment({ gate: service({ container_name: 'gate', user }) }, { name: 'vpn' }));
    const shop = deployment({ app: service({ network_mode: 'container:gate' }) });
    gate('0');
    machine.deploy(shop);
    const causes = () => [...lostNetworks({ view: machine.view })].map((one) => one.cause);
    return { machine, shop, gate, causes };
  };

  test('is a problem after that one was replaced, and is not restarted; `up` replaces it once', () => {
    const { machine, shop, gate, causes } = behindGate();
    expect(causes()).toEqual([]);
    machine.nowMs += 1000;
    gate('1');
    expect(causes()).toEqual([expect.stringContaining('container gate was removed or replaced')]);
    const restart = decideRestart(machine.view, { ...all, withDependents: true });
    expect(() => refuseGoneOwners(machine.view, restart)).toThrow('No such container: gate');
    machine.deploy(shop);
    expect(causes()).toEqual([]);
    const successor = machine.id('shop-app-1');
    machine.deploy(shop);
    expect(machine.id('shop-app-1')).toBe(successor);
  });

  test('whose copy has the ID of a former one is a problem, and never starts; `up` replaces it', () => {
    const { machine, shop, gate, causes } = behindGate();
    const create = machine.inspect('shop-app-1', {
      network_mode: `container:${machine.id('gate')}`,
      networks: {},
    });
    gate('1');
    machine.remove('shop-app-1');
    create();
    const copy = machine.id('shop-app-1');
    machine.run((view) => decideTakeSlot(view, copy, machine.idGenerator));
    expect(causes()).toHaveLength(1);
    const check = (options: object) => () => {
      const given = { ...shop, options: { ...shop.options, ...options } };
      const { changes } = decideUp(machine.view, given, machine.idGenerator);
      refuseGoneOwners(machine.view, changes, { mayCreate: true });
    };
    expect(check({ noRecreate: true })).toThrow('No such container');
    expect(check({})).not.toThrow();
    machine.deploy(shop);
    expect(machine.id('shop-app-1')).not.toBe(copy);
    expect(causes()).toEqual([]);
  });
});
