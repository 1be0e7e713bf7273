import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { allOperations, operations } from '../../../src/api/operations.ts';
import { AppError } from '../../../src/base/app-error.ts';
import { programVersion } from '../../../src/base/version.ts';
import { refusalOf } from '../../../src/base/refusal.ts';
import { parseStrict } from '../../../src/base/shape.ts';
import { storedRevision } from '../../../src/cluster/decide/revisions/stored-revision.ts';
import { decideRollback, summarizeRevisions } from '../../../src/cluster/decide/rollback.ts';
import { planOf } from '../../../src/cluster/decide/plan.ts';
import { simulate } from '../../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../../src/cluster/decide/stack.ts';
import { servicesOfProject } from '../../../src/cluster/state/view.ts';
import { deployCommit } from '../../../src/deploy/commit/deploy-commit.ts';
import { deploySourceJob } from '../../../src/deploy/deploy-source.ts';
import { deploy } from '../../../src/deploy/deploy.ts';
import { writeProject } from '../../../src/deploy/revisions/write-project.ts';
import { World } from '../../cluster/world.ts';

const names = new Map(
  Object.values(operations).flatMap((some) => Object.entries(some).map(([name, one]) => [one, name])),
);

export const compose = (web: object, more: object = {}): string =>
  JSON.stringify({ ...more, services: { web: { image: 'web', ...web }, ...more['services'] } }, null, 1);
export const stored = (values: object) =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, { value }]));

export function directory(files = {}): string {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-revision-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  for (const [name, text] of Object.entries<string>(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
  return dir;
}

/** The application `shop`, the three ways to deploy it, and the real decisions of a manager behind a client. */
export function rig({ isCluster = true, isOlder = false } = {}) {
  const world = new World({ daemonVersion: programVersion });
  const state = {
    variables: {},
    hasDirectory: false,
    sent: [],
    plans: [],
    builds: [],
    images: new Set(),
  };
  const revision = (number = null) => {
    const found = storedRevision(world.view, 'shop', number);
    return found && { ...found, hasDirectory: state.hasDirectory };
  };
  const fail = (code) => Promise.reject(new AppError({ code, message: code }));
  const pinned = (deployment) => {
    const images = Object.keys(deployment.project.services).map((name) => [
      name,
      { id: name, digest: null },
    ]);
    return { ...deployment, images: Object.fromEntries(images) };
  };
  /** As the daemon makes it. */
  const plan = (deployment) => {
    const { view, idGenerator, nowMs } = world;
    const wanted = pinned({ ...deployment, options: { ...deployment.options, isAtomic: false } });
    const decide = () => decideStack(view, wanted, idGenerator).changes;
    const steps = simulate(view, decide, { idGenerator, nowMs, images: new Map() });
    let next = steps.next();
    while (!next.done) next = steps.next();
    return planOf(view, next.value, 'shop');
  };
  const responses = {
    swarmStatus: () => ({ role: isCluster ? 'manager' : null }),
    listNodes: () => [{}, {}],
    inspectAccess: () => ({}),
    readOverride: () => ({}),
    readVariables: () => (isOlder ? fail('DAEMON_NODE_OUTDATED') : state.variables),
    readRevision: () => ({ revision: revision() }),
    listRevisions: () => summarizeRevisions(world.view, 'shop'),
    inspectImage: ({ name }) => (state.images.has(name) ? { Id: name } : fail('DAEMON_IMAGE_NOT_FOUND')),
    tagImage: ({ target }) => state.images.add(target),
    removeImage: () => ({}),
    sendBuildContext: () => ({ id: 'context' }),
    buildImage: ({ body }) => {
      state.builds.push(body);
      state.images.add(body.references[0]);
      return [{ kind: 'built', image: 'sha256:1' }];
    },
    shareImages: () => [],
    inspectFilePlacing: () => (isOlder ? fail('DAEMON_NODE_OUTDATED') : { isSupported: true }),
    compareProjectFiles: () => [],
    planProject: ({ body }) => plan(body.deployment),
    upProject: ({ body: { deployment } }) => {
      state.sent.push(deployment);
      state.plans.push(plan(deployment));
      const { isRefused, diagnostics } = world.up(pinned(deployment));
      if (isRefused) throw refusalOf(diagnostics);
      world.settle();
      return [{ kind: 'done' }];
    },
  };
  const call = async (operation, input) => {
    const sent = JSON.parse(JSON.stringify(input));
    const shape = allOperations.find((one) => one === operation).body?.shape;
    const parsed = shape && parseStrict(shape, sent.body, 'body');
    if (parsed && parsed.kind !== 'parsed') throw new Error(JSON.stringify(parsed));
    return responses[names.get(operation)](sent);
  };
  const client = {
    call,
    events: async function* (operation, input) {
      yield* await call(operation, input);
    },
  } as never;
  const up = (source, options = {}) =>
    Array.fromAsync(deploy({ env: {}, projectName: 'shop', ...source }, options, client));
  return {
    world,
    state,
    revision,
    up,
    again: (source = {}, options = {}) => up({ cwd: directory(), ...source }, options),
    /** Writes the revision to a directory, and deploys it there with the flags that the user is told. */
    exportAndUp: async (): Promise<string> => {
      const dir = directory();
      const { flags } = await writeProject(revision(), { projectName: 'shop', dir });
      await up({
        cwd: dir,
        projectName: undefined,
        ...(flags.length > 0 && { envFile: [flags[1]], projectDirectory: '.' }),
      });
      return dir;
    },
    push: (dir, more = {}) => {
      const job = {
        projectName: 'shop',
        dir,
        commit: 'c'.repeat(40),
        files: [],
        profiles: [],
        testService: null,
      };
      const variables = { variables: state.variables, testVariables: {} };
      return Array.fromAsync(
        deployCommit({ ...job, ...variables, pushesImages: false, ...more }, { client }),
      );
    },
    edit: (change = (text: string) => text, others = {}) => {
      const { workingDir: dir, configFiles, files } = revision().source;
      const job = {
        projectName: 'shop',
        dir,
        mode: 'deploy',
        files: configFiles.map((path) => ({
          path,
          text: change(Buffer.from(files[path], 'base64').toString()),
        })),
        otherFiles: Object.entries(others).map(([name, text]) => ({ path: join(dir, name), text })),
        revision: revision(),
        variables: state.variables,
        isStack: false,
        profiles: [],
        env: {},
      };
      return Array.fromAsync(deploySourceJob(job as never, client, async () => []));
    },
    rollBack: () => {
      world.decide(
        (view) => decideRollback(view, { projectName: 'shop', number: null }, world.idGenerator).changes,
      );
      world.settle();
    },
    services: () =>
      Object.fromEntries(servicesOfProject(world.view, 'shop').map((one) => [one.name, one])),
    records: () =>
      [...world.view.tables.record.values()].filter((one) =>
        one.collection.startsWith('revision-files'),
      ),
  };
}
