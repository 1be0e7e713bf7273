import { allOf } from '../../src/cluster/state/view.ts';
import type { Manifest } from '../../src/model/backups/manifest.ts';
import type { Service } from './application.ts';
import { torn } from './directories.ts';
import { repository } from './fake-restic.ts';
import { untilBack } from './faults.ts';
import { interrupted } from './interruptions.ts';
import type { Machine } from './machine.ts';
import type { Entry } from './memory-files.ts';
import { flotilla, type Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { epochMs } from './process.ts';
import { pick } from './world.ts';

const overwritten = new WeakSet<Entry>();

type Target = { readonly service: Service; readonly name: string };

/** Backs up the files or a dump of a volume, by hand or with a schedule that keeps one snapshot. */
export async function backUpVolume(operator: Operator): Promise<void> {
  const { world, random } = operator;
  const target = await chooseVolume(operator);
  if (target === null) return;
  const { name, service } = target;
  const isScheduled = random.float() < 0.6;
  const options = `--init${pick(random, ['', '', '', ' --stop', ' --stop', ' --dump dump', ' --dump dump', ' --dump dump-and-fail'])}`;
  const schedule = `backup schedule ${service.name} --cron '0 3 1 6 *' --reset all --keep 1 --volume ${name} ${options}`;
  if (isScheduled && (await flotilla(operator, schedule)) !== 'ok') return;
  // An earlier run gives the schedule something to remove.
  if (isScheduled) await flotilla(operator, `backup run ${service.name}`);
  const [before, known] = [await contentOf(operator, name), new Set(repository.snapshots)];
  const line = isScheduled ? `backup run ${service.name}` : `volume backup ${options} ${name}`;
  if ((await interrupted(operator, [target.service], line)) !== 'ok') return;
  world.count(options.includes('dump') ? 'dumps' : isScheduled ? 'scheduled backups' : 'backups');
  if (!repository.snapshots.some((one) => !known.has(one) && includesAll(one.entries, before)))
    world.fail('backup', `the backup of ${name} has succeeded, but no new snapshot has all its files`);
}

/** Restores any snapshot of a volume. Afterwards, the volume has the files of that snapshot, or all its former ones. */
export async function restoreVolume(operator: Operator): Promise<void> {
  const { world, oracle, random } = operator;
  if (repository.snapshots.length === 0) await backUpVolume(operator);
  const target = await chooseVolume(operator);
  const snapshots = repository.snapshots.filter(({ tags }) => tags.includes(`volume=${target?.name}`));
  if (target === null || snapshots.length === 0) return;
  const { name } = target;
  const { id, entries, tags } = pick(random, snapshots);
  const isDump = tags.includes('dump');
  // What the restore takes away.
  (await machineWith(operator, name)?.entriesOf(name))?.add({
    name: 'later',
    modifiedMs: epochMs + world.nowMs,
  });
  const before = await contentOf(operator, name);
  const takeBack = oracle.giveUp(({ into }) => into.source === name);
  const outcome = await interrupted(
    operator,
    [target.service],
    `volume restore --snapshot ${id}${isDump ? ' --load load' : ''} ${name}`,
  );
  const after = await contentOf(operator, name);
  takeBack();
  const isRestored = isSame(after, entries);
  world.count(`${isDump ? 'loads' : 'restores'}${isRestored ? '' : ' that changed nothing'}`);
  // As after any other write, a schedule doesn't keep what a load has overwritten.
  if (isRestored && isDump) for (const entry of before) overwritten.add(entry);
  if (isRestored) oracle.forget(({ into }) => into.source === name);
  else if (outcome === 'ok' || !isSame(after, before))
    world.fail('restore', `the restore ends as ${outcome}, and ${name} lacks files of snapshot ${id}`);
}

/** Every backup that is listed is whole. A schedule may only remove a snapshot if another one has all its files. */
export function checkRepository({ world }: Pick<Operator, 'world'>): void {
  const { snapshots, removed, manifests } = repository;
  for (const { id, name, text, entries } of snapshots) {
    const parts: Manifest['parts'] = name === 'manifest' ? JSON.parse(text).parts : [];
    if (
      entries.includes(torn) ||
      !parts.every((part) => snapshots.some((one) => one.id === part.snapshot))
    )
      world.fail('backup', `snapshot ${id} is incomplete`);
  }
  // Parts without a manifest are no backup, and further replicas come and go.
  const lasting = manifests.flatMap(({ parts }) =>
    parts.flatMap((one) => ((one.owner?.slot ?? 1) > 1 ? [] : one.snapshot)),
  );
  for (const { id, tags, entries } of removed.splice(0)) {
    if (tags.includes('application=app') && !lasting.includes(id)) continue;
    world.count('removed snapshots');
    const wanted = entries.filter((one) => !overwritten.has(one));
    if (!snapshots.some((one) => includesAll(one.entries, wanted)))
      world.fail('backup', `snapshot ${id} was removed, although no other one has its files`);
  }
}

/** A named volume that a machine has, once all machines are back. */
export async function chooseVolume(operator: Operator): Promise<Target | null> {
  const services = operator.app.servers.filter((one) => one.storage === 'volume');
  if (services.length === 0) return null;
  const service = pick(operator.random, services);
  const name = `app_${service.name}${service.path}`;
  await untilBack(operator, readyMs);
  return machineWith(operator, name) === undefined ? null : { service, name };
}

export function machineWith({ cluster }: Operator, name: string): Machine | undefined {
  const volume = allOf(cluster.store.log.view(), 'volume').find(
    (one) => one.name === name && one.desired === 'present',
  );
  return [...cluster.machines].find((one) => one.nodeId === volume?.nodeId);
}

export async function contentOf(operator: Operator, name: string): Promise<Entry[]> {
  return [...((await machineWith(operator, name)?.entriesOf(name)) ?? [])];
}

export function includesAll(all: readonly Entry[], wanted: readonly Entry[]): boolean {
  return wanted.every((one) => all.includes(one));
}

export function isSame(a: readonly Entry[], b: readonly Entry[]): boolean {
  return a.length === b.length && includesAll(a, b);
}
