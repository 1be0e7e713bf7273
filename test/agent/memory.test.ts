import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FollowedObjects } from '../../src/agent/held.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { AgentMemory } from '../../src/agent/memory.ts';
import type { MemoryFiles } from '../../src/agent/secret-file.ts';
import { type Log, silentLog } from '../../src/base/log.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { deployment, node, service, World } from '../cluster/world.ts';

let root = '';
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'memory-'))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const canary = Buffer.from('the canary is yellow').toString('base64');

function assigned(withSecret: boolean): FollowedObjects {
  const world = new World();
  const secret = { file: './key' };
  world.up(
    deployment(
      { web: service(withSecret ? { secrets: [{ source: 'key' }] } : {}), plain: service() },
      withSecret ? { project: { secrets: { key: secret } }, secretData: { key: canary } } : {},
    ),
  );
  return {
    ...assignmentOf(world.view, node.nodeId),
    authority: { clusterId: 'c1', incarnation: 1, term: 1, revision: 2 },
  };
}

/**
 * A simulated disk and tmpfs: the "tmpfs" is a directory outside of the run directory, and mounting replaces
 * `secrets` with a link to it.
 */
function machine(kind: 'tmpfs' | 'disk' | 'disk without mount'): {
  readonly files: MemoryFiles;
  readonly log: Log;
  readonly warned: string[];
  readonly disk: () => string;
  readonly mounts: () => number;
} {
  const [run, memory] = [join(root, 'run'), join(root, 'memory')];
  const warned: string[] = [];
  let mounts = 0;
  const log: Log = {
    ...silentLog,
    warn: (_event, fields) => void warned.push(String(fields?.['code'])),
    error: (_event, fields) => void warned.push(String(fields?.['code'])),
  };
  return {
    log,
    warned,
    mounts: () => mounts,
    files: {
      isInMemory: (dir) => kind === 'tmpfs' || (mounts > 0 && dir.endsWith('/secrets')),
      mount: (dir) => {
        if (kind === 'disk without mount') throw new Error('EPERM');
        mounts += 1;
        rmSync(dir, { recursive: true });
        mkdirSync(memory, { recursive: true });
        symlinkSync(memory, dir);
      },
      unmount: (dir) => {
        if (mounts === 0) return;
        mounts -= 1;
        rmSync(dir);
        mkdirSync(dir);
      },
    },
    // What somebody who steals the disk can read: links to the tmpfs are not followed.
    disk: () =>
      readdirSync(run, { withFileTypes: true, recursive: true })
        .filter((entry) => entry.isFile() && !realpathSync(entry.parentPath).startsWith(memory))
        .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8'))
        .join('\n'),
  };
}

async function open(one: ReturnType<typeof machine>): Promise<AgentMemory> {
  return AgentMemory.open({
    dir: join(root, 'data'),
    runDir: join(root, 'run'),
    bootId: 'b1',
    clock: realClock,
    log: one.log,
    files: one.files,
  });
}

describe('the last assignment, with secrets', () => {
  test('is restored after a restart of the daemon', async () => {
    for (const kind of ['tmpfs', 'disk'] as const) {
      const one = machine(kind);
      const memory = await open(one);
      const assignment = assigned(true);
      memory.saveAssignment(assignment);
      await memory.flush();
      expect((await open(one)).savedAssignment).toEqual(assignment);
      rmSync(join(root, 'run'), { recursive: true });
    }
  });

  test('is restored if the daemon was killed while it replaced the file', async () => {
    const one = machine('tmpfs');
    const memory = await open(one);
    const assignment = assigned(false);
    memory.saveAssignment(assignment);
    await memory.flush();
    const path = join(root, 'run', 'assignment.json');
    renameSync(path, `${path}.new`);
    expect((await open(one)).savedAssignment).toEqual(assignment);
  });

  test('keeps secrets off the disk if the run directory is on one, and logs that', async () => {
    const one = machine('disk');
    const memory = await open(one);
    expect(one.warned).toEqual(['AGENT_RUN_ON_DISK']);
    memory.saveAssignment(assigned(true));
    await memory.flush();
    expect(one.disk()).toContain('"tasks"');
    expect(one.disk()).not.toContain(canary);
    expect(one.mounts()).toBe(1);
    memory.saveAssignment(assigned(false));
    await memory.flush();
    expect(one.mounts()).toBe(0);
  });

  test('unmounts an empty tmpfs that a killed daemon left behind', async () => {
    const one = machine('disk');
    await (await open(one)).flush();
    one.files.mount(join(root, 'run', 'secrets'));
    const memory = await open(one);
    memory.saveAssignment(assigned(false));
    await memory.flush();
    expect(one.mounts()).toBe(0);
  });

  test('is not cached if no tmpfs can be mounted: the next daemon waits for a manager', async () => {
    const one = machine('disk without mount');
    const memory = await open(one);
    memory.saveAssignment(assigned(true));
    await memory.flush();
    expect(one.disk()).not.toContain(canary);
    expect(one.warned).toContain('AGENT_SECRETS_NOT_KEPT');
    expect((await open(one)).savedAssignment).toBeNull();
  });

  test('needs no tmpfs if there are no secrets', async () => {
    const one = machine('disk without mount');
    const memory = await open(one);
    const assignment = assigned(false);
    memory.saveAssignment(assignment);
    await memory.flush();
    expect((await open(one)).savedAssignment).toEqual(assignment);
    expect(one.warned).not.toContain('AGENT_SECRETS_NOT_KEPT');
  });

  test('is discarded if it is damaged', async () => {
    const one = machine('tmpfs');
    const memory = await open(one);
    memory.saveAssignment(assigned(true));
    await memory.flush();
    for (const text of ['{', '[]', '{"x":1}', '']) {
      writeFileSync(join(root, 'run', 'secrets', 'content.json'), text);
      expect((await open(one)).savedAssignment, text).toBeNull();
    }
  });
});

describe('a damaged or invalid file is discarded, and the log lists all problems', () => {
  test.for<[file: string, text: string, says: string]>([
    ['run/assignment.json', '{"tasks": [', 'is not JSON'],
    [
      'run/assignment.json',
      '{"tasks": [{"task": 7}], "networks": {}, "volumes": []}',
      '.networks must be a list, not an object',
    ],
    [
      'data/tasks.json',
      '{"bootId": 1, "tasks": {"a": {"restarts": "many"}}}',
      '.tasks.a.restarts must be a whole number, not "many"',
    ],
  ])('%s: %s', async ([file, content, says]) => {
    const warned: string[] = [];
    const one = machine('tmpfs');
    const log: Log = {
      ...silentLog,
      warn: (_event, fields) => void warned.push(String(fields?.['error'])),
    };
    await open(one);
    writeFileSync(join(root, file), content);
    const memory = await open({ ...one, log });
    expect(memory.savedAssignment).toBeNull();
    expect(memory.task('a').restarts).toBe(0);
    expect(warned.join()).toContain(says);
  });
});
