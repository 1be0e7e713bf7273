import { describe, expect, test } from 'vitest';
import {
  decideRemove,
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
} from '../../src/cluster/decide/commands.ts';
import { assignedTask } from '../../src/cluster/view/assignment.ts';
import { decideContainerUpdate } from '../../src/cluster/decide/container-update.ts';
import {
  decideLeaveSlot,
  decideTakeSlot,
  withCopies,
} from '../../src/cluster/decide/docker-clients/copies.ts';
import { decideDownWithGuests, decideUp } from '../../src/cluster/decide/docker-clients/take-over.ts';
import { decideRename } from '../../src/cluster/decide/rename.ts';
import { decideReplica } from '../../src/cluster/decide/replica.ts';
import { decideNetworkRemove } from '../../src/cluster/decide/resources.ts';
import { refuseGoneOwners } from '../../src/cluster/decide/stacks/stopped-owners.ts';
import { composeHashOf } from '../../src/cluster/lower/compose-hash.ts';
import { emptyServices, lostNetworks } from '../../src/cluster/problems/removed-containers.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { decideRemoveTask } from '../../src/manager/control.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import type { Service } from '../../src/model/project.ts';
import { isStandalone, requestKey, standaloneProject } from '../../src/model/standalone.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from './world.ts';

const all = { projectName: 'shop', services: [], stopGraceMs: null };

/** The commands of a tool such as Watchtower, and of `flotilla compose`. */
class Machine extends World {
  #count = 0;

  run(decide: Parameters<World['decide']>[0]): void {
    this.decide(decide);
    this.settle();
  }

  deploy(one: PreparedDeployment): void {
    const { changes, diagnostics } = decideUp(this.view, one, this.idGenerator);
    expect(diagnostics).toEqual([]);
    this.run(() => changes);
  }

  id(name: string): string {
    return this.task(name)?.containerId ?? '';
  }

  service(name: string) {
    return allOf(this.view, 'service').find((one) => one.projectName === 'shop' && one.name === name);
  }

  remove(name: string): void {
    const { containerId = '', id = '' } = this.task(name) ?? {};
    this.decide((view) => decideLeaveSlot(view, containerId, this.idGenerator));
    this.run((view) => decideRemoveTask(view, id, { volumes: false, stopGraceMs: 0 }, this.idGenerator));
  }

  /** Reads a container, and returns a function that creates its copy. */
  inspect(name: string, changed: Partial<Service> = {}): () => void {
    const { serviceName = '', slot = 1, attachments = [] } = this.task(name) ?? {};
    const spec = service({
      container_name: name,
      labels: {
        'com.docker.compose.project': 'shop',
        'com.docker.compose.service': serviceName,
        'com.docker.compose.container-number': String(slot),
        'com.docker.compose.config-hash': this.service(serviceName)?.composeHash ?? '',
      },
      networks: { shop_default: null },
      deploy: { resources: {}, placement: {}, endpoint_mode: 'dnsrr' },
      [requestKey]: {
        FormerAddresses: Object.fromEntries(attachments.map((one) => [one.networkId, one.ip])),
      },
      ...changed,
    });
    return () => {
      const one = deployment({ [name]: spec }, { name: standaloneProject(String((this.#count += 1))) });
      this.deploy({
        ...one,
        project: {
          ...one.project,
          networks: { shop_default: { name: 'shop_default', external: true, ipam: {} } },
        },
        options: { ...one.options, noStart: true },
        run: { of: null, isAutoRemoved: false, hasInputOnce: false, service: name },
      });
    };
  }

  start(name: string): void {
    this.decide((view) => decideTakeSlot(view, this.id(name), this.idGenerator));
    const { projectName = '', serviceName = '' } = this.task(name) ?? {};
    this.run(
      (view) => decideStart(view, { projectName, services: [serviceName], isAlone: true }).changes,
    );
  }

  rename(name: string, to: string): void {
    this.run((view) => decideRename(view, this.id(name), to));
  }

  /** The orders in which tools replace a container. */
  replace(
    name: string,
    how: 'remove first' | 'stop first' | 'start first',
    changed: Partial<Service> = {},
  ): void {
    const create = this.inspect(name, changed);
    const services = [this.task(name)?.serviceName ?? ''];
    if (how === 'stop first') this.run((view) => decideStop(view, { ...all, services }));
    if (how === 'remove first') this.remove(name);
    else this.rename(name, 'former');
    create();
    this.start(name);
    if (how !== 'remove first') this.remove('former');
  }
}

function deployed(services: Record<string, Service>): { machine: Machine; shop: PreparedDeployment } {
  const shop = deployment(services);
  const machine = new Machine({ daemonVersion: '0.2.0' });
  machine.deploy(shop);
  return { machine, shop };
}

test('removed containers get no replacements, until `up` creates them and replaces no others', () => {
  fc.assert(
    fc.property(fc.shuffledSubarray([1, 2, 3]), (slots) => {
      const { machine, shop } = deployed({ web: service({ scale: 3 }) });
      const ids = () => [1, 2, 3].map((slot) => machine.id(`shop-web-${slot}`));
      const before = ids();
      for (const slot of slots) machine.remove(`shop-web-${slot}`);
      expect(ids()).toEqual(before.map((id, index) => (slots.includes(index + 1) ? '' : id)));
      machine.deploy(shop);
      expect(machine.show()).toBe([1, 2, 3].map((slot) => `web-${slot} running/running`).join('\n'));
      expect(ids().map((id) => !before.includes(id))).toEqual(
        [1, 2, 3].map((slot) => slots.includes(slot)),
      );
    }),
    { numRuns: 20 },
  );
});

describe("a tool's copy", () => {
  const orders = fc.array(fc.constantFrom('remove first', 'stop first', 'start first'), {
    minLength: 1,
    maxLength: 3,
  });
  const web = service({ 'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }] });

  test('is the container of its service, with the same addresses, routes and history', () => {
    fc.assert(
      fc.property(orders, (hows) => {
        const { machine, shop } = deployed({ web, other: service() });
        machine.run((view) => decideRestart(view, { ...all, withDependents: true }));
        const { id, addresses, previous } = machine.service('web') ?? {};
        const other = machine.task('shop-other-1');
        for (const how of hows) {
          const before = machine.task('shop-web-1');
          machine.replace('shop-web-1', how);
          if (how === 'remove first')
            expect(machine.task('shop-web-1')?.attachments[0]?.ip).toBe(before?.attachments[0]?.ip);
        }
        const copy = machine.task('shop-web-1');
        expect(copy).toMatchObject({ serviceId: id, slot: 1, status: { state: 'running' } });
        expect(machine.service('web')).toMatchObject({ id, addresses, previous });
        expect(allRouted(machine.view)).toMatchObject([
          { routes: [{ servers: [{ taskId: copy?.id }] }] },
        ]);
        expect(allOf(machine.view, 'service').filter((one) => isStandalone(one.projectName))).toEqual(
          [],
        );
        machine.deploy(shop);
        expect([machine.task('shop-web-1'), machine.task('shop-other-1')]).toEqual([copy, other]);
        machine.run((view) => decideStop(view, all));
        expect(machine.show()).toBe('other-1 stopped/exited\nweb-1 stopped/exited');
        machine.run(
          (view) => decideRemove(view, { ...all, isStopping: false, removeVolumes: false }).changes,
        );
        expect(machine.show()).toBe('');
      }),
      { numRuns: 20 },
    );
  });

  test('is replaced when the service changes', () => {
    const { machine, shop } = deployed({ web });
    machine.replace('shop-web-1', 'remove first');
    const copy = machine.id('shop-web-1');
    machine.deploy(deployment({ web: { ...web, user: 'web' } }));
    expect([machine.show(), machine.id('shop-web-1') === copy]).toEqual([
      'web-1 running/running',
      false,
    ]);
    machine.replace('shop-web-1', 'stop first');
    const second = machine.id('shop-web-1');
    machine.deploy(shop);
    expect([machine.show(), machine.id('shop-web-1') === second]).toEqual([
      'web-1 running/running',
      false,
    ]);
  });

  test('that was never started is started by `compose start`', () => {
    const { machine } = deployed({ web });
    const create = machine.inspect('shop-web-1');
    machine.remove('shop-web-1');
    expect(() => decideStart(machine.view, { ...all, services: ['web'] })).toThrow(
      'no container to start',
    );
    create();
    machine.run((view) => withCopies(view, all, (next) => decideStart(next, all)).changes);
    expect(machine.task('shop-web-1')).toMatchObject({
      projectName: 'shop',
      status: { state: 'running' },
    });
  });

  test('gives way to the original when the tool goes back', () => {
    const { machine } = deployed({ web });
    const [original, create] = [machine.id('shop-web-1'), machine.inspect('shop-web-1')];
    machine.run((view) => decideStop(view, all));
    machine.rename('shop-web-1', 'former');
    create();
    machine.start('shop-web-1');
    machine.remove('shop-web-1');
    machine.rename('former', 'shop-web-1');
    machine.start('shop-web-1');
    expect(machine.task('shop-web-1')).toMatchObject({ containerId: original, projectName: 'shop' });
    expect(allRouted(machine.view)).toMatchObject([{ routes: [{ servers: [{ state: 'serving' }] }] }]);
  });

  test('follows its own restart policy after a reboot', () => {
    const { machine } = deployed({ web });
    machine.replace('shop-web-1', 'remove first', { restart: 'unless-stopped' });
    machine.reboot();
    machine.settle();
    expect(machine.show()).toBe('web-1 running/running');
  });

  test('gets the limits of `update`, and the service keeps its own', () => {
    const { machine } = deployed({ web });
    machine.replace('shop-web-1', 'remove first');
    machine.run((view) => decideContainerUpdate(view, machine.id('shop-web-1'), { cpu_shares: 512 }));
    expect(machine.service('web')?.spec).toEqual(web);
    expect(assignedTask(machine.view, allOf(machine.view, 'task')[0]!).spec?.cpu_shares).toBe(512);
  });
});

test('a service without containers holds no network, and is removed with it or by `down`', () => {
  const down = { ...all, removeVolumes: false, removeOrphans: false, fileServices: null };
  for (const end of [
    (machine: Machine) => decideNetworkRemove(machine.view, allOf(machine.view, 'network')[0]!),
    (machine: Machine) => decideDownWithGuests(machine.view, down),
  ]) {
    const { machine } = deployed({ web: service() });
    machine.remove('shop-web-1');
    machine.run(() => end(machine));
    expect([allOf(machine.view, 'service'), allOf(machine.view, 'network')]).toEqual([[], []]);
  }
});

describe.for([{ network_mode: 'service:vpn' }, { pid: 'service:vpn' }, { volumes_from: ['vpn'] }])(
  'a container with %j',
  (shared) => {
    const services = (user: string) => ({ vpn: service({ user }), app: service(shared) });
    const goal = { projectName: 'shop', services: ['app'], goal: 'started' } as const;

    test('outlives every command on the other container, and follows it at the next `up`', () => {
      const commands = fc.constantFrom(
        'remove',
        'rename',
        'update',
        'remove first',
        'stop first',
        'start first',
      );
      fc.assert(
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

test('a command only touches the services of its files', () => {
  const { machine } = deployed({ web: service(), debug: service() });
  const [web, tools] = [machine.task('shop-web-1'), { ...all, fileServices: ['debug'] }];
  machine.run((view) => decideRestart(view, { ...tools, withDependents: true }));
  machine.run((view) => decideStop(view, tools));
  expect(machine.task('shop-debug-1')?.status.state).toBe('exited');
  machine.run(
    (view) => decideRemove(view, { ...tools, isStopping: true, removeVolumes: false }).changes,
  );
  expect(allOf(machine.view, 'task')).toEqual([web]);
});
