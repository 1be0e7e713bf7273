import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '../../src/api/client.ts';
import { shareImages } from '../../src/api/image-transfers.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { admit } from '../lab/admit.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import {
  type Bench,
  type BenchContext,
  type BenchLine,
  line,
  median,
  peakMb,
  program,
  secondsOf,
} from './harness.ts';
import { writeFiles } from './sample-files.ts';
import { daemonPid } from './scale/large-cluster.ts';
import { memoryLine } from './transfer-memory.ts';

/**
 * A manager has built an image of 300 MB, and copies it to the other two, as `up` does. For comparison, these two load
 * the same image at the same time, from a file that `save` has written beforehand.
 */
async function measure({ runs }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const lab = cleanup.adopt(await openLab({ nodes: 3, mirror: null, program }), (one) => one.close());
  const [builder, ...others] = lab.machines as [Machine, ...Machine[]];
  await builder.ok(['swarm', 'init']);
  for (const one of others) await admit(builder, one, 'manager');
  const client = createClient(
    httpTransport({ socketPath: builder.pathOnHost(join(builder.dir, 'run/flotilla.sock')) }),
  );
  const [context, archive] = [join(builder.dir, 'context'), join(builder.dir, 'image.tar')];
  writeFiles(join(context, 'files'), { count: 3_000, eachBytes: 100_000 });
  const onOthers = (args: readonly string[]): Promise<unknown> =>
    Promise.all(others.map((one) => one.ok(args)));
  const removeCopies = async (name: string): Promise<void> => {
    await onOthers(['image', 'rm', name]);
    await onOthers(['image', 'prune', '--force']);
    builder.shell(`sync -f ${builder.dir}`);
  };
  const seconds = { copy: [] as number[], load: [] as number[] };
  let peaksMb: number[] = [];
  for (let run = 0; run < runs / 2; run += 1) {
    const name = `large:${run}`;
    writeFileSync(join(context, 'Dockerfile'), `FROM scratch\nCOPY files /${run}\n`);
    await builder.ok(['build', '-q', '-t', name, context]);
    seconds.copy.push(
      await secondsOf(() => Array.fromAsync(client.events(shareImages, { body: { names: [name] } }))),
    );
    peaksMb = lab.machines.map((one) => peakMb(daemonPid(one)));
    await builder.ok(['save', '-o', archive, name]);
    await removeCopies(name);
    seconds.load.push(await secondsOf(() => onOthers(['load', '-i', archive])));
    await removeCopies(name);
  }
  return [
    line({
      name: 'image-copy: 300 MB to two other nodes',
      unit: 's',
      ours: median(seconds.copy),
      peer: median(seconds.load),
      peerName: 'load on both',
      bar: '<= 1.5',
    }),
    memoryLine('image-copy', peaksMb),
  ];
}

export const benches: readonly Bench[] = [{ name: 'image-copy', needsRoot: true, run: measure }];
