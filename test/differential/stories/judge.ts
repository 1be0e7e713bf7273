import type { Step } from '../steps.ts';
import { isAnswerable, isComparable, isComposeOnStack } from './comparable.ts';
import {
  answerDifferenceOf,
  beganAlike,
  type Difference,
  differencesOf,
  isTelling,
} from './differences.ts';
import { isFaultOfDocker } from './docker-faults.ts';
import { intended } from './intended.ts';
import { ofAnswers } from './intended/answers.ts';
import { isUntouched } from './intended/rule.ts';
import { violationsOf } from './laws.ts';
import { pauseSince, stretched } from './load.ts';
import { Player } from './player.ts';
import { isQuestion } from './questions.ts';
import type { Outcome, Reference } from './reference.ts';
import { answerOn, answerTo, type Container, type Scene, sharedAlias } from './scene.ts';
import type { Stage } from './stages.ts';
import {
  containersOf,
  definitionOf,
  isDeployment,
  type Finding,
  serves,
  servicesIn,
  timedOut,
  type Turn,
  verbOf,
} from './turn.ts';
import { isBroken, needsOf, projectOf } from './workspace.ts';

export type Failure = Finding & {
  readonly turn: Turn;
  /** The steps before it, with their results. */
  readonly former: readonly Turn[];
};

export type Verdict = {
  readonly failures: readonly Failure[];
  readonly turns: readonly Turn[];
  /** How many of the turns were compared with Docker. Only the laws have judged the others. */
  readonly compared: number;
};

/** How long nothing must change before a finding counts, and before a scene counts that only differs from Docker's. */
const quietMs = { finding: 4000, difference: 800 };
const settleMs = 20_000;
/** After a reboot, a service waits this long for a dependency that keeps crashing (`awaitedRestartsMax`). */
const crashingMs = 15_000;

/** Plays a story on Flotilla, and judges each step. */
export async function judge(
  stage: Stage,
  steps: readonly Step[],
  reference: Reference,
): Promise<Verdict> {
  const player = await Player.on(stage);
  const failures: Failure[] = [];
  const turns: Turn[] = [];
  const questions: Turn[] = [];
  let comparedAnswers = 0;
  let before = await player.look();
  for (const [index, step] of steps.entries()) {
    const result = await player.play(step);
    const docker = reference[index];
    if (result === null || docker === null) continue;
    const look = async (): Promise<Turn> => ({
      step,
      earlier: steps.slice(0, index).filter((one) => !isQuestion(one)),
      workspace: player.workspace,
      docker,
      ours: { ...result, before, after: await player.look() },
      rehearsal:
        steps[index - 1] === step.replace('compose ', 'compose --dry-run ') &&
        step.startsWith('compose ')
          ? turns.at(-1)?.ours
          : undefined,
    });
    if (isQuestion(step)) {
      const turn = await look();
      questions.push(turn);
      if (!isAnswerable(turn, turns)) continue;
      comparedAnswers += 1;
      failures.push(...wrongAnswers(turn, turns).map((one) => ({ ...one, turn, former: [...turns] })));
      continue;
    }
    const { turn, findings } = await settled(look, async (one) =>
      [
        ...unexplained(one, turns),
        ...violationsOf(one),
        ...lostData(one, stage),
        ...(await silentPorts(one)),
        ...(await silentNames(one)),
        ...(await silentAlias(one)),
      ].filter(
        (found) =>
          !followsInterruption(found, one, turns) && !failures.some((known) => isSame(found, known)),
      ),
    );
    failures.push(...findings.map((one) => ({ ...one, turn, former: [...turns] })));
    turns.push(turn);
    before = await player.endStep(turn.ours.after, index);
  }
  await player.end();
  return {
    failures,
    turns: [...questions, ...turns].sort((one, other) => one.earlier.length - other.earlier.length),
    compared: turns.filter((one) => isComparable(one) && beganAlike(one)).length + comparedAnswers,
  };
}

/** The same for one fault in different stories. */
export function kindOf({ aspect, turn }: Failure): string {
  return `${verbOf(turn.step)}: ${aspect}`;
}

function isSame(one: Finding, other: Finding): boolean {
  return one.service === other.service && one.text === other.text && one.service !== '';
}

function wrongAnswers(turn: Turn, former: readonly Turn[]): Finding[] {
  return answerDifferenceOf(turn).filter(
    (one) => !ofAnswers.some(({ explains }) => explains(one, turn, former)),
  );
}

function unexplained(turn: Turn, former: readonly Turn[]): Finding[] {
  // `--abort-on-*` passes on the exit code of a killed container, which is the same.
  if (
    turn.ours.code === timedOut &&
    turn.docker.code !== timedOut &&
    !turn.ours.stderr.includes('Aborting')
  )
    return [{ aspect: 'hang', service: '', text: 'the command does not end' }];
  // A sound deployment has to work from any state, unless something else has its name, its port or its subnet.
  // But `--no-recreate` keeps a container with a wrong `cpuset`, which Docker has not created.
  const isRefused =
    !hasRival(turn) &&
    !(turn.step.includes('--no-recreate') && turn.ours.stderr.includes('cpuset')) &&
    /^(?:compose up|stack deploy)$/.test(verbOf(turn.step)) &&
    turn.docker.code === 0 &&
    turn.ours.code !== 0;
  // If only one engine has refused a change, they have other versions to return to, and other rivals.
  const hasOtherVersions =
    (turn.step.includes('rollback') || hasRival(turn)) &&
    former.some(
      (one) => isDeployment(one) && differencesOf(one).some(({ aspect }) => aspect === 'exit'),
    );
  const isCompared = (one: Finding): boolean =>
    (isComparable(turn) && !hasOtherVersions && !followsRefusal(turn, former) && isTelling(one, turn)) ||
    (isRefused && one.aspect === 'exit');
  // Once the engines have parted, their volumes may have other marks for good.
  const hasParted = former.some((one) =>
    differencesOf(one).some(({ aspect }) => /^(?:state|volumes|data)$/.test(aspect)),
  );
  return differencesOf(turn).filter(
    (one) =>
      isCompared(one) &&
      !isFaultOfDocker(one, turn) &&
      !(hasParted && /^(?:volumes|data)$/.test(one.aspect)) &&
      !followsReplacement(one, turn, former) &&
      !undoesOwnUpdate(one, turn, former) &&
      !followsDependency(one, turn) &&
      !followsCrash(one, turn) &&
      !followsReboot(one, turn) &&
      !followsVolume(one, turn) &&
      !intended.some(({ explains }) => explains(one, turn, former)),
  );
}

/**
 * Whether Flotilla has refused the name or port of another container, or the subnet of another project.
 * The scene has no subnets, so the error is believed.
 */
function hasRival({ ours: { before, stderr }, workspace }: Turn): boolean {
  const [, owner] = /CLUSTER_SUBNET_OVERLAP: .* of network ([^_]+)_/.exec(stderr) ?? [];
  if (owner !== undefined) return owner !== projectOf(workspace);
  return before.containers.some(({ name, ports, state }) =>
    [
      `container name ${name} is taken`,
      ...(state === 'stopped' ? [] : ports.map((port) => `port ${port}/`)),
    ].some((text) => stderr.includes(text)),
  );
}

/** Whether a service starts that was only created after the last step, whose deployment has gone on after Ctrl-C. */
function followsInterruption(
  { aspect, service }: Finding,
  { ours }: Turn,
  former: readonly Turn[],
): boolean {
  const isWaiting = containersOf(ours.before, service).every((one) => one.state === 'created');
  return (
    /^(?:state|law 1)$/.test(aspect) &&
    isWaiting &&
    former.at(-1)?.step.startsWith('interrupt ') === true
  );
}

/** Whether a `service` command edits two definitions, because only one engine has refused the last one. */
function followsRefusal(turn: Turn, former: readonly Turn[]): boolean {
  const hasOtherExit = (one: Turn): boolean =>
    differencesOf(one).some(({ aspect }) => aspect === 'exit');
  const [, name] =
    /^service create .*--name (\w+)/.exec(turn.step) ??
    /^service .*?(\w+)(?:=\d)?$/.exec(turn.step) ??
    [];
  if (name === undefined) return false;
  const isDeployed = (one: Turn): boolean => one.step.startsWith('stack deploy') && name !== 'solo';
  const since = former.findLastIndex(
    (one) =>
      (isDeployed(one) || one.step === `service rm ${name}`) &&
      one.docker.code === 0 &&
      one.ours.code === 0,
  );
  return former
    .slice(since + 1)
    .some(
      (one) =>
        hasOtherExit(one) && (isDeployed(one) || new RegExp(`^service .* ${name}\\b`).test(one.step)),
    );
}

/** Whether `stack deploy` replaces a container because it takes back an update that only Flotilla has accepted. */
function undoesOwnUpdate(
  { aspect, service, ours }: Difference,
  { step }: Turn,
  former: readonly Turn[],
): boolean {
  const isOwnUpdate = (one: Turn): boolean =>
    verbOf(one.step) === 'service update' &&
    one.step.endsWith(` ${service}`) &&
    one.docker.code !== 0 &&
    one.ours.code === 0;
  const since = former.findLastIndex((one) => verbOf(one.step) === 'stack deploy');
  return (
    aspect === 'identity' &&
    ours.includes('new') &&
    verbOf(step) === 'stack deploy' &&
    former.slice(since + 1).some(isOwnUpdate)
  );
}

/**
 * Whether a difference comes from a broken version. The files of one that crashes can only be seen between two crashes,
 * and only Docker starts a broken version again after a failed update.
 */
function followsCrash({ aspect, service, ours }: Difference, { docker }: Turn): boolean {
  const states = containersOf(docker.after, service).map((one) => one.state);
  const hasFailedBefore = isBroken(JSON.stringify(containersOf(docker.before, service)));
  if (/^(?:data|files|scratch|programs)$/.test(aspect)) return states.includes('crashing');
  return (
    aspect === 'state' &&
    hasFailedBefore &&
    ours === 'serving' &&
    /crashing|unhealthy/.test(states.join())
  );
}

/** Whether only Docker has used up the attempts of `on-failure:1`, because it has skipped a reboot since. */
function followsReboot({ aspect, docker, service }: Difference, { step, earlier }: Turn): boolean {
  const isSecond = step === `end-process @${service}` && earlier.includes(step);
  const hasRebooted = earlier.lastIndexOf('reboot') > earlier.indexOf(step);
  return aspect === 'state' && docker === 'stopped' && isSecond && hasRebooted;
}

/** Whether one engine has refused the step, because it lacks a volume that the other one has. */
function followsVolume({ aspect, service }: Difference, { step, docker, ours }: Turn): boolean {
  const hasRefused = (one: Outcome, other: Outcome): boolean => {
    const [, name = ''] =
      /external volume "(\w+)" not found/.exec(one.stderr) ??
      (one.code === 0 ? null : /^volume rm (\w+)$/.exec(step)) ??
      [];
    return (
      !one.before.volumes.includes(name) &&
      other.before.volumes.includes(name) &&
      (aspect === 'exit' || one === docker || isUntouched(ours, service))
    );
  };
  return hasRefused(docker, ours) || hasRefused(ours, docker);
}

/** Whether a service restarts with a dependency that only one engine has replaced. That difference is judged instead. */
function followsDependency({ aspect, service }: Difference, turn: Turn): boolean {
  const { depends_on = {}, network_mode, volumes_from } = definitionOf(turn, service);
  const restarting = Object.keys(depends_on).filter((name) => depends_on[name].restart === true);
  const followed = needsOf({ depends_on: restarting, network_mode, volumes_from });
  return (
    aspect === 'identity' &&
    differencesOf(turn).some(
      (one) => one.aspect === 'identity' && followed.some((name) => one.service.endsWith(`_${name}`)),
    )
  );
}

/**
 * Whether a difference comes from an earlier step that has given the service a new container on only one engine.
 * The containers then have other files, and the second engine may catch up.
 */
function followsReplacement(
  { aspect, service }: Difference,
  turn: Turn,
  former: readonly Turn[],
): boolean {
  const renewing = (one: Turn): string[] =>
    (['docker', 'ours'] as const).filter((engine) =>
      containersOf(one[engine].after, service).some(({ id }) =>
        one[engine].before.containers.every((old) => old.id !== id),
      ),
    );
  const [then = [], now] = [former.map(renewing).findLast((one) => one.length > 0), renewing(turn)];
  if (then.length !== 1) return false;
  return aspect === 'identity'
    ? now.length === 1 && now[0] !== then[0]
    : /^(?:files|scratch)$/.test(aspect) && now.length === 0;
}

/** The data that both engines had, that a container of Docker still has, and that Flotilla has deleted. */
function lostData(turn: Turn, stage: Stage): Finding[] {
  const { docker, ours } = turn;
  // After Ctrl-C, only Flotilla goes on to renew the volumes.
  if (isComposeOnStack(turn) || /^interrupt .* -V/.test(turn.step)) return [];
  const marksOf = (scene: Scene, service: string): string[] =>
    containersOf(scene, service).flatMap(({ data }) =>
      Object.values(data).filter((one) => /^(?:data|anonymous) /.test(one)),
    );
  // `down -v` of all services also asks for the removal of their one-off containers, and so does `--rm` at a reboot.
  const isRemoving =
    turn.step === 'reboot'
      ? turn.earlier.some((one) => one.includes('run -d --rm'))
      : turn.step.endsWith('down -v');
  const isAsked = (service: string): boolean => service.endsWith('/run') && isRemoving;
  return servicesIn(ours.before)
    .filter((one) => !isAsked(one))
    .flatMap((service) =>
      marksOf(ours.before, service)
        .filter(
          (mark) =>
            marksOf(docker.after, service).includes(mark) &&
            !marksOf(ours.after, service).includes(mark),
        )
        .filter((mark) => stage.marks?.().includes(mark) === false)
        .map((mark) => ({ aspect: 'lost data', service, text: `no volume has the ${mark}` })),
    );
}

/** Services on one network reach each other by name. Each step tries another pair. */
async function silentNames({ ours: { after }, earlier }: Turn): Promise<Finding[]> {
  const isWell = (one: Container): boolean =>
    /^[^_]+_\w+$/.test(one.service) &&
    after.containers.every(({ service, state }) => service !== one.service || state === 'serving');
  const well = after.containers.filter(isWell);
  const pairs = well.flatMap((from) =>
    well
      .filter(
        (to) => to.service !== from.service && to.networks.some((one) => from.networks.includes(one)),
      )
      .map((to) => ({ from, name: to.service.replace(/^[^_]+_/, '') })),
  );
  if (pairs.length === 0) return [];
  const { from, name } = pairs[earlier.length % pairs.length];
  // If another project has a service of that name, their addresses take turns.
  const answers = [await answerTo(from, name), await answerTo(from, name)];
  const answer = answers.find((one) => one !== name);
  return answer === undefined
    ? []
    : [{ aspect: 'name', service: from.service, text: `${answer || 'nothing'} answers as ${name}` }];
}

/** A name that several services share always answers if those that run are well. The answers take turns. */
async function silentAlias({ ours: { after } }: Turn): Promise<Finding[]> {
  const running = after.containers.filter((one) => one.pid !== 0);
  const holdersFor = ({ networks }: Container): Container[] =>
    running.filter(({ aliasedOn = '' }) => networks.includes(aliasedOn));
  const from = running.find((one) => one.aliasedOn === undefined && holdersFor(one).length > 0);
  if (from === undefined || running.some((one) => one.state !== 'serving')) return [];
  const answers = [await answerTo(from, sharedAlias), await answerTo(from, sharedAlias)];
  return answers.includes('')
    ? [{ aspect: 'name', service: from.service, text: `nothing answers as ${sharedAlias}` }]
    : [];
}

/** The ports that Docker publishes, and on which the same service of Flotilla doesn't answer. */
async function silentPorts(turn: Turn): Promise<Finding[]> {
  const isAlike =
    beganAlike(turn) &&
    turn.ours.code === 0 &&
    differencesOf(turn).every((one) => one.aspect === 'identity');
  const own = turn.ours.after.containers.flatMap(({ ports, service, state }) =>
    state === 'serving' ? ports.map((port) => [port, service]) : [],
  );
  const had = ({ before }: Outcome, port: string): boolean =>
    before.containers.some((one) => !one.isTask && one.ports.includes(port));
  // A refused deployment may have left a port behind that Docker has changed.
  const ofDocker = Object.entries(isAlike ? turn.docker.ports : {}).filter(
    ([port]) => had(turn.ours, port) || !had(turn.docker, port),
  );
  const findings: Finding[] = [];
  for (const [port, service] of Object.entries<string>({
    ...Object.fromEntries(own),
    ...Object.fromEntries(ofDocker),
  })) {
    const answer = await answerOn(port);
    if (serves(turn.ours.after, service) && answer !== service.replace(/^[^_]+_|\/run$/g, ''))
      findings.push({ aspect: 'port', service, text: `${answer || 'nothing'} answers on ${port}` });
  }
  return findings;
}

/** Looks until Flotilla has Docker's result, or has come to rest with another one. */
async function settled(
  look: () => Promise<Turn>,
  findingsOf: (turn: Turn) => Promise<Finding[]>,
): Promise<{ turn: Turn; findings: Finding[] }> {
  const beganMs = performance.now();
  let [changedMs, last] = [beganMs, ''];
  for (; ; await pauseSince(changedMs)) {
    const turn = await look();
    const findings = await findingsOf(turn);
    const { containers } = turn.ours.after;
    const now = JSON.stringify(containers.map((one) => [one.id, one.state === 'serving']));
    const isStarting = containers.some((one) => one.state === 'starting');
    if (now !== last) [changedMs, last] = [performance.now(), now];
    const isAlike =
      differencesOf(turn).length === 0 &&
      // After an error, the other services are still being deployed. After a repair, those that have waited go on.
      !(isDeployment(turn) && (turn.ours.code !== 0 || turn.earlier.some(isBroken))) &&
      !/^(?:reboot|restart-daemon|stack|service)/.test(turn.step);
    const neededMs =
      findings.length > 0 || isStarting ? quietMs.finding : isAlike ? 0 : quietMs.difference;
    const mayWait =
      turn.step === 'reboot' &&
      findings.length > 0 &&
      containers.some((one) => one.state === 'crashing');
    const endMs = Math.min(changedMs + stretched(neededMs), beganMs + stretched(settleMs));
    if (performance.now() >= endMs + (mayWait ? stretched(crashingMs) : 0)) return { turn, findings };
  }
}
