import { isDeepStrictEqual } from 'node:util';
import type { Outcome } from './reference.ts';
import type { Container, Scene } from './scene.ts';
import {
  containersOf,
  definitionOf,
  type Finding,
  hasMissedNetwork,
  isDeployment,
  serves,
  servicesIn,
  type Turn,
  verbOf,
  wasScaled,
} from './turn.ts';
import { checkoutOf, hasBrokenVersion, isBroken, isEdit, needsOf, projectOf } from './workspace.ts';

// These checks need no result of Docker, so they also judge a story after the engines have parted.

export function violationsOf(turn: Turn): Finding[] {
  const check = (outcome: Outcome): Finding[] => [
    ...changesOnlyWhatItNames(turn, outcome),
    ...keepsVolumes(turn, outcome),
    ...hasHappened(turn, outcome),
    ...waitsForDependencies(turn, outcome),
  ];
  // What Docker does too is a rule of the command that these checks don't know. Docker was not asked to wait.
  const docker = hasMissedNetwork(turn.docker) ? { ...turn.docker, code: 0 } : turn.docker;
  const ofDocker = turn.step.includes('--detach=false') ? [] : check(docker);
  const isOwn = ({ aspect, service }: Finding): boolean =>
    !ofDocker.some((one) => one.aspect === aspect && one.service === service);
  return [
    ...check(turn.ours).filter(isOwn),
    ...hasWaitedForHealth(turn),
    ...wasForetold(turn),
    ...stillServes(turn),
    ...staysCancelled(turn),
  ];
}

/** The services that stand in the step's arguments, as `app_web`. */
function namedBy({ step, workspace }: Turn): string[] {
  const words = step.replace(/--scale \S+/, '').split(/[ =@]/);
  if (!step.includes('compose ')) return words.filter((one) => /^(?:(?:app|other)_\w+|solo)$/.test(one));
  return words
    .filter((one) => one in checkoutOf(workspace).model.services)
    .map((one) => `${projectOf(workspace)}_${one}`);
}

/** These services, with all that they need and all that need them. */
function withRelated({ workspace }: Turn, named: readonly string[]): Set<string> {
  const full = (name: string): string => `${projectOf(workspace)}_${name}`;
  const edges = Object.entries(checkoutOf(workspace).model.services).flatMap(([name, one]) =>
    needsOf(one).map((other) => [full(name), full(other)]),
  );
  const related = new Set(named);
  for (const name of related)
    for (const edge of edges) if (edge.includes(name)) for (const end of edge) related.add(end);
  return related;
}

/** The service whose network this one shares, or ''. */
function networkOwnerOf(turn: Turn, service: string): string {
  const [, name] = /^service:(.*)/.exec(definitionOf(turn, service).network_mode ?? '') ?? [];
  return name === undefined ? '' : `${projectOf(turn.workspace)}_${name}`;
}

/** Whether a service serves again after a container was replaced whose network or volumes it shares. */
function followsOwner(turn: Turn, service: string): boolean {
  const { before, after } = turn.ours;
  const { network_mode, volumes_from } = definitionOf(turn, service);
  const differs = (scene: Scene, other: Scene, owner: string): boolean =>
    containersOf(scene, service.replace(/_.*/, `_${owner}`)).some((one) =>
      other.containers.every(({ id }) => id !== one.id),
    );
  // After `rm`, a replica that was there already may be the successor.
  const isReplaced = (owner: string): boolean =>
    differs(before, after, owner) && (differs(after, before, owner) || verbOf(turn.step) === 'rm');
  return (
    !service.endsWith('/run') &&
    serves(after, service) &&
    needsOf({ network_mode, volumes_from }).some(isReplaced)
  );
}

function mayChange(turn: Turn, service: string): boolean {
  const { step, workspace } = turn;
  const verb = verbOf(step).replace('interrupt ', '');
  if (step === 'reboot' || step.startsWith('lose-node')) return true;
  if (/--dry-run|^restart-daemon|^(?:secret|config|volume|network|image) /.test(step)) return false;
  if (/^(?:compose )?(?:build|pull|push|cp|exec)$/.test(verb)) return false;
  const named = namedBy(turn);
  const isOfProject = service.startsWith(`${projectOf(workspace)}_`);
  if (verb.startsWith('stack ') || step === '^C' || isEdit(step)) return isOfProject;
  if (followsOwner(turn, service)) return true;
  if (!verb.startsWith('compose ')) return named.includes(service);
  if (named.length === 0 || step.includes('--remove-orphans')) return isOfProject;
  if (verb === 'compose down' && named.includes(service.replace('/run', ''))) return true;
  if (verb === 'compose run') {
    const isTask = containersOf(turn.ours.before, service).some((one) => one.isTask);
    const { depends_on } = checkoutOf(workspace).model.services[service.replace(/^[^_]+_/, '')] ?? {};
    const followsOthers = JSON.stringify(depends_on ?? {}).includes('"restart":true');
    if (isTask || (named.includes(service) && !followsOthers)) return false;
  }
  // An orphan still has the dependencies of its former file.
  const isOrphan =
    isOfProject && !(service.replace(/^[^_]+_/, '') in checkoutOf(workspace).model.services);
  if (isOrphan && turn.earlier.some((one) => one.includes('restart: true'))) return true;
  return withRelated(turn, named).has(service);
}

/** Law 1: a command changes only what it names. */
function changesOnlyWhatItNames(turn: Turn, { before, after }: Outcome): Finding[] {
  return before.containers.flatMap((one) => {
    const now = after.containers.find(({ id }) => id === one.id);
    const how = changeOf(one, now);
    if (how === null || mayChange(turn, one.service)) return [];
    return [{ aspect: 'law 1', service: one.service, text: `it was not named, and is ${how}` }];
  });
}

/** Law 1: a named volume only goes if the command asks for that. */
function keepsVolumes({ step }: Turn, { before, after }: Outcome): Finding[] {
  if (/ down .*-v|^volume (?:rm|prune)/.test(step) && !step.includes('--dry-run')) return [];
  return before.volumes
    .filter((name) => !after.volumes.includes(name))
    .map((name) => ({ aspect: 'law 1', service: '', text: `the volume ${name} is gone` }));
}

/** What has happened to a container that was serving or stopped, or null. */
function changeOf(former: Container, now: Container | undefined): string | null {
  const isStopped = !former.isTask && (former.state === 'stopped' || former.state === 'created');
  if (isStopped) return now?.state === 'serving' ? 'started' : null;
  if (former.state !== 'serving') return null;
  if (now?.state !== 'serving') return now?.state ?? 'removed';
  if (now.startedAt !== former.startedAt) return 'restarted';
  return now.policy === former.policy ? null : `left with the restart policy "${now.policy}"`;
}

/** Law 1, with the rule of `depends_on`: no new container starts if the version that it waits for can't work. */
function waitsForDependencies(turn: Turn, { before, after }: Outcome): Finding[] {
  const { step, workspace } = turn;
  if (verbOf(step) !== 'compose up' || /--no-deps|--no-recreate/.test(step)) return [];
  const { services } = checkoutOf(workspace).model;
  const failsToWait = ([name, { condition, required }]: [string, any]): boolean =>
    required !== false &&
    /healthy|completed/.test(condition) &&
    services[name]?.profiles === undefined &&
    services[name]?.deploy?.replicas !== 0 &&
    !step.includes(`${name}=0`) &&
    isBroken(JSON.stringify(services[name] ?? ''));
  return after.containers
    .filter(({ id, state }) => state !== 'created' && !before.containers.some((one) => one.id === id))
    // A container with the network or the volumes of its dependency is made anew when that one is rolled back.
    .filter(
      ({ service, variables }) =>
        (definitionOf(turn, service).network_mode ?? definitionOf(turn, service).volumes_from) ===
          undefined ||
        !containersOf(before, service).some((one) => isDeepStrictEqual(one.variables, variables)),
    )
    .filter(({ service }) =>
      Object.entries(services[service.replace(/^[^_]+_/, '')]?.depends_on ?? {}).some(failsToWait),
    )
    .map(({ service }) => ({
      aspect: 'law 1',
      service,
      text: 'it has started, although its dependency has failed',
    }));
}

/** Law 2: a dry run says what the run will do. It can't know the result of a build or a pull. */
function wasForetold({ step, ours, rehearsal, workspace }: Turn): Finding[] {
  if (rehearsal === undefined || /--build|--pull/.test(step)) return [];
  if ([rehearsal, ours].every((one) => one.stderr.includes('Pulling'))) return [];
  if (/pull_policy/.test(JSON.stringify(checkoutOf(workspace).model))) return [];
  const told = ({ code, progress = [], stderr }: Outcome): string =>
    code === 0
      ? [...new Set([...progress, ...(stderr.match(/^WARN [A-Z_]+/gm) ?? [])])].sort().join(', ') ||
        'no change'
      : 'an error';
  // A version may fail in ways that only its run shows.
  if (told(rehearsal) === told(ours) || (ours.code !== 0 && hasBrokenVersion(workspace))) return [];
  return [
    {
      aspect: 'law 2',
      service: '',
      text: `the dry run has ${told(rehearsal)}; the run has ${told(ours)}`,
    },
  ];
}

/** Law 2: exit code 0 means that it has happened. */
function hasHappened(turn: Turn, { code, before, after }: Outcome): Finding[] {
  const { step, workspace } = turn;
  // `solo` is a single service, so there is no such stack to remove.
  if (code !== 0 || step.includes('--dry-run') || step === 'stack rm solo') return [];
  const verb = verbOf(step);
  const { services } = checkoutOf(workspace).model;
  const isActive = (name: string): boolean =>
    services[name].profiles === undefined || step.includes('--profile');
  const named = namedBy(turn);
  const targets =
    named.length > 0
      ? named
      : Object.keys(services)
          .filter(isActive)
          .map((one) => `${projectOf(workspace)}_${one}`);
  return targets.flatMap((service) => {
    const own = containersOf(after, service);
    const faults: string[] = [];
    if (/^(?:compose (?:stop|kill|down)|stack rm|service rm)$/.test(verb) && serves(after, service))
      faults.push('it still runs');
    if (/^(?:compose up|stack deploy)$/.test(verb) && !/--no-recreate| &$/.test(step))
      faults.push(...deploymentFaults(turn, service, after));
    if (
      verb === 'compose restart' &&
      own.some(
        (one) =>
          one.pid !== 0 && before.containers.some(({ id, pid }) => id === one.id && pid === one.pid),
      )
    )
      faults.push('it was not restarted');
    const isIdle = own.length > 0 && own.every((one) => one.state === 'created');
    if (/^(?:compose )?(?:re)?start$/.test(verb) && isIdle) faults.push('it has not started');
    const written = /^write src\/version (\d+)/.exec(step)?.[1];
    const { develop, environment } = services[service.replace(/^[^_]+_/, '')] ?? {};
    const isWatched = written !== undefined && develop?.watch !== undefined && !environment?.JOB;
    if (isWatched && own.some((one) => one.files['/src/version'] !== written))
      faults.push('it does not run the file that was written');
    const version = /--env-add VERSION=(\d+)/.exec(step)?.[1];
    if (version !== undefined && !hasBrokenVersion(workspace))
      faults.push(...own.flatMap((one) => mismatches(one, { VERSION: version })));
    const count = / scale .*=(\d)/.exec(step)?.[1];
    // In the host's network, a second replica crashes, because the first one has its port.
    const hasRoom = Number(count) < 2 || !own.some((one) => one.networks.includes('host'));
    if (
      count !== undefined &&
      hasRoom &&
      serves(before, service) &&
      !hasBrokenVersion(workspace) &&
      own.length !== Number(count)
    )
      faults.push(`it has ${own.length} containers`);
    return faults.slice(0, 1).map((text) => ({ aspect: 'law 2', service, text }));
  });
}

/** Law 2: a command that waits only succeeds once its new containers have passed their health checks. */
function hasWaitedForHealth({ step, ours }: Turn): Finding[] {
  const { code, before, unchecked = [] } = ours;
  // These return once the containers have started (docs/internals/conformance.md).
  if (code !== 0 || /^service (?:create|scale)|--replicas /.test(step)) return [];
  return unchecked
    .filter(
      (one) => !isBroken(JSON.stringify(one)) && before.containers.every(({ id }) => id !== one.id),
    )
    .map(({ service }) => ({ aspect: 'law 2', service, text: 'it was not healthy yet' }));
}

function deploymentFaults(turn: Turn, service: string, after: Scene): string[] {
  const { step, workspace } = turn;
  const isStack = step.startsWith('stack ');
  const isSound = !hasBrokenVersion(workspace);
  // A detached deployment only says that it has begun.
  if (isStack && !isSound && !step.includes('--detach=false')) return [];
  const { model, override, files } = checkoutOf(workspace);
  const name = service.replace(/^[^_]+_/, '');
  const { environment, image, build, env_file, secrets, configs, deploy } = model.services[name];
  const isPulled =
    step.includes('--pull always') || (isStack && !/--resolve-image (?:changed|never)/.test(step));
  // After a denied pull, a build only counts if the command has warned about it.
  const isBuiltInstead =
    build !== undefined &&
    (image === 'missing' || (image === 'denied' && turn.ours.stderr.includes('ENGINE_PULL_DENIED')));
  const requested = {
    VERSION: environment?.VERSION ?? 1,
    EXTRA: isStack && !step.includes('override') ? undefined : override[name]?.environment?.EXTRA,
    FROM_FILE: env_file && files['vars.env'].split('=')[1],
    DOTENV: environment?.DOTENV && files['.env'].split('=')[1],
    IMAGE:
      image === 'latest'
        ? isPulled
          ? workspace.tag
          : undefined
        : `${image}`.startsWith('built') || isBuiltInstead
          ? undefined
          : image,
    '/src/version': build && step.includes('--build') ? files['src/version'] : undefined,
    '/run/secrets/token': secrets && files['token.txt'],
    '/settings': configs && files['settings.txt'],
  };
  const mustServe =
    isSound && !environment?.JOB && deploy?.replicas !== 0 && !/--no-start|=0|exit/.test(step);
  const own = containersOf(after, service);
  const isHeld =
    wasScaled(turn, service) ||
    own.some((one) => one.state === 'paused' || isBroken(JSON.stringify(one.variables)));
  return [
    ...own.flatMap((one) => mismatches(one, requested)),
    ...(mustServe && !isHeld && !serves(after, service) ? ['it does not serve'] : []),
  ];
}

function mismatches(
  { variables, files, pid }: Container,
  requested: Record<string, string | number | undefined>,
): string[] {
  const shown = { ...variables, ...files };
  return Object.entries(requested)
    .filter(
      ([key, value]) =>
        value !== undefined && (pid !== 0 || !key.startsWith('/')) && shown[key] !== String(value),
    )
    .map(([key, value]) => `${key} is ${shown[key] ?? 'missing'} instead of ${value}`);
}

/** Law 3: a command that was cancelled before its start does not run later. */
function staysCancelled({ step, ours: { code, before, after } }: Turn): Finding[] {
  if (verbOf(step) !== 'interrupt compose run' || code !== 130) return [];
  return after.containers
    .filter(
      ({ id, service }) => service.endsWith('/run') && before.containers.every((one) => one.id !== id),
    )
    .map(({ service, state }) => ({
      aspect: 'law 3',
      service,
      text: `it was cancelled, and is ${state}`,
    }));
}

/** Law 3: after a failure, what served still serves, and can start again. */
function stillServes(turn: Turn): Finding[] {
  const { step, workspace, ours } = turn;
  const { before, after, code } = ours;
  const isToStop =
    /^(?:\^C|compose (?:stop|kill|down|rm|pause))$/.test(verbOf(step)) || /--exit|--abort/.test(step);
  // A detached command of Swarm ends before its version fails.
  const failsLater =
    isDeployment(turn) && step.startsWith('s') && (hasBrokenVersion(workspace) || isBroken(step));
  const hasFailed = (code !== 0 && !isToStop) || failsLater;
  const mustServe = (service: string): boolean => {
    const definition = checkoutOf(workspace).model.services[service.replace(/^[^_]+_/, '')];
    if (step === 'reboot' || step.startsWith('lose-node'))
      return containersOf(before, service).some(
        (one) =>
          one.state === 'serving' &&
          /always|unless-stopped/.test(one.policy) &&
          // A container stays on the node that has its data.
          (step === 'reboot' || Object.keys(one.data).length === 0) &&
          !isOldOnOpenedData(turn, one) &&
          !withAwaited(turn, service).some((needed) => hasLostItsNetwork(turn, needed)),
      );
    return (
      hasFailed &&
      serves(before, service) &&
      definition !== undefined &&
      !mayStayDown(turn, service, definition)
    );
  };
  return servicesIn(before)
    .filter((service) => mustServe(service) && !serves(after, service))
    .map((service) => {
      const states = after.containers.filter((one) => one.service === service).map((one) => one.state);
      return {
        aspect: 'law 3',
        service,
        text: `it has served, and now is ${states.join(' + ') || 'gone'}`,
      };
    });
}

/** A service, and the running ones that it waits for at a reboot (docs/internals/conformance.md). */
function withAwaited(turn: Turn, service: string): string[] {
  const all = new Set([service]);
  for (const one of all) {
    const definition = definitionOf(turn, one);
    for (const name of needsOf(definition)) {
      const needed = service.replace(/_.*/, `_${name}`);
      const isRequired = definition.depends_on?.[name]?.required !== false;
      if (isRequired && serves(turn.ours.before, needed)) all.add(needed);
    }
  }
  return [...all];
}

/** Whether a command has removed the container whose network this service shares. */
function hasLostItsNetwork(turn: Turn, service: string): boolean {
  const owner = networkOwnerOf(turn, service);
  const name = owner.replace(/.*_/, '');
  const removal = new RegExp(` ${name}=0|^compose .*(?:down|rm) (?:.* )?${name}$|^rm .*@${owner}$`);
  const wasRemoved = turn.earlier.some((one) => removal.test(one));
  return owner !== '' && wasRemoved && containersOf(turn.ours.before, owner).length === 0;
}

/** An old version doesn't start again on data that a new one has opened (docs/updates.md). */
function isOldOnOpenedData(turn: Turn, { service, variables }: Container): boolean {
  const isOfBrokenVersion = (one: Container): boolean =>
    isBroken(JSON.stringify(one.variables)) && !isDeepStrictEqual(one.variables, variables);
  const { volumes = [], deploy } = definitionOf(turn, service);
  const [before, after] = [turn.ours.before, turn.ours.after].map(({ containers }) =>
    containers.filter((one) => one.service === service),
  );
  return (
    volumes.some((one: unknown) => typeof one === 'string' && !one.endsWith(':ro')) &&
    deploy?.update_config?.failure_action !== 'rollback' &&
    before.some(isOfBrokenVersion) &&
    after.length > 0 &&
    after.every(isOfBrokenVersion)
  );
}

/** Whether the new container of a service waits, and the old one can't return, because another service has its port. */
function hasPassedPortOn({ before, after }: Outcome, service: string): boolean {
  const had = containersOf(before, service).flatMap((one) => one.ports);
  const isHeir = (one: Container): boolean =>
    one.service !== service && one.pid !== 0 && one.ports.some((port) => had.includes(port));
  return (
    after.containers.some(isHeir) && containersOf(after, service).some((one) => one.state === 'created')
  );
}

/** It was asked to stop, or its own new version has failed and must not go back (docs/updates.md). */
function mayStayDown(
  { step, ours }: Turn,
  service: string,
  { cpuset, deploy, healthcheck, volumes, volumes_from }: any,
): boolean {
  if (deploy?.replicas === 0 || /=0|--replicas 0|--no-start/.test(step)) return true;
  if (hasPassedPortOn(ours, service) && ours.stderr.includes('CLUSTER_PARTLY_DEPLOYED')) return true;
  // A container that can't be started has opened no data, so only `update_config` keeps it.
  if (cpuset !== undefined && deploy?.update_config !== undefined) return true;
  const hasBrokenContainer = ours.after.containers.some(
    (one) => one.service === service && (one.state !== 'created' || one.isTask),
  );
  // Of a stack's replicas, the first one shows a crash.
  const isSingle = containersOf(ours.before, service).filter((one) => one.isTask).length < 2;
  return (
    hasBrokenContainer &&
    (deploy?.update_config !== undefined ||
      (healthcheck === undefined && isSingle) ||
      volumes !== undefined ||
      volumes_from !== undefined)
  );
}
