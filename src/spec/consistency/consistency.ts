import { cycleText, findCycles } from '../../base/cycles.ts';
import { limits } from '../../base/limits.ts';
import { canaryProblems } from '../../model/services/canary.ts';
import type { Project, Service } from '../../model/project.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { ErrorFact } from '../../base/error-fact.ts';
import { hasTriggers, replicasIn } from '../../model/services/service-kinds.ts';
import { standbyProblem } from '../../model/standby/policy.ts';
import { workloadProblems } from './own-keys.ts';
import { routeProblems } from '../../model/ingress/route-problems.ts';
import { backupKeyProblems } from '../../model/backups/backup-key.ts';
import { suggestion } from '../suggest.ts';

/** A contradiction between parts of a project. `path` refers to the model. */
export type Contradiction = {
  readonly path: readonly string[];
  readonly message: string;
  readonly code: Diagnostic['code'];
  readonly hint?: string;
  readonly fact?: ErrorFact | undefined;
};
type Services = Project['services'];
/** A message about a service, with the fact for the name of that service. */
type Statement = { readonly text: string; readonly factOf: (service: string) => ErrorFact };
type Add = (
  path: readonly string[],
  message: string | Statement,
  hint?: string,
  code?: Diagnostic['code'],
) => void;

/**
 * Finds what prevents a project from running: undefined references, conflicting keys, cycles. In: enabled and
 * disabled services. Out: all problems, in the order of services and keys.
 * Source: Compose spec; compose-go (which rules).
 */
export function findContradictions(project: Project, disabled: Services): Contradiction[] {
  const found: Contradiction[] = [];
  for (const [name, service] of Object.entries(project.services)) {
    if (found.length >= limits.diagnosticsMax) break;
    const add: Add = (path, message, hint, code = 'SPEC_CONFLICT') => {
      found.push({
        path: ['services', name, ...path],
        message: `${hasTriggers(service) ? 'job' : 'service'} \`${name}\`: ${typeof message === 'string' ? message : message.text}`,
        ...(typeof message !== 'string' && { fact: message.factOf(name) }),
        code,
        ...(hint === undefined ? {} : { hint }),
      });
    };
    checkSource(project, service, add);
    checkReferences(project, service, disabled, add);
    checkNumbers(service, add);
    checkPorts(service, add);
    checkMounts(service, add);
    checkRest(service, add);
    for (const one of workloadProblems(project, service)) add(one.path, one.message, one.hint);
    for (const { key, message, hint } of canaryProblems(service))
      add(['x-canary', ...(key === null ? [] : [key])], message, hint, 'SPEC_BAD_VALUE');
  }
  for (const { path, ...problem } of backupKeyProblems(project))
    found.push({ ...problem, code: 'SPEC_BAD_VALUE', path: path.map(String) });
  for (const [key, volume] of Object.entries(project.volumes ?? {})) {
    const problem = standbyProblem(volume);
    if (problem === null) continue;
    const { path, message, hint } = problem;
    found.push({
      path: ['volumes', key, ...path],
      message: `volume \`${key}\`: ${message}`,
      hint,
      code: 'SPEC_BAD_VALUE',
    });
  }
  for (const { path, isUndefined, ...problem } of routeProblems(
    Object.entries(project.services),
    project,
  ))
    found.push({
      ...problem,
      path: path.map(String),
      code: isUndefined ? 'SPEC_UNDEFINED' : 'SPEC_BAD_VALUE',
    });
  const needs = new Map(
    Object.entries(project.services).map(([name, service]) => [
      name,
      Object.keys(service.depends_on ?? {}),
    ]),
  );
  for (const cycle of findCycles(needs, limits.diagnosticsMax)) {
    const [first = '', second = first] = cycle;
    const message =
      cycle.length === 1
        ? `service \`${first}\` depends on itself`
        : `circular dependency between services: ${cycleText(cycle)}`;
    found.push({
      path: ['services', first, 'depends_on', second],
      message,
      code: 'GRAPH_CYCLE',
      fact: {
        kind: 'dependency-cycle',
        cycle: cycle.length === 1 ? `${first} -> ${first}` : cycleText(cycle),
      },
      hint: 'remove one of these dependencies: none of the services could start first',
    });
  }
  return found;
}

function undefinedName(type: string, name: string): Statement {
  return {
    text: `the ${type} \`${name}\` is not defined`,
    factOf: (service) => ({ kind: 'undefined-name', service, type, name }),
  };
}

/** `reason` is empty if the file has no such service. */
function missingDependency(name: string, reason: string): Statement {
  return {
    text: `it depends on ${reason === '' ? 'an undefined service ' : ''}\`${name}\`${reason}`,
    factOf: (service) => ({ kind: 'undefined-dependency', service, name, reason }),
  };
}

function checkSource(project: Project, service: Service, add: Add): void {
  const { build } = service;
  if (build === undefined && service.image === undefined && service.provider === undefined)
    add(
      [],
      {
        text: 'it has neither `image` nor `build`',
        factOf: (name) => ({ kind: 'no-image', service: name }),
      },
      'add `image:` or `build:`',
    );
  if (build === undefined) return;
  if (build.dockerfile !== undefined && build.dockerfile_inline !== undefined)
    add(['build', 'dockerfile_inline'], '`dockerfile` and `dockerfile_inline` cannot be used together');
  for (const [key, context] of Object.entries(build.additional_contexts ?? {})) {
    if (!context.startsWith('service:')) continue;
    const target = context.slice('service:'.length);
    if (project.services[target] === undefined)
      add(
        ['build', 'additional_contexts', key],
        `the context \`${key}\` refers to an unknown service \`${target}\``,
        suggestion(target, Object.keys(project.services)),
        'SPEC_UNDEFINED',
      );
    else if (project.services[target].build === undefined)
      add(
        ['build', 'additional_contexts', key],
        `the context \`${key}\` refers to the service \`${target}\`, which has no \`build\``,
      );
  }
  if (
    build.platforms !== undefined &&
    service.platform !== undefined &&
    !build.platforms.includes(service.platform)
  )
    add(
      ['build', 'platforms'],
      `\`build.platforms\` must include the platform of the service, \`${service.platform}\``,
    );
  for (const [index, secret] of (build.secrets ?? []).entries()) {
    if (!has(project.secrets, secret.source))
      add(
        ['build', 'secrets', String(index)],
        undefinedName('build secret', secret.source ?? ''),
        undefinedHint('secrets', secret.source, project.secrets),
        'SPEC_UNDEFINED',
      );
  }
}

function checkReferences(project: Project, service: Service, disabled: Services, add: Add): void {
  if (service.network_mode !== undefined && Object.keys(service.networks ?? {}).length > 0)
    add(['network_mode'], '`network_mode` and `networks` cannot be used together', 'remove one of them');
  for (const name of Object.keys(service.networks ?? {})) {
    if (!has(project.networks, name))
      add(
        ['networks', name],
        undefinedName('network', name),
        undefinedHint('networks', name, project.networks),
        'SPEC_UNDEFINED',
      );
  }
  for (const [name, dependency] of Object.entries(service.depends_on ?? {})) {
    if (project.services[name] !== undefined) continue;
    const profiles = disabled[name]?.profiles;
    if (profiles !== undefined && !dependency.required) continue;
    if (profiles !== undefined)
      add(
        ['depends_on', name],
        missingDependency(
          name,
          `, which is disabled: none of its profiles is active (${profiles.join(', ')})`,
        ),
        `use --profile ${profiles[0] ?? ''}, or set \`required: false\``,
        'SPEC_UNDEFINED',
      );
    else
      add(
        ['depends_on', name],
        missingDependency(name, ''),
        suggestion(name, Object.keys(project.services)),
        'SPEC_UNDEFINED',
      );
  }
  const shared =
    service.network_mode?.startsWith('service:') === true
      ? service.network_mode.slice('service:'.length)
      : undefined;
  if (
    shared !== undefined &&
    project.services[shared] === undefined &&
    service.depends_on?.[shared] === undefined
  )
    add(
      ['network_mode'],
      `it uses the network of an unknown service \`${shared}\``,
      suggestion(shared, Object.keys(project.services)),
      'SPEC_UNDEFINED',
    );
  for (const [index, mount] of (service.volumes ?? []).entries()) {
    if (mount.type === 'volume' && mount.source !== undefined && !has(project.volumes, mount.source))
      add(
        ['volumes', String(index)],
        undefinedName('volume', mount.source),
        undefinedHint('volumes', mount.source, project.volumes),
        'SPEC_UNDEFINED',
      );
  }
  for (const kind of ['configs', 'secrets'] as const) {
    for (const [index, reference] of (service[kind] ?? []).entries()) {
      if (!has(project[kind], reference.source))
        add(
          [kind, String(index)],
          undefinedName(kind.slice(0, -1), reference.source ?? ''),
          undefinedHint(kind, reference.source, project[kind]),
          'SPEC_UNDEFINED',
        );
    }
  }
  for (const name of Object.keys(service.models ?? {})) {
    if (!has(project.models, name))
      add(
        ['models', name],
        undefinedName('model', name),
        undefinedHint('models', name, project.models),
        'SPEC_UNDEFINED',
      );
  }
}

function checkPorts(service: Service, add: Add): void {
  service.ports?.forEach((port, index) => {
    if (!port.target)
      add(
        ['ports', String(index)],
        'a port has no container port',
        'write it as published:target, for example "8080:80"',
        'SPEC_BAD_VALUE',
      );
  });
}

function checkNumbers(service: Service, add: Add): void {
  const { deploy, scale } = service;
  if (scale !== undefined && deploy?.replicas !== undefined && scale !== deploy.replicas)
    add(['scale'], '`scale` and `deploy.replicas` differ', 'remove one of them');
  if (scale !== undefined && scale < 0) add(['scale'], '`scale` must be 0 or more');
  if (deploy?.replicas !== undefined && deploy.replicas < 0)
    add(['deploy', 'replicas'], '`deploy.replicas` must be 0 or more');
  const limits = deploy?.resources.limits;
  const reservations = deploy?.resources.reservations;
  const pairs: readonly (readonly [string, string, unknown, unknown, boolean])[] = [
    ['cpus', 'deploy.resources.limits.cpus', service.cpus, limits?.cpus, limits !== undefined],
    [
      'mem_limit',
      'deploy.resources.limits.memory',
      service.mem_limit,
      limits?.memory,
      limits !== undefined,
    ],
    [
      'mem_reservation',
      'deploy.resources.reservations.memory',
      service.mem_reservation,
      reservations?.memory,
      reservations !== undefined,
    ],
    [
      'pids_limit',
      'deploy.resources.limits.pids',
      service.pids_limit,
      limits?.pids,
      limits !== undefined,
    ],
  ];
  for (const [key, other, value, deployed, isSaid] of pairs)
    if (value !== undefined && isSaid && value !== deployed)
      add([key], `\`${key}\` and \`${other}\` differ`, 'remove one of them');
  if (replicasIn(service) > 1 && service.container_name !== undefined)
    add(
      ['container_name'],
      '`container_name` allows only one container, but the service has several replicas',
      'remove `container_name`',
    );
}

function checkMounts(service: Service, add: Add): void {
  const targets = new Map<string, string>();
  const take = (target: string, path: readonly string[]): void => {
    const earlier = targets.get(target);
    if (earlier !== undefined)
      add(
        path,
        `the target \`${target}\` is already mounted by an item in ${earlier}`,
        'each target can be mounted once',
      );
    else targets.set(target, path[0] ?? '');
  };
  service.tmpfs?.forEach((mount, index) => take(mount.split(':')[0] ?? mount, ['tmpfs', String(index)]));
  service.volumes?.forEach((mount, index) => take(mount.target ?? '', ['volumes', String(index)]));
}

function checkRest(service: Service, add: Add): void {
  const first = service.healthcheck?.test?.[0];
  if (first !== undefined && !['CMD', 'CMD-SHELL', 'NONE'].includes(first))
    add(
      ['healthcheck', 'test'],
      `\`healthcheck.test\` begins with \`${first}\``,
      'a list must begin with CMD, CMD-SHELL or NONE; otherwise write it as a string',
    );
  service.develop?.watch?.forEach((rule, index) => {
    if (rule.target === undefined && rule.action !== 'rebuild' && rule.action !== 'restart')
      add(
        ['develop', 'watch', String(index)],
        `the action \`${rule.action}\` needs a target`,
        'add `target:` with a path in the container',
      );
  });
}

/** Finds services with the same container name. */
export function findSameNames(services: Services): Contradiction[] {
  const found: Contradiction[] = [];
  const owners = new Map<string, string>();
  for (const [name, service] of Object.entries(services)) {
    const container = service.container_name;
    if (container === undefined) continue;
    const owner = owners.get(container);
    if (owner === undefined) owners.set(container, name);
    else
      found.push({
        path: ['services', name, 'container_name'],
        message: `service \`${name}\`: the container name \`${container}\` is already used by \`${owner}\``,
        code: 'SPEC_CONFLICT',
      });
  }
  return found;
}

function has(map: { readonly [name: string]: unknown } | undefined, name: string | undefined): boolean {
  return map !== undefined && name !== undefined && map[name] !== undefined;
}

function undefinedHint(
  kind: string,
  name: string | undefined,
  known: { readonly [name: string]: unknown } | undefined,
): string {
  return suggestion(name ?? '', Object.keys(known ?? {})) ?? `add it below the top-level \`${kind}:\``;
}
