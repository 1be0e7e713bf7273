import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { settledLeaks, takeTraces } from '../leak-check.ts';
import { dropRoots, newId, newRoots, openTestEngine, specOf } from './setup.ts';

test.for(['crun', 'runc'])(
  'killing a daemon with %s stops no container; the next one adopts running, exited and created ones',
  async (runtime) => {
    const roots = newRoots();
    const scope = [roots.dataRoot, roots.cgroupParent];
    const before = takeTraces(scope);
    const [running = '', ending = '', waiting = ''] = [newId(), newId(), newId()];
    const child = spawnSync(
      process.execPath,
      [
        join(import.meta.dirname, 'adopt-child.ts'),
        roots.dataRoot,
        roots.runRoot,
        roots.cgroupParent,
        running,
        ending,
        waiting,
      ],
      { encoding: 'utf8', timeout: 60_000, env: { ...process.env, FLOTILLA_RUNTIME: runtime } },
    );
    expect(child.signal, child.stderr).toBe('SIGKILL');
    const deadline = performance.now() + 20_000;
    while (!existsSync(join(roots.runRoot, 'exits', ending)) && performance.now() < deadline)
      await new Promise((resolve) => setTimeout(resolve, 10));
    const state: unknown = JSON.parse(
      readFileSync(join(roots.dataRoot, 'containers', running, 'state.json'), 'utf8'),
    );
    const startedMs = Number(readFileSync(join(roots.runRoot, 'bundles', running, 'started'), 'utf8'));

    const engine = await openTestEngine(roots);
    const info = engine.containers.get(running);
    expect(info).toMatchObject({ state: 'running', health: 'healthy', startedMs });
    expect(state).toMatchObject({ run: { pid: info?.pid } });
    expect(engine.containers.get(ending)).toMatchObject({ state: 'exited', exitCode: 9 });
    const lines: string[] = [];
    for await (const line of engine.containers.logs(ending, {
      follow: true,
      tailLines: null,
      sinceMs: null,
      untilMs: null,
    }))
      lines.push(line.text);
    expect(lines).toEqual(['before', 'after']);
    expect(engine.containers.get(waiting)?.state).toBe('created');
    expect((await engine.containers.start(waiting)).state).toBe('running');

    // The probe continues after the daemon was replaced.
    const known = engine.containers.get(running)?.healthLog.length ?? 0;
    while (
      (engine.containers.get(running)?.healthLog.length ?? 0) <= known &&
      performance.now() < deadline
    )
      await new Promise((resolve) => setTimeout(resolve, 10));
    expect(engine.containers.get(running)?.healthLog.length).toBeGreaterThan(known);
    expect(engine.containers.get(running)?.healthLog.at(-1)).toMatchObject({ exitCode: 0 });

    for (const id of [running, ending, waiting])
      await engine.containers.remove(id, { force: true, volumes: true });
    await engine.containers.close();
    expect(await settledLeaks(before, scope, /cgroups: \S*\/flotilla-e2e-\w+$|descriptors/)).toEqual([]);
    dropRoots(roots);
  },
);

test('after a reboot, containers that were running are exited, and can be started again', async () => {
  const roots = newRoots();
  const id = newId();
  spawnSync(
    process.execPath,
    [join(import.meta.dirname, 'adopt-child.ts'), roots.dataRoot, roots.runRoot, roots.cgroupParent, id],
    { encoding: 'utf8', timeout: 60_000 },
  );
  // Simulates a reboot: there is a new boot ID, and no processes are left.
  const pid = Number(readFileSync(join(roots.runRoot, 'bundles', id, 'conmon.pid'), 'utf8'));
  process.kill(Number(readFileSync(join(roots.runRoot, 'bundles', id, 'pid'), 'utf8')), 'SIGKILL');
  const deadline = performance.now() + 10_000;
  while (existsSync(`/proc/${pid}`) && performance.now() < deadline)
    await new Promise((resolve) => setTimeout(resolve, 5));
  const { rmSync } = await import('node:fs');
  rmSync(join(roots.runRoot, 'exits', id), { force: true });
  writeFileSync(join(roots.runRoot, 'boot'), 'another-boot');
  const path = join(roots.dataRoot, 'containers', id, 'state.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace(/"bootId":"[^"]*"/, '"bootId":"another-boot"'));

  const engine = await openTestEngine(roots);
  expect(engine.containers.get(id)).toMatchObject({ state: 'exited', exitCode: 255, pid: null });
  expect((await engine.containers.start(id)).state).toBe('running');
  await engine.containers.remove(id, { force: true, volumes: true });
  await engine.containers.close();
  dropRoots(roots);
});

test('closing the engine waits until runs that have ended are cleared', async () => {
  const roots = newRoots();
  const engine = await openTestEngine(roots);
  const id = newId();
  await engine.containers.create(id, specOf());
  await engine.containers.start(id);
  await engine.containers.stop(id, { graceMs: 0 });
  await engine.containers.close();
  expect(existsSync(join(roots.runRoot, 'bundles', id))).toBe(false);
  const next = await openTestEngine(roots);
  await next.containers.remove(id, { force: true, volumes: true });
  await next.containers.close();
  dropRoots(roots);
});

test('a container with a damaged definition is removed, and its volumes are kept for its replacement', async () => {
  const roots = newRoots();
  const labels = { 'io.flotilla.slot': 'service/1' };
  const anonymous = {
    kind: 'volume',
    volumeName: '',
    target: '/data',
    readOnly: false,
    noCopy: false,
    subpath: null,
  } as const;
  const spec = specOf({
    name: 'damaged',
    command: ['sh', '-c', 'cat /data/file || echo precious > /data/file'],
    mounts: [anonymous],
    labels,
  });
  const run = async (
    engine: Awaited<ReturnType<typeof openTestEngine>>,
    id: string,
  ): Promise<string[]> => {
    await engine.containers.create(id, spec);
    const ended = new Promise<void>((resolve) =>
      engine.containers.onEvent((event) => event.kind === 'exited' && resolve()),
    );
    await engine.containers.start(id);
    await ended;
    const lines: string[] = [];
    const options = { follow: false, tailLines: null, sinceMs: null, untilMs: null };
    for await (const line of engine.containers.logs(id, options))
      if (line.stream === 'stdout') lines.push(line.text);
    return lines;
  };
  const [first, second] = [newId(), newId()];
  const engine = await openTestEngine(roots);
  expect(await run(engine, first)).toEqual([]);
  await engine.containers.close();
  writeFileSync(join(roots.dataRoot, 'containers', first, 'spec.json'), '{"name": "dama');

  const next = await openTestEngine(roots);
  expect(next.containers.get(first)).toBeNull();
  expect(await run(next, second)).toEqual(['precious']);
  await next.containers.remove(second, { force: true, volumes: true });
  await next.containers.close();
  dropRoots(roots);
});
