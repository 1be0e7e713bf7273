import { homeProjectOf, ownerOfName } from '../../model/confine/names.ts';
import { type Need, needsOf } from '../../model/confine/needs.ts';
import { plainTemplates } from '../../model/confine/own-paths.ts';
import { isPermitted, type Permit, type PermitKind } from '../../model/confine/permits.ts';
import {
  need,
  networkDriverNeeds,
  routesRule,
  volumeOptionNeeds,
  type Wanted,
} from '../../model/confine/values.ts';
import type { NetworkObject, ServiceObject, ServiceVersion, VolumeObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { type Holdings, knownProjects, permitsOf, projectOfService } from './holdings.ts';
import { isHeldBack, routeOwnerOf } from '../../model/ingress/moved-routes.ts';
import { hostsOf, routesOf } from '../../model/ingress/routes.ts';
import { Owners } from '../access/owners.ts';
import { dataOf } from '../../cluster/decide/data.ts';

/** `isBuiltByOther`: the permit is for the name of another application's image, which could no longer be deployed. */
export type Lacking = Permit & {
  readonly isBuiltByOther?: boolean;
  /** For a volume: another application has made it. */
  readonly isOfOther?: boolean;
  /** For a path in the project: the application's own directory, outside of which its data lies. */
  readonly outsideOf?: string | undefined;
};

/** A permit that a request lacks, and the path of the value that needs it. */
export type Missing = Lacking & { readonly path: string };

/** A process in the container gains nothing from these. */
const outward: readonly PermitKind[] = ['port', 'domain', 'label', 'subnet', 'log', 'image'];

/** What one project may reach: what is its own in the store, and what its permits name. */
export class Reach {
  readonly #queries: Holdings['queries'];
  readonly #projectName: string;
  readonly #permits: readonly Permit[];
  readonly #projects: readonly string[];
  readonly #owners: Owners;
  readonly #ownDir: string | undefined;
  /** The definitions that one question has passed: services can refer to each other. */
  #seen: Set<ServiceVersion['spec']> | null = null;
  #domains: readonly string[] | null = null;

  /** `ownDir`: the directory that a deployment is about to give the project. */
  constructor(holdings: Holdings, projectName: string, ownDir?: string) {
    this.#ownDir = ownDir ?? holdings.queries.get('project', projectName)?.ownDir;
    this.#queries = holdings.queries;
    this.#projectName = projectName;
    this.#permits = permitsOf(holdings, projectName);
    this.#projects = [projectName, ...knownProjects(holdings)];
    this.#owners = new Owners(holdings, [projectName]);
  }

  /** Images are left to images.ts. */
  missing(needs: readonly Need[]): Missing[] {
    return needs.flatMap(({ path, ...wanted }) =>
      wanted.kind === 'image'
        ? []
        : this.#lacking(wanted).map((one) => ({ ...one, path, isOfOther: this.#isOfOther(one) })),
    );
  }

  /** What the containers of a service have beyond the project's permits, because an admin has deployed them. */
  excessOfService(service: ServiceObject): Permit[] {
    return [service, ...(service.versions ?? [])].flatMap((one) => this.#excessOf(service, one));
  }

  excessOfTask({ serviceId, specHash }: TaskObject): Permit[] {
    const service = this.#queries.get('service', serviceId);
    if (service === null) return need('key', 'unknown');
    const all = [service, service.previous ?? [], service.versions ?? []].flat();
    const same = all.filter((one) => one.specHash === specHash);
    return (same.length > 0 ? same : all).flatMap((one) => this.#excessOf(service, one));
  }

  /** Of the services that share the processes of this one, whose mounts are visible below /proc. */
  excessOfJoined(serviceName: string, except: readonly string[] = []): Permit[] {
    return this.#queries
      .services(this.#projectName)
      .filter((one) => one.spec.pid === `service:${serviceName}` && !except.includes(one.name))
      .flatMap((one) => this.excessOfService(one));
  }

  /** What a stored definition needs, by the objects that it refers to. `copied`: paths that it gets copies of. */
  needsOfVersion(
    name: string,
    { spec, refs }: Pick<ServiceVersion, 'spec' | 'refs'>,
    copied: readonly string[] = [],
  ): Need[] {
    const objects = (kind: 'network' | 'volume' | 'secret' | 'config') =>
      Object.fromEntries(
        Object.entries(refs[`${kind}s`]).flatMap(([key, id]) => {
          const found = this.#queries.get(kind, id);
          if (found === null) return [];
          // The project has deployed this secret or config, under whichever name.
          if (found.projectName !== null && (kind === 'secret' || kind === 'config')) return [];
          return [[key, { name: found.name, external: true }]];
        }),
      );
    const project = {
      name: this.#projectName,
      services: { [name]: spec },
      networks: Object.fromEntries(
        Object.entries(objects('network')).map(([key, one]) => [key, { ...one, ipam: {} }]),
      ),
      volumes: objects('volume'),
      secrets: objects('secret'),
      configs: objects('config'),
    };
    const paths = Object.keys(refs.configs).flatMap((key) => /^(\/.*)#0$/s.exec(key)?.[1] ?? []);
    return needsOf(project, new Set([...paths, ...copied]), this.#ownDir);
  }

  #excessOf({ name }: ServiceObject, version: ServiceVersion): readonly Permit[] {
    const outer = this.#seen;
    if (outer?.has(version.spec) === true) return [];
    this.#seen = (outer ?? new Set()).add(version.spec);
    const needs = this.needsOfVersion(name, version).filter((one) => one.kind !== 'name');
    const excess = [...this.missing(needs), ...this.excessOfJoined(name)];
    this.#seen = outer;
    return excess.filter(({ kind }) => !outward.includes(kind));
  }

  #lacking({ kind, value }: Wanted): readonly Permit[] {
    if (kind === 'service') {
      const named = this.#queries.services(this.#projectName).filter((one) => one.name === value);
      return named.flatMap((one) => this.excessOfService(one));
    }
    if (kind === 'name') {
      // Nor may it look like an ID, which others use to find their containers.
      const isFree =
        !/^[\da-f]{12,}$/.test(value) &&
        this.#isOwn(ownerOfName(value, this.#projects) ?? this.#projectName);
      return isFree ? [] : this.#unpermitted(need('container', value));
    }
    const permit = { kind, value };
    return isPermitted(this.#permits, permit) ? [] : this.#unpermitted(this.#ifOwn(permit) ?? [permit]);
  }

  /** What it still needs if it is the project's own; null: it is not. */
  #ifOwn({ kind, value }: Permit): readonly Permit[] | null {
    switch (kind) {
      case 'volume': {
        // Other templates can produce any name.
        if (value.replace(plainTemplates, '').includes('{{')) return null;
        // NOTE: a volume keeps its options, whatever the deployment says.
        return (
          this.#ownObjects(this.#queries.all('volume'), value)?.flatMap((one) =>
            volumeOptionNeeds(one.options),
          ) ?? null
        );
      }
      case 'network':
        return (
          this.#ownObjects(this.#queries.all('network'), value)?.flatMap(({ driver, options }) =>
            networkDriverNeeds({ driver, driver_opts: options }),
          ) ?? null
        );
      case 'secret':
      case 'config': {
        const owner = this.#ownerOfData(kind, value);
        return this.#isOwn(owner) || owner === homeProjectOf(this.#projectName) ? [] : null;
      }
      case 'container':
        return this.#ifOwnContainer(value);
      case 'domain':
        return this.#servesRoot(value) || !this.#otherDomains().some((one) => overlaps(one, value))
          ? []
          : null;
      default:
        return null;
    }
  }

  #ownObjects<One extends VolumeObject | NetworkObject>(
    all: readonly One[],
    name: string,
  ): One[] | null {
    const found = all.filter((one) => canBeNamed(one.name, name));
    const owners = found.map((one) => this.#owners.of(one));
    if (!found.some((one) => one.name === name)) owners.push(this.#owners.reserving(name));
    return owners.every((one) => this.#isOwn(one)) ? found : null;
  }

  /** `external` finds the one that no application has deployed. Otherwise, the project makes its own. */
  #ownerOfData(kind: 'secret' | 'config', name: string): string | null {
    const named = dataOf(this.#queries.view(), kind).filter((one) => one.name === name);
    const external = named.find((one) => one.projectName === null);
    if (external !== undefined) return this.#owners.of(external);
    return named.some((one) => this.#isOwn(one.projectName))
      ? this.#projectName
      : this.#owners.reserving(name);
  }

  /** Every container that a node could take the reference for has to be the project's. */
  #ifOwnContainer(reference: string): readonly Permit[] | null {
    const tasks = this.#queries
      .tasks(null)
      .filter((one) => one.containerName === reference || one.containerId.startsWith(reference));
    const isOwn = ({ serviceId }: TaskObject): boolean => {
      const service = this.#queries.get('service', serviceId);
      return service !== null && this.#isOwn(projectOfService(service));
    };
    // The name is looked up at each start, when another project could have it.
    const isLasting =
      /^[\da-f]{12,}$/.test(reference) || this.#isOwn(ownerOfName(reference, this.#projects));
    return tasks.length > 0 && tasks.every(isOwn) && isLasting
      ? tasks.flatMap((one) => this.excessOfTask(one))
      : null;
  }

  /** Such a project keeps its host when another one is permitted to share it. */
  #servesRoot(host: string): boolean {
    const owners = this.#queries.all('service').map(routeOwnerOf);
    return this.#queries
      .services(this.#projectName)
      .flatMap(({ spec }) => routesOf(spec))
      .some(
        (one) =>
          one.path === '/' && hostsOf(one).includes(host) && !isHeldBack(one, this.#projectName, owners),
      );
  }

  #otherDomains(): readonly string[] {
    const place = { projectName: this.#projectName, deployedPaths: new Set<string>() };
    return (this.#domains ??= this.#queries
      .all('service')
      .filter((one) => one.projectName !== this.#projectName)
      .flatMap((one) => routesRule(one.spec['x-ingress'], place).map(({ value }) => value)));
  }

  #isOfOther({ kind, value }: Permit): boolean {
    const found =
      kind === 'volume' ? this.#queries.all('volume').find((one) => one.name === value) : null;
    return found?.projectName != null && !this.#isOwn(found.projectName);
  }

  #isOwn(projectName: string | null): boolean {
    return projectName === this.#projectName;
  }

  #unpermitted(needed: readonly Permit[]): Permit[] {
    return needed.filter((one) => !isPermitted(this.#permits, one));
  }
}

/** Whether the template could produce the name. A text without placeholders only produces itself. */
function canBeNamed(name: string, template: string): boolean {
  if (!template.includes('{{')) return name === template;
  const [first = '', ...rest] = template.split(plainTemplates);
  const last = rest.at(-1) ?? '';
  const middle = name.slice(first.length, name.length - last.length);
  const isFilled = rest.length > 1 || /^(\d+|[a-z\d]{25})$/.test(middle);
  return name === template || (name.startsWith(first) && name.endsWith(last) && isFilled);
}

function overlaps(a: string, b: string): boolean {
  const covers = (wide: string, host: string): boolean =>
    wide.startsWith('*') && host.endsWith(wide.slice(1));
  return a === b || covers(a, b) || covers(b, a);
}
