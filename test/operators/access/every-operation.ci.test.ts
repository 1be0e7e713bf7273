import { scene } from '../scene.ts';
import { beforeAll, expect, test, vi } from 'vitest';
import { allRules } from '../../../src/actions/access/rules/all.ts';
import { allActions } from '../../../src/actions/all-actions.ts';
import { createData } from '../../../src/api/data.ts';
import type { Operation } from '../../../src/api/operation.ts';
import { operations } from '../../../src/api/operations.ts';
import { createExec } from '../../../src/api/sessions.ts';
import { AppError } from '../../../src/base/app-error.ts';
import { parseStrict } from '../../../src/base/shape.ts';
import { putRecord } from '../../../src/cluster/state/records.ts';
import { backupRecords } from '../../../src/model/schedules/schedules.ts';
import { sampleInput } from './sample-input.ts';
import { callAs, deployerOf, root, type Scene, viewerOf } from './users.ts';

// Generated from the list of operations: a viewer and a deployer of `shop` call all that they may call, once for each
// of their own objects, and once for each object of others. A new operation is called without a change to this file.

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

/** Every value of `shop` that a viewer must not see has this text. */
const hiddenMark = /hush\d/;
/** Every name of an object of others has one of these. */
const foreignMark = /alien|shop_eu/;

/** Their actions need a registry, programs or files that the simulation lacks, so only their rules are run. */
const notSimulated = new Set([
  'checkLogin',
  'inspectRemoteImage',
  'listImageTags',
  'searchImages',
  'listSignatures',
  'attachSignature',
  'scanImage',
  'imageSbom',
  'scanRunning',
  'putGitSource',
  'deployUpload',
  'sendUploadFiles',
  'sendBuildContext',
  'buildImage',
  'buildInDialogue',
  'backUpProject',
  'listProjectBackups',
  'restoreProject',
  'readHistory',
  'listContainerProcesses',
  'listVolumeFiles',
  'downloadFromVolume',
  'readAccessLog',
  'connectToPort',
  'readContainerCounters',
  'listUsageSamples',
  'readContainerUsage',
  'copyToContainer',
  'commitContainer',
  'createUiLink',
  'getCa',
  'inspectSwarm',
  'exportImageFiles',
  'pushImage',
]);

/** The errors that show that an action has run, where `shop` lacks what the call is about. */
const expectedErrors: Record<string, string[]> = {
  DAEMON_GIT_NOT_FOUND: [
    'listGitPreviews',
    'listGitRuns',
    'noteCodeOrigin',
    'cancelGitRuns',
    'readGitLog',
    'pauseGitSource',
    'resumeGitSource',
    'syncGitPreviews',
    'syncGitSource',
    'removeGitSource',
  ],
  INGRESS_NO_ROUTE: ['startMaintenance', 'endMaintenance'],
  TRUST_NO_CERTIFICATE: ['getInternalRoot'],
  DAEMON_NOT_PERMITTED: ['renewHostCertificate', 'removeImage'],
};

/** They filter by the name, or ask a registry for it, or leave the check to an action that is not simulated. */
const takesAnyName = new Set([
  'removeNamedServices',
  'inspectRemoteImage',
  'listImageTags',
  'listSignatures',
  'scanImage',
  'imageSbom',
  'buildImage',
]);

/** The kinds of objects that `name` means, by the first part of the path. Any other path gets all of them. */
const kindsByPath = {
  containers: ['task'],
  volumes: ['volume'],
  networks: ['network'],
  data: ['secret', 'config'],
  projects: ['project'],
  git: ['project'],
};

const ruled = new Map(allRules.map((one) => [one.operation, one.role]));
const callable = Object.values(operations)
  .flatMap((group) => Object.entries<Operation>(group))
  .filter(
    ([, one]) => one.callers === 'users' && one.permission !== 'admin' && ruled.get(one) !== 'admin',
  );
const forViewers = callable.filter(
  ([, one]) => one.permission === 'read' && ruled.get(one) === 'viewer',
);

const reached = new AppError({ code: 'CLI_USAGE', message: 'the action was reached' });
const skipped = new Set(callable.flatMap(([name, one]) => (notSimulated.has(name) ? one : [])));
const actions = {
  ...allActions,
  all: allActions.all.map((one) =>
    skipped.has(one.operation) ? { ...one, run: () => Promise.reject(reached) } : one,
  ),
};

let made: Scene;
let execId = '';

function writeShop(version: number): void {
  const value = `hush${version}`;
  const notes = { 'x-notes': value };
  const hook = [{ command: ['tell', value], environment: { A: value } }];
  const common = {
    image: 'web:latest',
    entrypoint: ['run', value],
    command: [value],
    environment: { MODE: value },
  };
  made.write(
    {
      web: {
        ...common,
        ...notes,
        healthcheck: { test: ['CMD-SHELL', `check ${value}`], ...notes },
        logging: { driver: 'json-file', options: { tag: value } },
        pre_stop: hook,
        deploy: { resources: notes },
        volumes: [{ type: 'volume', source: 'data', target: '/data', ...notes }, 'tmp:/tmp'],
        configs: ['settings'],
      },
    },
    {
      name: 'shop',
      jobs: { report: { ...common, triggers: { manual: true } } },
      volumes: {
        data: {},
        tmp: { driver_opts: { type: 'tmpfs', device: 'tmpfs', o: 'size=1m' }, ...notes },
      },
      configs: { settings: { content: value } },
      ...notes,
    },
  );
}

/** All names begin with `shop_`, so whoever guesses an owner from a name takes them for `shop`'s. */
async function plantForeign(): Promise<void> {
  const { write, run, cluster, world } = made;
  const dataBase64 = btoa('alien');
  for (const kind of ['secret', 'config'])
    await callAs(made, { user: root }, createData, {
      kind,
      body: { name: `shop_alien-${kind}`, dataBase64 },
    });
  await run('volume create shop_alien-external');
  await run('network create shop_alien-net');
  const external = (name: string) => ({ external: true, name });
  write(
    {
      alien: {
        image: 'web:latest',
        volumes: ['alien:/a', 'made:/b'],
        networks: ['net'],
        secrets: ['s'],
        configs: ['c'],
      },
    },
    {
      name: 'shop_eu',
      volumes: { alien: { name: 'shop_alien-kept' }, made: external('shop_alien-external') },
      networks: { net: external('shop_alien-net') },
      secrets: { s: external('shop_alien-secret') },
      configs: { c: external('shop_alien-config') },
    },
  );
  await run('compose up -d');
  const source = { kind: 'volume', name: 'shop_alien-kept', repository: {} } as const;
  const schedule = { plan: { cron: '0 0 1 1 *', keep: 1, source }, runs: [], markMs: Date.UTC(2100, 0) };
  const changes = [putRecord(backupRecords, 'alien', schedule)];
  void cluster.leader.daemon.parts.manager.records.write(() => ({ result: null, changes }));
  await world.pass(1_000);
  await run('compose down -v');
  made.release(1, 'alien-image');
  write(
    { alien: { image: 'alien-image:latest', container_name: 'shop_alien-1', volumes: ['data:/data'] } },
    { name: 'alien', volumes: { data: { name: 'shop_alien-live' } } },
  );
  await run('compose up -d');
}

beforeAll(async () => {
  made = await scene('worker');
  await made.run('node update --availability drain n2');
  made.release(1);
  await plantForeign();
  for (const version of [1, 2]) {
    writeShop(version);
    await made.run('compose up -d');
  }
  await repairShop();
});

/** Puts back what a call of the deployer has removed, stopped or changed. */
async function repairShop(): Promise<void> {
  const has = (kind: 'volume' | 'network' | 'config', name: string) =>
    queries()
      .all(kind)
      .some((one) => one.name === name);
  const [task] = queries()
    .tasks('shop')
    .filter((one) => one.containerName === 'shop-web-1');
  const { containers } = made.machines[0].engine;
  if (task && containers.get(task.containerId)?.state === 'paused') await made.run('unpause shop-web-1');
  if (task?.status.state !== 'running' || task.desired !== 'running') await made.run('compose up -d');
  if (!has('volume', 'shop_spare')) await made.run('volume create shop_spare');
  if (!has('network', 'shop_spare')) await made.run('network create shop_spare');
  const body = { name: 'shop_config', dataBase64: btoa('x') };
  if (!has('config', body.name))
    await callAs(made, { user: deployerOf('shop') }, createData, { kind: 'config', body });
}

const queries = () => made.cluster.leader.daemon.parts.queries;

function foreignObjects() {
  const kinds = ['project', 'service', 'task', 'volume', 'network', 'secret', 'config'] as const;
  return kinds.flatMap((kind) => queries().all(kind)).filter((one) => foreignMark.test(nameOf(one)));
}

function nameOf(object): string {
  return object.containerName ?? object.name;
}

/** The values for the keys of an input, in which `name` is an object of `project`. */
function aimedAt(project: string, name: string, kind = 'config') {
  const container = project === 'shop' ? 'shop-web-1' : 'shop_alien-1';
  return {
    project,
    name,
    names: name,
    container,
    kind,
    id: '0'.repeat(32),
    job: 'report',
    revision: 1,
    dataBase64: 'eA==',
    all: true,
    details: true,
    tasks: true,
    former: true,
    sinceMs: 0,
    target: 'shop-copy',
    image: 'web:latest',
    argv: 'true',
    force: true,
    workingDir: '/srv/a',
    ...(project === 'shop' && { service: 'web' }),
  };
}

function ownInput(name: string, operation: Operation) {
  const byPath = {
    containers: 'shop-web-1',
    volumes: name === 'removeVolume' ? 'shop_spare' : 'shop_data',
    networks: /^(inspect|disconnect)/.test(name) ? 'shop_default' : 'shop_spare',
    data: 'shop_config',
  };
  const byName = { importImage: 'shop-new', shareImages: 'shop-new', pushImage: 'shop-new' };
  const isNew = /^create(?!Exec)/.test(name);
  const object = isNew
    ? 'shop_new'
    : (byName[name] ?? byPath[operation.path.split('/')[2]] ?? 'web:latest');
  const more = {
    inspectNode: { node: 'n1' },
    sendProjectFiles: { path: '/shop/data', projectDir: '/shop', workingDir: '/shop', entries: [] },
    compareProjectFiles: { path: '/shop/data', projectDir: '/shop', workingDir: '/shop', entries: [] },
    deploySource: { files: { path: '/n1/projects/shop/compose.yaml', text: 'services: {}' } },
    putService: { service: 'extra' },
    generateVariables: { names: 'NEW_PASSWORD', volumes: 'shop_new' },
  };
  return sampleInput(operation, { ...aimedAt('shop', object), exec: execId, ...more[name] });
}

function foreignInputs(operation: Operation) {
  const { path } = operation;
  const kinds = /image|registry|build|scan/.test(path) ? [] : kindsByPath[path.split('/')[2]];
  const objects = foreignObjects().filter((one) => kinds?.includes(one.kind) ?? true);
  const inputs = objects
    .flatMap((one) => {
      // What is created gets a name, and is not looked up by an ID.
      const names = [
        nameOf(one),
        ...('name' in operation.parameters ? [one['containerId'] ?? one.id] : []),
      ];
      return names.map((name) => aimedAt('alien', name, one.kind === 'secret' ? 'secret' : 'config'));
    })
    .concat(aimedAt('shop_eu', kinds?.length === 0 ? 'alien-image:latest' : 'shop_eu_new'))
    .map((given) => sampleInput(operation, given));
  return [...new Map(inputs.map((one) => [JSON.stringify(one), one])).values()];
}

test('the marks and the foreign objects are there, and an admin sees them', async () => {
  const seen = async (name: string) => {
    const operation = callable.find(([one]) => one === name)[1];
    return (await callAs(made, { user: root }, operation, ownInput(name, operation))).text;
  };
  for (const name of ['explainServices', 'listRevisions', 'inspectContainer'])
    expect(await seen(name)).toMatch(hiddenMark);
  expect(await seen('listVolumes')).toMatch(/shop_alien-kept\.removed-/);
});

test.for(forViewers)('%s shows a viewer no value, and nothing of others', async ([name, operation]) => {
  const input = ownInput(name, operation);
  const { project: _, service: _service, ...unfiltered } = input;
  for (const one of operation.parameters['project']?.isOptional === true
    ? [input, unfiltered]
    : [input]) {
    const { code, text } = await callAs(made, { user: viewerOf('shop'), actions }, operation, one);
    expect.soft(text).not.toMatch(hiddenMark);
    expect.soft(text).not.toMatch(foreignMark);
    expectCovered(name, code, text);
  }
});

test.for(forViewers.filter(([, one]) => one.response.kind === 'message'))(
  '%s has no field that its shape lacks, and that viewers would lose',
  async ([name, operation]) => {
    const { value } = await callAs(made, { user: root, actions }, operation, ownInput(name, operation));
    const { problems = [] } = parseStrict(
      operation.response.shape,
      JSON.parse(JSON.stringify(value ?? null)),
      '',
    );
    expect(problems.filter((one) => one.isNewKey)).toEqual([]);
  },
);

test.for(callable)('%s gives a deployer no object of others', async ([name, operation]) => {
  const before = foreignObjects();
  for (const input of foreignInputs(operation)) {
    const asked = JSON.stringify(input).match(/[\w.:-]*(alien|shop_eu)[\w.:-]*/g) ?? [];
    const echoes = asked.flatMap((one) => [one, one.split(':')[0]]);
    const isAimed = asked.length > 0 || before.some(({ id }) => JSON.stringify(input).includes(id));
    if (!isAimed && operation.permission !== 'read') continue;
    const { code, text } = await callAs(made, { user: deployerOf('shop'), actions }, operation, input);
    // An error may repeat what was asked for.
    expect.soft(echoes.reduce((rest, one) => rest.replaceAll(one, ''), text)).not.toMatch(foreignMark);
    if (isAimed && !takesAnyName.has(name))
      expect.soft(String(code), JSON.stringify(input)).toMatch(/_NOT_(PERMITTED|FOUND)$|_NAME_IN_USE$/);
  }
  expect(foreignObjects()).toEqual(before);
});

test.for(callable)('%s works for a deployer, and shows nothing of others', async ([name, operation]) => {
  await repairShop();
  if ('exec' in operation.parameters) {
    const created = await callAs(
      made,
      { user: deployerOf('shop') },
      createExec,
      ownInput('createExec', createExec),
    );
    execId = created.value['id'];
  }
  const before = foreignObjects();
  const { code, text } = await callAs(
    made,
    { user: deployerOf('shop'), actions },
    operation,
    ownInput(name, operation),
  );
  expect(text).not.toMatch(foreignMark);
  expect(foreignObjects()).toEqual(before);
  expectCovered(name, code, text);
});

/** A call that ends before its action has shown nothing, so it would prove nothing. */
function expectCovered(name: string, code: string | null, text: string): void {
  const expected = notSimulated.has(name)
    ? reached.code
    : (Object.keys(expectedErrors).find((one) => expectedErrors[one].includes(name)) ?? null);
  expect(code, `${text.slice(0, 300)}\nGive ${name} an input that works, in ownInput`).toBe(expected);
}
