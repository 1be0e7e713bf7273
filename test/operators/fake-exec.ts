import type { Containers, ExecSession } from '../../src/engine/engine.ts';
import { entriesAt, torn } from './directories.ts';
import type { Machine } from './machine.ts';
import type { Entry } from './memory-files.ts';
import { pick, type World } from './world.ts';

// The commands `dump`, `dump-and-fail` and `load` in a container. They outlive the daemon, and a load is one transaction.

/** The output of a dump only carries the index, and then the word `end`. */
const dumps: (readonly Entry[])[] = [];
const running = new Set<number>();
let pidCount = 0;

export function entriesOfDump(output: string): readonly Entry[] {
  return (output.endsWith(' end') ? dumps[Number.parseInt(output)] : undefined) ?? [torn];
}

export function fakeExec(machine: Machine, world: World): Containers['exec'] {
  const { engine, process } = machine;
  return async (id, options) => {
    const session = await engine.containers.exec(id, options);
    const entries = (await machine.directoriesOf(id))[0]?.entries ?? new Set<Entry>();
    const [pid, containerPid] = [(pidCount += 1), engine.containers.get(id)?.pid];
    const ended = Promise.withResolvers<number>();
    const end = (code: number): void => {
      if (running.delete(pid)) process.handle(() => ended.resolve(code));
    };
    running.add(pid);
    options.signal?.addEventListener('abort', () => end(137));
    if (options.signal?.aborted === true) end(137);
    const later = (run: () => void): void =>
      void world.scheduler.after(pick(world.random, [5, 50, 400]), () =>
        running.has(pid) && engine.containers.get(id)?.pid === containerPid ? run() : end(137),
      );
    let listener: Parameters<ExecSession['onOutput']>[0] | undefined;
    const print = (text: string): void =>
      process.handle(() => void listener?.('stdout', Buffer.from(text)));
    if (options.files === undefined) {
      const index = dumps.push([...entries]) - 1;
      later(() => {
        print(`${index}`);
        later(() => {
          const isFailing = options.argv.join().endsWith('dump-and-fail');
          if (!isFailing) print(' end');
          end(isFailing ? 1 : 0);
        });
      });
    } else {
      const input = await entriesAt(options.files.input);
      if (input.includes(torn)) world.fail('restore', 'a load command reads an incomplete dump');
      later(() => {
        world.detail(`${machine.name} has loaded a dump`);
        entries.clear();
        for (const entry of input) entries.add(entry);
        end(0);
      });
    }
    return {
      ...session,
      onOutput: (given) => (listener = given),
      exitCode: ended.promise,
      pid: () => pid,
    };
  };
}
