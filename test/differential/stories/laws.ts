import type { Outcome } from './reference.ts';
import type { Container, Scene } from './scene.ts';
import { containersOf, type Finding, serves, servicesIn, type Turn, verbOf, wasScaled } from './turn.ts';
import { checkoutOf, hasBrokenVersion, isBroken, isEdit, needsOf, projectOf } from './workspace.ts';

// These checks need no result of Docker, so they also judge a story after the engines have parted.

export function violationsOf(turn: Turn): Finding[] {
  const check = (outcome: Outcome): Finding[] => [
    ...changesOnlyWhatItNames(turn, outcome),
    ...hasHappened(turn, outcome),
  ];
  // What Docker does too is a rule of the command that these checks don't know. Docker was not asked to wait.
  const ofDocker = turn.step.includes('--detach=false') ? [] : check(turn.docker);
  const isOwn = ({ aspect, service }: Finding): boolean =>
    !ofDocker.some((one) => one.aspect === aspect && one.service === service);
  return [...check(turn.ours).filter(isOwn), ...stillServes(turn)];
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

function mayChange(turn: Turn, service: string): boolean {
  const { step, workspace } = turn;
  const verb = verbOf(step).replace('interrupt ', '');
  if (step === 'reboot') return true;
  if (
    /--dry-run|^restart-daemon|^(?:compose )?(?:build|pull)\b|^(?:secret|config|volume|network|image) /.test(
      step,
    )
  )
    return false;
  const named = namedBy(turn);
  const isOfProject = service.startsWith(`${projectOf(workspace)}_`);
  if (verb.startsWith('stack ') || step === '^C' || isEdit(step)) return isOfProject;
  if (!verb.startsWith('compose ')) return named.includes(service);
  if (named.length === 0 || step.includes('--remove-orphans')) return isOfProject;
  if (verb === 'compose run') {
    const isTask = containersOf(turn.ours.before, service).some((one) => one.isTask);
    if (isTask || named.includes(service)) return false;
  }
  return withRelated(turn, named).has(service);
}

/** Law 1: a command changes only what it names. */
function changesOnlyWhatItNames(turn: Turn, { before, after }: Outcome): Finding[] {
  return before.containers.flatMap((one) => {
    const now = after.containers.find(({ id }) => id === one.id);
    const isKept = now?.startedAt === one.startedAt && now.state === one.state;
    if (one.state !== 'serving' || isKept || mayChange(turn, one.service)) return [];
    const how = now === undefined ? 'removed' : now.state === 'serving' ? 'restarted' : now.state;
    return [{ aspect: 'law 1', service: one.service, text: `it was not named, and is ${how}` }];
  });
}

/** Law 2: exit code 0 means that it has happened. */
function hasHappened(turn: Turn, { code, before, after }: Outcome): Finding[] {
  const { step, workspace } = turn;
  if (code !== 0 || step.includes('--dry-run')) return [];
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
      own.some((one) => one.pid !== 0 && before.containers.some(({ pid }) => pid === one.pid))
    )
      faults.push('it was not restarted');
    const isIdle = own.length > 0 && own.every((one) => one.state === 'created');
    if (/^(?:compose )?(?:re)?start$/.test(verb) && isIdle) faults.push('it has not started');
    const version = /--env-add VERSION=(\d+)/.exec(step)?.[1];
    if (version !== undefined && !hasBrokenVersion(workspace))
      faults.push(...own.flatMap((one) => mismatches(one, { VERSION: version })));
    const count = / scale .*=(\d)/.exec(step)?.[1];
    if (
      count !== undefined &&
      serves(before, service) &&
      !hasBrokenVersion(workspace) &&
      own.length !== Number(count)
    )
      faults.push(`it has ${own.length} containers`);
    return faults.slice(0, 1).map((text) => ({ aspect: 'law 2', service, text }));
  });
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
  const isPulled = step.includes('--pull always') || (isStack && !step.includes('--resolve-image'));
  const requested = {
    VERSION: environment?.VERSION ?? 1,
    EXTRA: override[name]?.environment.EXTRA,
    FROM_FILE: env_file && files['vars.env'].split('=')[1],
    DOTENV: environment?.DOTENV && files['.env'].split('=')[1],
    IMAGE: image === 'latest' ? (isPulled ? workspace.tag : undefined) : image,
    '/src/version': build && step.includes('--build') ? files['src/version'] : undefined,
    '/run/secrets/token': secrets && files['token.txt'],
    '/settings': configs && files['settings.txt'],
  };
  const mustServe =
    isSound && !environment?.JOB && deploy?.replicas !== 0 && !/--no-start|=0/.test(step);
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

/** Law 3: after a failure, what served still serves, and can start again. */
function stillServes(turn: Turn): Finding[] {
  const { step, workspace, ours } = turn;
  const { before, after, code } = ours;
  const isDeployment =
    /compose (?:--profile tools )?(?:up|run|scale|build|pull)|stack deploy|service update/.test(step);
  const hasFailed =
    isDeployment &&
    (code !== 0 || (step.startsWith('s') && (hasBrokenVersion(workspace) || isBroken(step))));
  const mustServe = (service: string): boolean => {
    const definition = checkoutOf(workspace).model.services[service.replace(/^[^_]+_/, '')];
    if (step === 'reboot')
      return containersOf(before, service).some(
        (one) => one.state === 'serving' && /always|unless-stopped/.test(one.policy),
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

/** It was asked to stop, or its own new version has failed and must not go back (docs/updates.md). */
function mayStayDown(
  { step, ours }: Turn,
  service: string,
  { deploy, volumes, volumes_from }: any,
): boolean {
  if (deploy?.replicas === 0 || /=0|--replicas 0|--no-start/.test(step)) return true;
  const hasBrokenContainer = ours.after.containers.some(
    (one) => one.service === service && (one.state !== 'created' || one.isTask),
  );
  return (
    hasBrokenContainer &&
    (deploy?.update_config !== undefined || volumes !== undefined || volumes_from !== undefined)
  );
}
