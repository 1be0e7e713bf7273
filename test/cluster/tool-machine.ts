import { expect } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { decideLeaveSlot, decideTakeSlot } from '../../src/cluster/decide/docker-clients/copies.ts';
import { decideUp } from '../../src/cluster/decide/docker-clients/take-over.ts';
import { decideRename } from '../../src/cluster/decide/rename.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { decideRemoveTask } from '../../src/manager/control.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import type { PinnedImage } from '../../src/model/objects.ts';
import { requestKey, standaloneProject } from '../../src/model/standalone.ts';
import { deployment, service, World } from './world.ts';

export const all = { projectName: 'shop', services: [], stopGraceMs: null };

/** The commands of a tool such as Watchtower, and of `flotilla compose`. */
export class Machine extends World {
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

  /** Reads a container, and returns a function that creates its copy, with the image that its name refers to then. */
  inspect(name: string, changed: Partial<Service> = {}): (image?: PinnedImage) => void {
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
    return (image) => {
      const one = deployment({ [name]: spec }, { name: standaloneProject(String((this.#count += 1))) });
      this.deploy({
        ...one,
        ...(image && { images: { [name]: image } }),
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

export function deployed(services: Record<string, Service>): {
  machine: Machine;
  shop: PreparedDeployment;
} {
  const shop = deployment(services);
  const machine = new Machine({ daemonVersion: '0.2.0' });
  machine.deploy(shop);
  return { machine, shop };
}
