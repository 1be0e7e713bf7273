import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { allActions } from '../../src/actions/all-actions.ts';
import { asManager } from '../../src/actions/context.ts';
import { createDispatch } from '../../src/actions/dispatch.ts';
import { survey } from '../../src/actions/problems/survey.ts';
import { AppError } from '../../src/base/app-error.ts';
import { notifier } from '../../src/manager/problems/notifier.ts';

// Virtual time would race on while these actions load their code.
vi.mock('../../src/actions/notifications/actions.ts', async () => {
  const { managerAction } = await import('../../src/actions/action.ts');
  const {
    list,
    put,
    remove,
    test: sendTest,
  } = await import('../../src/actions/notifications/receivers.ts');
  const api = await import('../../src/api/notifications.ts');
  return {
    notificationActions: [
      managerAction(api.listReceivers, async (context) => list(context)),
      managerAction(api.putReceiver, (context, input, { warn }) => put(context, input, warn)),
      managerAction(api.removeReceiver, (context, { name }) => remove(context, name)),
      managerAction(api.testReceiver, (context, { name }, { signal }) =>
        sendTest(context, name, signal),
      ),
    ],
  };
});
vi.mock('../../src/actions/problems/actions.ts', async (real) => {
  const { managerAction } = await import('../../src/actions/action.ts');
  const { describeStatus } = await import('../../src/actions/problems/status.ts');
  const { getStatus, silenceApplication, silenceNode } = await import('../../src/api/status.ts');
  const status = managerAction(getStatus, (context, { project }, { nodeId }) =>
    describeStatus(context, { project, nodeId }),
  );
  const { silence } = await import('../../src/actions/problems/silences.ts');
  const silences = [
    managerAction(silenceApplication, (context, { project: name, body }) =>
      silence(context, { type: 'application', name, ...body }),
    ),
    managerAction(silenceNode, (context, { node: name, body }) =>
      silence(context, { type: 'node', name, ...body }),
    ),
  ];
  return { problemActions: [...(await real()).problemActions, status, ...silences] };
});
const deliverTest = vi.hoisted(() => vi.fn());
vi.mock('../../src/actions/notifications/deliver.ts', () => ({ deliver: deliverTest }));
vi.setConfig({ testTimeout: 240_000 });

const deploy = 'stack deploy --detach=true -c compose.yaml app';

/**
 * A cluster whose leader sends notifications. Receivers are told apart by the hosts of their URLs.
 * `refusing` has the reason of a temporary failure, or a function that gives the fields of an error for a message.
 */
async function watched(...roles: ('manager' | 'worker')[]) {
  const parts = await scene(...roles);
  const { cluster, machines, run } = parts;
  const [got, tried, refusing] = [[], [], new Map()];
  for (const machine of machines) {
    const daemon = cluster.daemons.get(machine.process);
    if (daemon.manager === null) continue;
    const context = asManager(createDispatch(daemon.parts, allActions).context);
    const problems = async () => (await survey(context)).problems;
    const deliver = async ({ url }, { message, to }) => {
      const { hostname } = new URL(url);
      const refusalOf = (name: string) => {
        const given = refusing.get(name);
        return typeof given === 'string' ? { message: given, isTemporary: true } : given?.(message);
      };
      tried.push({ hostname, timeMs: context.clock.nowMs() });
      if (refusalOf(hostname))
        throw new AppError({ code: 'DAEMON_NOTIFY_FAILED', ...refusalOf(hostname) });
      for (const name of [hostname, ...to]) if (!refusalOf(name)) got.push({ hostname: name, message });
      return to.filter(refusalOf).map((address) => ({
        address,
        message: refusalOf(address).message,
        isFinal: !refusalOf(address).isTemporary,
      }));
    };
    const load = async (term) => notifier({ ...context, problems, deliver }, term);
    daemon.manager.runDuties([{ isNeeded: () => true, load }]);
  }
  await run('notify add ops https://ops/SECRET');
  const messages = (hostname = 'ops') =>
    got.filter((one) => one.hostname === hostname).map((one) => one.message);
  const lines = (hostname?: string) =>
    messages(hostname).map(({ notices }) =>
      notices.map((one) => `${one.event} ${one.kind ?? one.text}`).join(),
    );
  return { ...parts, tried, refusing, messages, lines };
}

test('a crash loop arrives within a minute, its end follows, and status and why agree', async () => {
  const { world, write, release, run, attempt, lines } = await watched();
  await run('notify add blog https://blog/ --app blog');
  release(1, 'web', 'crashes');
  write({ web: { image: 'web:latest' } });
  await attempt(deploy);
  await world.pass(55_000);
  expect([lines(), lines('blog')]).toEqual([['problem crash-loop'], []]);
  for (const command of ['status', 'status app', 'why', 'why app'])
    expect(await attempt(command)).toMatch(
      /^failed\n.*\napp +1 problem[^]*✘ service app_web[^]*keeps exiting/,
    );
  expect(await attempt('status blog')).toContain('no such application: blog');
  release(2);
  await run(deploy);
  await world.pass(90_000);
  expect(lines()).toEqual(['problem crash-loop', 'resolved crash-loop']);
  expect(await run('status')).toMatch(/app +ok +1\/1\n\nNo problems/);
});

test('a receiver that refuses a test message is a problem until it accepts one', async () => {
  const { run, attempt } = await watched();
  deliverTest.mockRejectedValueOnce(new AppError({ code: 'DAEMON_NOTIFY_FAILED', message: 'revoked' }));
  expect(await attempt('notify test ops')).toMatch(/^failed/);
  expect(await run('notify ls')).toContain('revoked');
  deliverTest.mockResolvedValueOnce([]);
  await run('notify test ops');
  expect(await run('notify ls')).not.toContain('revoked');
  await run('notify add mail smtp://mail --from a@shop.test --to b@shop.test');
  deliverTest.mockResolvedValueOnce([{ address: 'b@shop.test', message: 'no mailbox', isFinal: true }]);
  await attempt('notify test mail');
  expect(await run('notify ls')).toContain('no mailbox');
});

test('a normal update sends no alarm, a release only goes to those who want it, and nothing else is written', async () => {
  const { world, cluster, write, release, run, lines } = await watched('worker');
  await run('notify add team https://team/ --releases');
  write({
    web: { image: 'web:latest', healthcheck: { test: ['CMD', 'true'] }, deploy: { replicas: 3 } },
  });
  for (const version of [1, 2]) {
    release(version);
    await run(deploy);
    await world.pass(60_000);
  }
  expect([lines(), lines('team')]).toEqual([
    [],
    ['release revision 1 was deployed', 'release revision 2 was deployed'],
  ]);
  const { revision } = cluster.store.log.view();
  await world.pass(120_000);
  expect(cluster.store.log.view().revision).toBe(revision);
});

test('the command, the history and the message have the same result of a deployment', async () => {
  const { world, write, release, run, attempt, lines } = await watched();
  await run('notify add team https://team/ --releases');
  const results: string[] = [];
  const change = async (line: string) => {
    await world.pass(6_000);
    const printed = await attempt(`compose ${line}`);
    await world.pass(6_000);
    const [{ result }] = JSON.parse(await run('compose history --format json'));
    const message = lines('team')
      .join()
      .match(/(?<=release ).*?(?=,(?:release|problem|resolved)|$)/g);
    results.push(`${printed.split('\n')[0]}; ${result}; ${message.at(-1)}`);
    return printed;
  };
  const web = {
    image: 'web:latest',
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  };
  const services = { web, migrate: { image: 'migrate:latest' } };
  write(services);
  release(1);
  release(1, 'migrate', 'crashes');
  await change('up -d');
  release(2, 'migrate', 'finishes');
  await change('up -d --pull always');
  // The worker is running, between two crashes, when the slow update ends.
  release(1, 'worker', 'crashes-late');
  const slow = { ...web, environment: { V: '2' }, deploy: { update_config: { monitor: '10s' } } };
  write({ ...services, web: slow, worker: { image: 'worker:latest', restart: 'always' } });
  expect(await change('up --atomic')).toContain('app-worker-1 keeps exiting');
  write({ ...services, web: slow });
  await change('up --atomic');
  expect(await change('rollback')).not.toContain('undone');
  expect(await change('rollback')).toContain(
    'brings back revision 4, which an earlier rollback has undone',
  );
  expect(results).toEqual([
    `failed; failed; revision 1 could not be deployed: dependency failed to start: service "migrate" didn't ` +
      'complete successfully: exit 1',
    'ok; succeeded; revision 2 was deployed',
    'failed; failed; revision 3 could not be deployed: container app-worker-1 keeps exiting (1): it was ' +
      'restarted 7 times; all services return to revision 2',
    'ok; succeeded; revision 4 was deployed',
    'ok; succeeded; revision 5 was deployed, as a rollback to revision 2',
    'ok; succeeded; revision 6 was deployed, as a rollback to revision 4',
  ]);
  expect(await run('compose history')).toMatch(
    /rollback to revision 4[^]*its deployment failed at service/,
  );
  expect(await attempt('compose --dry-run rollback 3')).toContain('revision 3 has failed before');
});

test('a lost node with fifty services is one message', async () => {
  const { world, machines, write, release, run, messages } = await watched('worker');
  await run('notify add app https://app/ --app app');
  release(1);
  const web = {
    image: 'web:latest',
    volumes: ['/data'],
    deploy: { placement: { constraints: ['node.hostname==n2'] } },
  };
  write(Object.fromEntries(Array.from({ length: 50 }, (_, index) => [`web${index}`, web])));
  await run(deploy);
  await world.pass(10_000);
  machines[1].cutPower();
  await world.pass(55_000);
  expect(messages()).toMatchObject([{ notices: [{ kind: 'node-down', affects: { count: 50 } }] }]);
  expect(messages('app')).toMatchObject([{ notices: { length: 20 }, omitted: 30 }]);
  await world.pass(60_000);
  expect([messages().length, messages('app').length]).toEqual([1, 1]);
});

test('a silenced node and what waits for it stay in status, and are reported when the silence ends', async () => {
  const { world, machines, write, release, run, attempt, lines } = await watched('worker');
  release(1);
  const onWorker = { placement: { constraints: ['node.hostname==n2'] } };
  write({ db: { image: 'web:latest', volumes: ['/data'], deploy: onWorker } });
  await run(deploy);
  expect(await attempt('silence n2 5m')).toContain('no such application: n2');
  expect(await run('silence --node n2 5m')).toContain('The node n2 is silenced for 5 minutes.');
  machines[1].cutPower();
  await world.pass(240_000);
  expect(lines()).toEqual([]);
  expect(await attempt('status')).toMatch(
    /node n2 .*, silenced\)[^]*app_db .*, silenced\)[^]*n2 is silenced/,
  );
  await world.pass(70_000);
  expect(lines()).toEqual(['problem node-down']);
  expect(await attempt('status')).not.toContain('silenced');
});

test('a silence of an application can be ended early', async () => {
  const { world, write, release, run, attempt, lines } = await watched();
  release(1, 'web', 'crashes');
  write({ web: { image: 'web:latest' } });
  await attempt(deploy);
  await run('silence app 1h');
  await world.pass(90_000);
  expect(lines()).toEqual([]);
  expect(await run('silence app off')).toContain('is not silenced');
  await world.pass(10_000);
  expect(lines()).toEqual(['problem crash-loop']);
});

test('a service whose dependency is on a lost node is part of the message about that node', async () => {
  const { world, machines, write, release, run, messages } = await watched('worker');
  release(1);
  const common = { image: 'web:latest', restart: 'always', healthcheck: { test: ['CMD', 'true'] } };
  write({
    db: { ...common, volumes: ['/data'], deploy: { placement: { constraints: ['node.hostname==n2'] } } },
    web: { ...common, depends_on: { db: { condition: 'service_healthy' } }, deploy: { replicas: 2 } },
  });
  await run('compose -p app up -d --wait');
  machines[1].cutPower();
  await world.pass(90_000);
  expect(messages()).toMatchObject([{ notices: [{ kind: 'node-down', affects: { count: 2 } }] }]);
});

test('a failed delivery is a problem, and the next leader makes it', async () => {
  const { world, cluster, machines, write, release, run, attempt, refusing, lines } = await watched(
    'manager',
    'manager',
  );
  await run('notify add second https://second/');
  refusing.set('ops', 'status 503');
  release(1, 'web', 'crashes');
  write({ web: { image: 'web:latest' } });
  await attempt(deploy);
  await world.pass(90_000);
  expect(lines('second')).toEqual(['problem crash-loop', 'problem delivery-failed']);
  const listed = await run('notify ls');
  expect(listed).toContain('status 503 (1 message waiting)');
  expect(listed).not.toContain('SECRET');
  await run('stack rm app');
  const leader = cluster.store.leader;
  leader.cutPower();
  refusing.clear();
  await world.pass(90_000);
  expect(lines()[0]).toBe('problem crash-loop');
  expect(lines().slice(1).join().split(',').sort()).toEqual([
    'problem node-down',
    'resolved crash-loop',
  ]);
  expect(lines('second').join()).toContain('resolved delivery-failed');
  await run(
    'notify rm ops',
    machines.find((one) => one !== leader),
  );
});

test('a failing receiver shows the reason of its last attempt', async () => {
  const { world, run, refusing } = await watched();
  await run('notify add beat https://beat/ --type heartbeat');
  for (const reason of ['status 503', 'status 404']) {
    refusing.set('beat', reason);
    await world.pass(70_000);
    expect(await run('notify ls')).toContain(reason);
  }
});

test('the leader calls a heartbeat every minute', async () => {
  const { world, run, messages } = await watched();
  await run('notify add beat https://beat/ --type heartbeat');
  await world.pass(150_000);
  expect(messages('beat')).toEqual([null, null, null]);
});

/** `crash` deploys an application that keeps exiting, and waits until its alarm is due. */
async function crashing() {
  const parts = await watched();
  parts.release(1, 'web', 'crashes');
  parts.write({ web: { image: 'web:latest' } });
  const crash = async (name: string) => {
    await parts.attempt(`stack deploy --detach=true -c compose.yaml ${name}`);
    await parts.world.pass(60_000);
  };
  const subjects = (name?: string) =>
    parts.messages(name).flatMap(({ notices }) => notices.map((one) => `${one.event} ${one.subject}`));
  return { ...parts, crash, subjects };
}

test.for([true, false])(
  'a message that is refused holds up no other; temporary: %s',
  async (isTemporary) => {
    const { world, run, attempt, refusing, tried, crash, subjects } = await crashing();
    refusing.set(
      'ops',
      ({ notices }) => notices[0].projectName === 'one' && { message: 'no', isTemporary },
    );
    await crash('one');
    await crash('two');
    expect(subjects()).toEqual(['problem service two_web']);
    expect(tried.length > 2).toBe(isTemporary);
    expect(await attempt('status')).toContain('receiver ops');
    refusing.clear();
    await run('notify add ops https://ops/OTHER');
    await world.pass(20_000);
    expect(subjects()).toEqual(['problem service two_web', 'problem service one_web']);
    expect(await attempt('status')).not.toContain('receiver ops');
  },
);

test('each address that works gets each message once, and a rejected one is a problem of its own', async () => {
  const { world, run, attempt, refusing, crash, subjects } = await crashing();
  const add =
    'notify add ops smtp://mail --from a@b.test --severity critical --to good@b.test --to full@b.test';
  await run(`${add} --to gone@b.test`);
  refusing.set('gone@b.test', () => ({ message: '550 no such user' })).set('full@b.test', '452 full');
  await crash('one');
  await crash('two');
  const all = [
    'problem service one_web',
    'problem receiver ops',
    'problem receiver ops',
    'problem service two_web',
  ];
  expect([subjects('good@b.test'), subjects('full@b.test')]).toEqual([all, []]);
  expect(await attempt('status')).toContain('rejects gone@b.test');
  expect(await run('notify ls')).toContain('550 no such user');
  refusing.delete('full@b.test');
  await run(add);
  await world.pass(10_000);
  expect([subjects('good@b.test'), subjects('full@b.test')]).toEqual([all, all]);
  expect(await attempt('status')).not.toContain('receiver ops');
});

test('Retry-After holds back all messages of its receiver', async () => {
  const { world, refusing, tried, crash, subjects } = await crashing();
  refusing.set('ops', () => ({ message: 'status 429', isTemporary: true, retryAfterMs: 120_000 }));
  await crash('one');
  refusing.clear();
  await crash('two');
  await world.pass(60_000);
  expect(tried[1].timeMs - tried[0].timeMs).toBeGreaterThanOrEqual(120_000);
  expect(subjects()).toEqual(['problem service one_web', 'problem service two_web']);
});

test('the heartbeat stops while an alarm reaches nobody, and any other receiver learns of a dead one', async () => {
  const { world, run, refusing, crash, subjects, messages } = await crashing();
  await run('notify add beat https://beat/ --type heartbeat');
  refusing.set('ops', () => ({ message: 'status 410: channel_is_archived' }));
  await crash('one');
  const beats = messages('beat').length;
  await world.pass(130_000);
  expect(messages('beat')).toHaveLength(beats);
  expect(await run('notify ls')).toMatch(/stopped, because alarms reach nobody[^]*channel_is_archived/);
  await run('notify add pager https://pager/ --severity critical');
  await world.pass(130_000);
  expect(subjects('pager')).toEqual(['problem service one_web', 'problem receiver ops']);
  expect(messages('beat').length).toBeGreaterThan(beats + 1);
});

test('an unknown application and a port that needs smtps:// get a warning', async () => {
  const { run, crash } = await crashing();
  await crash('shop');
  const printed = await run(
    'notify add mail smtp://mail:465 --from a@b.test --to a@b.test --app shop --app shpo',
  );
  expect(printed).toMatch(/no such application: shpo .*needs smtps:/);
});
