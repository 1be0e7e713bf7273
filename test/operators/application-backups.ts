import { repository } from './fake-restic.ts';
import { untilBack } from './faults.ts';
import { containersOf, expectRunning, interrupted, isSound } from './interruptions.ts';
import type { Entry } from './memory-files.ts';
import { deploy, flotilla, type Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { epochMs } from './process.ts';
import { includesAll, isSame } from './volume-backups.ts';
import { pick } from './world.ts';

/** What the running containers have, by service and slot. */
type State = Map<string, { readonly version: number; readonly entries: readonly Entry[] }>;

/** `compose backup`, by hand or with a schedule that keeps one backup. */
export async function backUpApplication(operator: Operator): Promise<void> {
  const { world, app, random } = operator;
  await untilBack(operator, readyMs);
  const isScheduled = random.float() < 0.6;
  const options = `--init${random.float() < 0.3 ? ' --stop' : ''}`;
  const schedule = `backup schedule all --cron '0 3 1 6 *' --reset all --keep 1 --application app ${options}`;
  if (isScheduled && (await flotilla(operator, schedule)) !== 'ok') return;
  if (isScheduled) await flotilla(operator, 'backup run all');
  const isChecked = app.servers.every((one) => isSound(operator, one));
  const [before, known] = [await stateOf(operator), repository.manifests.length];
  const line = isScheduled ? 'backup run all' : `compose -p app backup ${options}`;
  if ((await interrupted(operator, app.servers, line)) !== 'ok' || !isChecked) return;
  world.count('backups of applications');
  const parts = repository.manifests[known]?.parts.map((one) => one.snapshot);
  const saved = repository.snapshots.flatMap((one) =>
    parts?.includes(one.id) === true ? one.entries : [],
  );
  for (const [slot, { entries }] of before)
    if (parts === undefined || !includesAll(saved, entries))
      world.fail('backup', `the backup has succeeded, but lacks files of ${slot}`);
}

/**
 * Backs the application up, changes or removes it, and restores it. Afterwards, all its containers have the versions
 * and the files of the backup, or all have their former ones.
 */
export async function restoreApplication(operator: Operator): Promise<void> {
  const { world, app, oracle, random, deployed } = operator;
  const isWhole = (): boolean => app.servers.every((one) => isSound(operator, one));
  for (const one of app.servers) {
    one.hasDump =
      one.storage === 'volume' && one.hasHealthcheck && one.replicas === 1 && random.float() < 0.5;
    if (one.behaviour === 'crashes') app.release(one, 'serves');
  }
  await untilBack(operator, readyMs);
  if ((await deploy(operator)) !== 'ok' || !isWhole()) return;
  await world.pass(5_000);
  const saved = await stateOf(operator);
  if ((await flotilla(operator, 'compose -p app backup --init')) !== 'ok') return;
  // A slow migration is restarted for being unhealthy. Between two tries, `saved` lacks its container.
  const isWaiting = app.servers.some(
    (one) => one.behaviour === 'migrates' && containersOf(operator, one).length < one.replicas,
  );
  const isKnown = !isWaiting && isSameState(saved, await stateOf(operator));
  const change = pick(random, ['none', 'new versions', 'down'] as const);
  if (change === 'new versions') {
    for (const one of app.servers) app.release(one, 'serves');
    if ((await deploy(operator)) !== 'ok') return;
    await world.pass(2_000);
  }
  // What the restore takes away.
  await stateOf(operator, { name: 'later', modifiedMs: epochMs + world.nowMs });
  const takeBack = oracle.giveUp(() => true);
  const takeBackReruns = oracle.allowReruns();
  if (change === 'down') {
    deployed.clear();
    await flotilla(operator, 'compose -p app down -v');
  }
  const before = await stateOf(operator);
  const outcome = await interrupted(operator, app.servers, 'compose -p app restore');
  if (change === 'down') await world.pass(10_000);
  for (const one of app.servers) await expectRunning(operator, one, 'the restore');
  const after = await stateOf(operator);
  takeBack();
  takeBackReruns();
  const isRestored = isSameState(after, saved);
  world.count(`restores of applications${isRestored ? '' : ' that changed nothing'}`);
  if (isKnown && !isRestored && (outcome === 'ok' || !isSameState(after, before)))
    world.fail(
      'restore',
      `the restore ends as ${outcome}, with ${textOf(after)}; the backup has ${textOf(saved)}; before: ${textOf(before)}`,
    );
  // Without a container, nothing shows which version a service has now.
  for (const one of app.servers) if (containersOf(operator, one).length === 0) deployed.delete(one);
  if (isSameState(after, before) && change !== 'down') return;
  oracle.forget(() => true);
  deployed.clear();
}

/** `added`: is written into each directory first. */
async function stateOf(operator: Operator, added?: Entry): Promise<State> {
  const state: State = new Map();
  for (const { id, machine, service, slot, version } of operator.app.servers.flatMap((one) =>
    containersOf(operator, one),
  )) {
    const directories = await machine.directoriesOf(id);
    if (added !== undefined) for (const { entries } of directories) entries.add(added);
    state.set(`${service}.${slot}`, {
      version,
      entries: directories.flatMap((one) => [...one.entries]),
    });
  }
  return state;
}

function isSameState(a: State, b: State): boolean {
  return (
    a.size === b.size &&
    [...a].every(
      ([slot, one]) =>
        one.version === b.get(slot)?.version && isSame(one.entries, b.get(slot)?.entries ?? []),
    )
  );
}

function textOf(state: State): string {
  return (
    Array.from(
      state,
      ([slot, { version, entries }]) => `${slot} (version ${version}, ${entries.length} files)`,
    ).join(', ') || 'nothing'
  );
}
