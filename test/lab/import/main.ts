import { installDocker } from '../docker.ts';
import { openLab } from '../lab.ts';
import { cuts } from './cuts.ts';
import { scenes } from './scenes.ts';

// `make lab-import`: each scene gets new machines, and the real Docker. VERBOSE=1 shows what the command prints.
const [mirror = null, only = ''] = process.argv.slice(2);
const all = { ...scenes, ...cuts };

for (const name of only === '' ? Object.keys(all) : only.split(',')) {
  const scene = all[name];
  if (scene === undefined)
    throw new Error(`no scene ${name}; there are: ${Object.keys(all).join(', ')}`);
  const lab = await openLab({ nodes: scene.nodes ?? 1, mirror });
  const machine = lab.machines.at(-1)!;
  try {
    await scene.run({ lab, machine, docker: await installDocker(machine, scene.flags) });
    console.log(`passed: ${name}`);
  } catch (error) {
    console.log(`FAILED: ${name}\n${(error as Error).stack}\n${machine.log(8)}`);
    process.exitCode = 1;
  } finally {
    await lab.close();
  }
}
