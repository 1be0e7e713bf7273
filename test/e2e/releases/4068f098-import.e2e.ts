import { expect, test } from 'vitest';
import { hasPeers } from '../../bench/peers/docker.ts';
import { installDocker } from '../../lab/docker.ts';
import { type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

let lab: ReleaseLab;
useRelease('4068f098', 1, (opened) => void (lab = opened));

const file = `
services:
  app: { image: busybox, command: sleep 1d, stop_signal: KILL, restart: always, volumes: [db:/db] }
volumes: { db: {} }
`;

test('imports that the release has not finished can be finished and undone', async ({ skip }) => {
  skip(!hasPeers, 'PEERS names no scripts for Docker');
  const [machine] = lab.machines;
  const old = lab.oldOn(machine);
  const docker = await installDocker(machine);
  const slow = { timeoutMs: 300_000 };
  writeFiles(machine, { 'blog/compose.yaml': file, 'wiki/compose.yaml': file });
  for (const name of ['blog', 'wiki']) {
    await docker.ok(['compose', 'up', '-d'], { cwd: `${machine.dir}/${name}` });
    await docker.ok(['exec', `${name}-app-1`, 'sh', '-c', 'echo docker >/db/rows']);
    await old.ok(['import-docker', name], slow);
    await old.ok(['exec', `${name}-app-1`, 'sh', '-c', 'echo flotilla >>/db/rows']);
  }

  await upgrade(machine);
  await old.ok(['import-docker', '--finish', 'blog'], slow);
  await machine.ok(['import-docker', '--undo', 'wiki'], slow);
  expect(await machine.ok(['exec', 'blog-app-1', 'cat', '/db/rows'])).toBe('docker\nflotilla\n');
  expect(await docker.ok(['exec', 'wiki-app-1', 'cat', '/db/rows'])).toBe('docker\nflotilla\n');
  expect(await docker.ok(['ps', '--format', '{{.Names}}'])).toBe('wiki-app-1\n');
  expect(await machine.ok(['ps', '--format', '{{.Names}}'])).toBe('blog-app-1\n');
}, 900_000);
