import { summaryOf } from '../../../src/actions/projects/services.ts';
import { summarizeRevisions, deploymentDetails } from '../../../src/cluster/decide/rollback.ts';
import type { Notification } from '../../../src/model/problems/notifications.ts';
import type { Failure, World } from '../world.ts';
import { messagesOf } from './messages.ts';
import { type Ran, Stage } from './stage.ts';
import { type Act, longStopMs, type Step, type Story } from './story.ts';
import { playTrial } from './trial.ts';

/** `results`: a line for each step, with its results and what runs afterwards. */
export type Play = { readonly world: World; readonly results: readonly string[] };
export type Verdict = {
  readonly failure: Failure | null;
  readonly plays: readonly Play[];
  readonly isTie?: boolean;
};

type Acted = Ran & { readonly act: Act };

/** In a cluster, a stop waits about 300 ms for the other nodes. What depends on so little time may end either way. */
const tieShiftsMs = [-60, 60, -20, 20, -150, 150, -300, 300];
const settleMsMax = 3 * longStopMs;
/** Without a container that is stopping. */
const idleMsMax = 3 * 60_000;
const lookMs = 10_000;

/** Plays a story on one node and on three. */
export async function judge(story: Story): Promise<Verdict> {
  const one = await play(story, { nodeCount: 1, shiftMs: 0 });
  const three = await play(story, { nodeCount: 3, shiftMs: 0 });
  const plays = [one, three];
  const failure = one.world.failure ?? three.world.failure;
  const index = one.results.findIndex((line, at) => line !== three.results[at]);
  // A play ends with its first failure, but its earlier steps can be compared.
  if (index < 0 || index >= three.results.length) return { failure, plays };
  // A shift of the crashes may also change an earlier step, so the commands move alone, too.
  const shifts = [true, false].flatMap((withCrashes) =>
    tieShiftsMs.map((shiftMs) => ({ shiftMs, withCrashes })),
  );
  for (const shift of shifts) {
    const shifted = await play(story, { nodeCount: 1, ...shift });
    if (shifted.results.slice(0, index + 1).join() === three.results.slice(0, index + 1).join())
      return { failure, plays, isTie: true };
  }
  const message = `step ${index + 1} ends on one node as "${one.results[index]}", on three as "${three.results[index]}"`;
  return { failure: { invariant: 'one path', message }, plays };
}

async function play(
  { replicas, steps, trial }: Story,
  {
    nodeCount,
    shiftMs,
    withCrashes = false,
  }: { nodeCount: number; shiftMs: number; withCrashes?: boolean },
): Promise<Play> {
  const stage = Object.assign(await Stage.of(nodeCount), {
    replicas,
    shiftMs: withCrashes ? shiftMs : 0,
  });
  const { world } = stage;
  const messages = messagesOf(stage);
  const results: string[] = [];
  await stage.run('env set shop KEY=key0');
  for (const [index, step] of steps.entries()) {
    const known = historyOf(stage).length;
    const acted = await take(stage, step, { key: `key${index + 1}`, shiftMs });
    await settle(stage);
    const ended = expectAgreement(stage, { acted, known, messages: messages() });
    if (world.failure !== null) break;
    const present = historyOf(stage).find((one) => one.isPresent)?.number ?? 'none';
    results.push(
      `${ended.join(', ')}; revision ${present}; ${[...new Set(stage.servers())].join(', ')}`,
    );
    world.note(`= ${results.at(-1)}`);
  }
  // A shifted play only has to explain a tie between the earlier steps.
  if (world.failure === null && shiftMs === 0) {
    const result = await playTrial(stage, trial, messages);
    if (world.failure === null) results.push(result);
  }
  return { world, results };
}

async function take(
  stage: Stage,
  { act, onTop }: Step,
  { key, shiftMs }: { key: string; shiftMs: number },
): Promise<Acted[]> {
  const { world } = stage;
  const first = perform(stage, act, key);
  if (onTop === undefined) return [await first];
  const due = Promise.withResolvers<void>();
  const dueMs = world.nowMs + onTop.afterMs - shiftMs;
  world.scheduler.at(dueMs, due.resolve);
  await Promise.race([first, due.promise]);
  return Promise.all([first, perform(stage, onTop.act, `${key}b`)]);
}

async function perform(stage: Stage, act: Act, key: string): Promise<Acted> {
  if (act.kind === 'rollback') return { act, ...(await stage.run('compose -p shop rollback --wait')) };
  if (act.kind === 'variable') {
    await stage.run(`env set shop KEY=${key}`);
    return { act, ...(await stage.run('env apply shop')) };
  }
  stage.world.note(`version ${stage.write(act.version)}: ${JSON.stringify(act.version)}`);
  return { act, ...(await stage.run(`compose -f compose.yaml up ${act.flag}`)) };
}

/** Nothing stays in progress. The other services of a deployment that is not atomic may take their time. */
async function settle(stage: Stage): Promise<void> {
  const { world } = stage;
  const untilMs = world.nowMs + settleMsMax;
  let stoppingMs = world.nowMs;
  let open = inProgress(stage);
  for (; open.length > 0 && world.failure === null; open = inProgress(stage)) {
    const isStopping = queriesOf(stage)
      .tasks('shop')
      .some((one) => one.status.state === 'stopping');
    if (isStopping) stoppingMs = world.nowMs;
    if (world.nowMs > untilMs || world.nowMs - stoppingMs > idleMsMax)
      return world.fail('one ending', `still in progress after the end: ${open.join(', ')}`);
    const view = stage.store.log.view();
    await world.pass(lookMs, () => stage.store.log.view() !== view);
  }
}

function inProgress(stage: Stage): string[] {
  const queries = queriesOf(stage);
  const isUpdating = (service): boolean =>
    ['updating', 'rollback_started'].includes(summaryOf(queries, service, []).update?.state);
  const open = [
    ...queries.services('shop').flatMap((one) => (isUpdating(one) ? `the update of ${one.name}` : [])),
    ...queries
      .tasks('shop')
      .flatMap((one) => (one.desired === 'removed' ? `the removal of ${one.containerName}` : [])),
  ];
  if (open.length > 0) return open;
  return historyOf(stage).flatMap((one) => (one.result === 'running' ? `revision ${one.number}` : []));
}

const wordings = {
  succeeded: /^revision \d+ was deployed/,
  failed: /^revision \d+ could not be deployed/,
  interrupted: /^revision \d+ was (superseded|interrupted)/,
};

/** The command, the history and the message agree. `known`: the number of earlier revisions. Out: the results. */
function expectAgreement(
  stage: Stage,
  {
    acted,
    known,
    messages,
  }: { acted: readonly Acted[]; known: number; messages: readonly Notification[] },
): string[] {
  const fail = (text: string): void => stage.world.fail('one ending', text);
  const revisions = historyOf(stage).reverse().slice(known);
  const notices = messages.flatMap((one) => one.notices);
  const results = acted.map(({ act, outcome, output, code }) => {
    if (code === 'CLUSTER_REVISION_NOT_FOUND' || output.includes('is already running')) return 'nothing';
    const result =
      outcome === 'ok' ? 'succeeded' : code === 'CLUSTER_OVERRULED' ? 'interrupted' : outcome;
    const revision = revisions.shift();
    if (revision?.result !== result) {
      fail(`the command ends as ${result}, but the history says ${revision?.result ?? 'nothing'}`);
      return result;
    }
    const { number } = revision;
    const told = notices.filter(
      (one) => one.event === 'release' && one.text.startsWith(`revision ${number} `),
    );
    if (told.length !== 1 || !wordings[result].test(told[0].text))
      fail(
        `revision ${number} has ended as ${result}, but the messages say: ${told.map((one) => one.text).join()}`,
      );
    // The update had failed, and another command took over during its rollback.
    if (result !== 'failed' || /has taken over/.test(output)) return result;
    const texts = {
      command: output,
      history: deploymentDetails(stage.store.log.view(), 'shop', number).log.join('\n'),
      message: told[0]?.output?.join('\n') ?? '',
    };
    for (const [where, text] of Object.entries(texts))
      if (!text.includes('last words of'))
        fail(`the ${where} lacks the output of the failure: ${output.split('\n').at(-1)}`);
    if (/key\d/.test(JSON.stringify(told)))
      fail(`the message has the value of a variable: ${texts.message}`);
    if (act.kind === 'variable' && acted.length === 1 && /schema is newer/.test(output))
      fail('a changed variable has run an old migration');
    return result;
  });
  if (messages.slice(1).some((one) => one.notices.some(({ kind }) => kind === 'release-failed')))
    fail('a second message says that the deployment has failed');
  for (const result of results) stage.world.count(result);
  return results;
}

function queriesOf(stage: Stage) {
  return stage.leader.daemon.parts.queries;
}

function historyOf(stage: Stage) {
  return [...summarizeRevisions(queriesOf(stage).view(), 'shop')];
}
