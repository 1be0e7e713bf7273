import { lockData, rivalsOf } from '../../src/manager/data-lock.ts';
import { importRecords } from '../../src/model/backups/docker-import.ts';
import { restoreRecords, upkeepRecords } from '../../src/model/backups/records.ts';
import { type DataOperation, meetingOf, operationTexts } from '../../src/model/data/operations.ts';
import { repository } from './fake-restic.ts';
import { deploy, flotilla, type Operator } from './operator.ts';
import { machineWith } from './volume-backups.ts';
import { applicationScheduleOf } from '../../src/cluster/decide/locations/rescue.ts';
import { standbyStatuses } from '../../src/cluster/decide/standby/status.ts';

// Each command meets each operation, which the test keeps at work by holding its lock.

const volume = 'app_db1';
const heldMs = 15_000;
const otherWorker = (operator: Operator) =>
  [...operator.cluster.machines].slice(1).find((one) => one !== machineWith(operator, volume)).name;
const line = (text: string) => (operator: Operator) => flotilla(operator, text);

/** A download is the first phase of both restores. */
const commands: Record<string, [DataOperation, (operator: Operator) => Promise<string>]> = {
  'compose backup': ['backup', line('compose -p app backup')],
  'volume backup': ['backup', line(`volume backup ${volume}`)],
  'compose restore': ['restore', line('compose -p app restore')],
  'volume restore': ['restore', line(`volume restore ${volume}`)],
  'volume move': [
    'move',
    (operator) => flotilla(operator, `volume move ${volume} ${otherWorker(operator)}`),
  ],
  'volume promote': ['promotion', line(`volume promote --yes ${volume}`)],
  'a standby copy': ['copy', nextCopy],
  'compose up': ['deployment', deploy],
};

const onData = Object.keys(operationTexts).filter(
  (one) => !['reading', 'writing', 'removal', 'import', 'recovery'].includes(one),
);

export const meetingCases = Object.fromEntries([
  ...Object.keys(commands).flatMap((name) =>
    onData.map((first) => [
      `${name} meets a ${first}`,
      { hasStandby: true, step: (operator: Operator) => meet(operator, first, name) },
    ]),
  ),
  // Only these outlast their commands.
  ...Object.keys(commands).flatMap((name) =>
    ['restore', 'import'].map((first) => [
      `${name} meets a dead ${first}`,
      { hasStandby: true, step: (operator: Operator) => meetDead(operator, first, name) },
    ]),
  ),
  ['the removal of old backups waits for a restore', { hasStandby: false, step: removeDuringRestore }],
  [
    'the removal of old backups gives up behind a backup that hangs',
    { hasStandby: false, step: removeDuringHang },
  ],
  [
    'thinning waits for the run of another frequent schedule',
    { hasStandby: false, step: thinDuringBackup },
  ],
  ['a backup begins again after a deployment', { hasStandby: false, step: deployDuringBackup }],
  ['a restore cancels a real backup', { hasStandby: false, step: restoreDuringBackup }],
]);

function partsOf({ cluster }: Operator) {
  const { manager, clock, queries } = cluster.leader.daemon.parts;
  return { ...manager, clock, queries };
}

async function meet(operator: Operator, first: DataOperation, name: string): Promise<void> {
  const { world, oracle } = operator;
  const [second, run] = commands[name];
  oracle.giveUp(() => true);
  oracle.allowReruns();
  await flotilla(operator, 'compose -p app backup --init');
  const [parts, claim] = [partsOf(operator), { operation: first, project: 'app' }];
  await world.pass(heldMs, () => rivalsOf(parts, claim).length === 0);
  using lock = await lockData(parts, claim);
  let seen = 'runs';
  const end = (reason: string) => () => {
    if (seen === 'runs') seen = reason;
    lock[Symbol.dispose]();
  };
  lock.cancelled.addEventListener('abort', end('cancels'));
  world.scheduler.after(heldMs, end('waits'));
  if ((await run(operator)) !== 'ok') seen = 'fails';
  // The backup of a volume has no revision that a deployment could outdate.
  const expected =
    name === 'volume backup' && first === 'deployment' ? 'runs' : meetingOf(second, first);
  if (seen !== expected) world.fail('stuck', `it ${seen}, but the table says that it ${expected}`);
}

/** The record can't be ended, because it waits for a node that is down. */
async function meetDead(operator: Operator, first: string, name: string): Promise<void> {
  const { world, oracle, cluster } = operator;
  oracle.giveUp(() => true);
  oracle.allowReruns();
  await flotilla(operator, 'compose -p app backup --init');
  const { queries, records } = partsOf(operator);
  const away = await cluster.join('worker');
  await world.pass(5_000);
  const nodeId = queries.node(away.name).id;
  away.cutPower();
  await world.pass(10_000);
  const staged = [{ nodeId, place: { kind: 'volume', name: 'other' }, inode: '7' }];
  const applications = [{ name: 'app', project: 'app', running: [], volumes: [] }];
  const docker = { socketPath: '', containers: [], services: [], networkIds: [] };
  const [collection, record] =
    first === 'restore'
      ? [restoreRecords, { suffix: 'x', phase: 'changing', staged, formerRevisionId: '', former: {} }]
      : [importRecords, { id: 'app', phase: 'returning', nodeId, applications, docker }];
  void records.edit((table) => table.put(collection, 'app', { ...record, created: [] }));
  await world.pass(5_000);
  if ((await commands[name][1](operator)) === 'ok') world.fail('stuck', 'it runs');
  void records.edit((table) => table.remove(collection, 'app'));
  await world.pass(5_000);
  await flotilla(operator, `node rm --force ${away.name}`);
  await flotilla(operator, 'compose -p app start');
}

function holdRepository(operator: Operator, operation: DataOperation) {
  const parts = partsOf(operator);
  const place = applicationScheduleOf(parts.queries.view(), 'app').source.repository.RESTIC_REPOSITORY;
  return lockData(parts, { operation, subject: `repository ${place}` });
}

async function removeDuringHang(operator: Operator): Promise<void> {
  await flotilla(operator, "backup schedule all --cron '0 3 1 6 *' --application app --init");
  using _lock = await holdRepository(operator, 'writing');
  await flotilla(operator, 'backup run all', { interruptMs: heldMs });
  await operator.world.pass(6 * 60_000);
  const [{ state, message }] = (await partsOf(operator).schedules.backups()).list()[0].runs;
  if (state !== 'succeeded' || !message.includes('keeps the repository busy'))
    operator.world.fail('backup', `the run is ${state}: ${message}`);
  await flotilla(operator, 'backup rm all');
}

async function thinDuringBackup(operator: Operator): Promise<void> {
  const { world } = operator;
  await flotilla(operator, "backup schedule all --cron '0 3 1 6 *' --application app --init");
  using lock = await holdRepository(operator, 'writing');
  await flotilla(operator, 'backup schedule all --every 5m');
  await world.pass(2 * heldMs);
  lock[Symbol.dispose]();
  await world.pass(heldMs);
  if (partsOf(operator).queries.record(upkeepRecords, 'all')?.value.thinnedMs === undefined)
    world.fail('backup', 'the backups were not thinned');
  await flotilla(operator, 'backup rm all');
}

async function removeDuringRestore(operator: Operator): Promise<void> {
  const { world } = operator;
  await flotilla(operator, "backup schedule all --cron '0 3 1 6 *' --keep 1 --application app --init");
  await flotilla(operator, 'backup run all');
  using lock = await holdRepository(operator, 'reading');
  await flotilla(operator, 'backup run all', { interruptMs: heldMs });
  if (repository.removed.length > 0) world.fail('backup', 'a backup was removed while it was read');
  lock[Symbol.dispose]();
  await world.pass(heldMs);
  if (repository.removed.length === 0) world.fail('backup', 'no backup was removed afterwards');
}

async function nextCopy(operator: Operator): Promise<string> {
  const { queries, clock, schedules } = partsOf(operator);
  const sinceMs = clock.nowMs();
  void (await schedules.standbys()).markOutdated([volume]);
  const isMade = () =>
    standbyStatuses(queries.view(), sinceMs).some(
      (one) => one.volume === volume && one.timeMs > sinceMs,
    );
  await operator.world.pass(4 * heldMs, isMade);
  return isMade() ? 'ok' : 'failed';
}

/** Returns the run of a schedule during whose upload `disturb` was called. */
async function duringBackup(operator: Operator, disturb: () => Promise<unknown>) {
  await flotilla(operator, "backup schedule all --cron '0 3 1 6 *' --application app --init");
  await flotilla(operator, 'backup run all');
  repository.uploadMs = heldMs;
  await flotilla(operator, 'backup run all', { interruptMs: 3_000 });
  repository.uploadMs = 0;
  if ((await disturb()) !== 'ok') operator.world.fail('stuck', 'the second command fails');
  await operator.world.pass(2 * heldMs);
  return (await partsOf(operator).schedules.backups()).list()[0].runs[0];
}

async function deployDuringBackup(operator: Operator): Promise<void> {
  const { app, world } = operator;
  app.release(app.servers[0], 'serves');
  const { state, message } = await duringBackup(operator, () => deploy(operator));
  if (state !== 'succeeded' || !message.includes('begins again') || repository.manifests.length !== 2)
    world.fail('backup', `the run has ${state}: ${message}`);
}

async function restoreDuringBackup(operator: Operator): Promise<void> {
  operator.oracle.giveUp(() => true);
  const { message } = await duringBackup(operator, () => flotilla(operator, `volume restore ${volume}`));
  if (!message.includes('is being restored') || repository.manifests.length !== 1)
    operator.world.fail('backup', `the run was not cancelled: ${message}`);
}
