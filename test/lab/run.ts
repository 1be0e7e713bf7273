// run.ts [NAME | --list]: installs what a lab of labs.ts needs, and runs it. Without a name, it only opens machines.
// FLOTILLA_TEST_MIRROR names a registry that has the images already. Needs root.
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { emptyLab, type LabRow, labs } from './labs.ts';

const root = join(import.meta.dirname, '..', '..');
const needsOfAll = [
  'docker-registry=docker-registry',
  'tini=tini',
  'unshare=util-linux',
  'rsync=rsync',
  'restic=restic',
];

const [name] = process.argv.slice(2);
process.chdir(root);
if (name === '--list')
  for (const one of Object.keys(labs).sort()) console.log(`lab-${one.padEnd(12)}${labs[one].help}`);
else if (name === undefined || Object.hasOwn(labs, name))
  run(name === undefined ? emptyLab : labs[name]);
else {
  console.error(`there is no lab-${name}; \`make labs\` lists the labs`);
  process.exit(2);
}

/** Replaces this process, so that Ctrl-C reaches the lab, which then removes its machines. */
function run(lab: LabRow): never {
  const env = { ...process.env };
  if ('tests' in lab) {
    const args = [lab.tests, '--reporter=verbose', '-t', env['ONLY'] ?? ''];
    return process.execve('scripts/e2e.sh', ['scripts/e2e.sh', ...args], {
      ...env,
      [lab.variable]: 'all',
    });
  }
  prepare('packaging/dependencies.sh');
  prepare(
    'scripts/need.sh',
    ...needsOfAll,
    ...(lab.needs ?? []),
    ...(lab.hasFakeClock ? ['faketime=faketime'] : []),
  );
  const args = [env['FLOTILLA_TEST_MIRROR'] || ownMirror(lab), ...(lab.args?.(env) ?? [])];
  if (lab.hasFakeClock)
    args.push(/.*libfaketimeMT\.so.*/.exec(outputOf('dpkg', '-L', 'libfaketime'))?.[0] ?? '');
  return process.execve(process.execPath, ['node', join('test/lab', lab.script), ...args], env);
}

function ownMirror({ images = [] }: LabRow): string {
  prepare(process.execPath, 'examples/images/build.ts');
  if (images.length > 0) prepare(process.execPath, 'examples/images/build.ts', ...images);
  return outputOf('examples/images/registry.sh', 'url');
}

/** Runs a command with its output on standard error, and ends this process if it fails. */
function prepare(program: string, ...args: string[]): void {
  const { status } = spawnSync(program, args, { stdio: [0, 2, 2] });
  if (status !== 0) process.exit(status ?? 1);
}

function outputOf(program: string, ...args: string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).trim();
}
