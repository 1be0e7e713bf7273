import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { buildImage, sendBuildContext } from '../../src/api/builds.ts';
import { planProject, upProject } from '../../src/api/deploy.ts';
import { shareImages } from '../../src/api/image-transfers.ts';
import { inspectImage, pullImages } from '../../src/api/images.ts';
import { listNodes } from '../../src/api/nodes.ts';
import { compareProjectFiles, inspectFilePlacing } from '../../src/api/project-files.ts';
import { readOverride, readRevision, readVariables } from '../../src/api/revisions.ts';
import { runService } from '../../src/api/runs.ts';
import { inspectAccess, swarmStatus } from '../../src/api/swarm.ts';
import { listVolumes } from '../../src/api/volumes.ts';
import { AppError } from '../../src/base/app-error.ts';

const operations = {
  buildImage,
  compareProjectFiles,
  inspectAccess,
  inspectFilePlacing,
  inspectImage,
  listNodes,
  listVolumes,
  planProject,
  pullImages,
  readOverride,
  readRevision,
  readVariables,
  runService,
  sendBuildContext,
  shareImages,
  swarmStatus,
  upProject,
};
export const fail = (code) => () => {
  throw new AppError({ code, message: code });
};
export const cluster = { swarmStatus: () => ({ role: 'manager' }), listNodes: () => [{}, {}] };

/** A client of a laptop without images, unless `responses` say otherwise. It records the calls. */
export function daemon(responses = {}) {
  const all = {
    swarmStatus: () => ({ role: null }),
    readOverride: () => ({}),
    readRevision: () => ({ revision: null }),
    readVariables: () => ({}),
    inspectAccess: () => ({ permission: 'admin' }),
    inspectFilePlacing: () => ({ isSupported: true }),
    inspectImage: fail('DAEMON_IMAGE_NOT_FOUND'),
    pullImages: fail('ENGINE_PULL_DENIED'),
    compareProjectFiles: () => [],
    planProject: () => ({ services: [] }),
    sendBuildContext: () => ({ id: 'context' }),
    buildImage: () => [{ kind: 'built', image: 'sha256:1' }],
    shareImages: () => [{ kind: 'done' }],
    upProject: () => [{ kind: 'done' }],
    runService: () => 'connection',
    ...responses,
  };
  const calls = [];
  const call = async (operation, input, signal) => {
    const name = Object.keys(operations).find((one) => operations[one] === operation);
    calls.push({ name, ...input });
    return all[name](input, signal);
  };
  const events = async function* (operation, input, signal) {
    yield* await call(operation, input, signal);
  };
  const bodies = (name) => calls.filter((one) => one.name === name).map((one) => one.body);
  return { client: { call, events, connect: call }, bodies, calls };
}

export function checkout(services, files = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-deploy-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const all = {
    'compose.yaml': JSON.stringify({ services }, null, 1),
    Dockerfile: 'FROM busybox\n',
    ...files,
  };
  for (const [name, text] of Object.entries(all)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  return { cwd, env: {}, projectName: 'shop' };
}

export async function collect(generator) {
  const events = [];
  let error;
  try {
    for await (const event of generator) events.push(event);
  } catch (thrown) {
    error = thrown;
  }
  return { events, error, kinds: events.map((one) => one.step ?? one.kind) };
}
