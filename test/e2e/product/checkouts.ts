import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

export const idle = 'image: busybox, stop_signal: KILL, command: sleep 1d';
export const server = (text: string) =>
  `image: busybox, stop_signal: KILL, command: [sh, -c, 'echo ${text} >/home/index.html; exec httpd -f -h /home']`;

export const page = (address: string) =>
  fetch(`http://${address}`).then(
    (one) => one.text(),
    () => 'closed',
  );

/** Gives a file of tests a world, and takes its applications down at the end. */
export function useCheckouts(take: (world: World) => void) {
  let world: World;
  useWorld((made) => take((world = made)), 180_000);
  const used: string[] = [];
  afterAll(async () => {
    for (const name of used.reverse()) await world.run(`compose -p ${name} down -v -t 0`.split(' '));
  }, 120_000);

  /** A directory with these files, in which commands run for an application. */
  function checkout(name: string, files: Record<string, string>) {
    used.push(name);
    const cwd = world.project(files);
    const options = { cwd, env: { COMPOSE_PROJECT_NAME: name } };
    const run = async (line: string) => {
      const { code, stdout, stderr } = await world.run(line.split(' '), options);
      return { code, output: stdout + stderr };
    };
    return {
      cwd,
      run,
      ok: async (line: string) => {
        const { code, output } = await run(line);
        expect(code, output).toBe(0);
        return output.trim();
      },
      write: (text: string, file = 'compose.yaml') => writeFileSync(join(cwd, file), text),
    };
  }
  const idOf = async (name: string) =>
    (await world.run(['ps', '-q', '--filter', `name=${name}$`])).stdout.trim();
  return { checkout, idOf, used };
}
