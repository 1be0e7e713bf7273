import { join } from 'node:path';
import Dockerode from 'dockerode';
import { expect, onTestFinished, test } from 'vitest';
import { makeWorld } from '../product/world.ts';

// All these calls send an upgrade request with a body.
test('`exec` and `run` get their options and their input, also through the API of Docker', async () => {
  const world = await makeWorld();
  onTestFinished(() => world.close(), 60_000);
  await world.ok(['run', '-d', '--name', 'box', '--stop-signal', 'KILL', 'busybox', 'sleep', '600']);

  const input = new Uint8Array(4_000_000);
  expect((await world.ok(['exec', '-i', 'box', 'wc', '-c'], { input })).stdout).toBe('4000000\n');
  // Such a body is still on its way when the daemon gets the request.
  const large = ['A', 'B', 'C'].flatMap((name) => ['-e', `${name}=${'x'.repeat(100_000)}`]);
  const counted = await world.ok(['exec', '-i', ...large, 'box', 'sh', '-c', 'echo ${#C}; wc -c'], {
    input,
  });
  expect(counted.stdout).toBe('100000\n4000000\n');
  const ran = await world.run(['run', '--rm', 'busybox', 'sh', '-c', 'echo hi; exit 3']);
  expect(ran).toMatchObject({ code: 3, stdout: 'hi\n' });

  const docker = new Dockerode({ socketPath: join(world.dir, 'run', 'docker.sock') });
  const exec = await docker
    .getContainer('box')
    .exec({ Cmd: ['head', '-n1'], AttachStdin: true, AttachStdout: true });
  const stream = await exec.start({ hijack: true, stdin: true });
  stream.write('echoed\n');
  expect(Buffer.concat(await Array.fromAsync(stream)).toString()).toContain('echoed\n');
  await world.ok(['rm', '-f', 'box']);
}, 300_000);
