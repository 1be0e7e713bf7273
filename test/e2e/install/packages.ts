import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { programVersion } from '../../../src/base/version.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Ran, runProcess } from '../../run-process.ts';

export const checkout = join(import.meta.dirname, '..', '..', '..');
const arch = process.arch === 'arm64' ? 'arm64' : 'amd64';
const execute = promisify(execFile);

/** Makes a package of this build in `dir`. With another version, all of its chunks have other names, too. */
export async function makePackage(
  dir: string,
  format: 'deb' | 'tar',
  version = programVersion,
): Promise<string> {
  const tree = join(dir, `tree-${format}-${version}`);
  await execute(join(checkout, 'packaging', 'stage.sh'), [tree]);
  if (version !== programVersion) changeVersion(tree, version);
  const env = { ...process.env, PACKAGE_FORMATS: format, PACKAGE_LEVEL: '1' };
  return (await execute(join(tree, 'packaging', 'build.sh'), [dir, arch], { env })).stdout.trim();
}

function changeVersion(tree: string, version: string): void {
  const files = readdirSync(join(tree, 'dist'), { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name))
    .filter((path) => !path.endsWith('.gz'));
  const chunks = new Set(
    files.filter((path) => /\/dist\/.*\//.test(path)).map((path) => basename(path)),
  );
  const renamed = (text: string): string =>
    text.replace(/[\w.-]{9,}\.c?js\b/g, (name) => (chunks.has(name) ? `next-${name}` : name));
  for (const path of [...files, join(tree, 'package.json')]) {
    const text = readFileSync(path, 'utf8').replaceAll(`"${programVersion}"`, `"${version}"`);
    writeFileSync(path, renamed(text.replaceAll(`\`${programVersion}\``, `"${version}"`)));
    renameSync(path, renamed(path));
  }
}

/**
 * Gives a machine its own copy of the system's directories, in memory, without Flotilla and without a way to the
 * systemd of this host.
 */
export function giveOwnSystem(machine: Machine): void {
  const layers = join(machine.dir, 'layers');
  machine.shell(`set -e
    mkdir ${layers}; mount -t tmpfs layers ${layers}; mount -t tmpfs run /run
    for dir in usr etc opt var; do
      mkdir ${layers}/$dir ${layers}/$dir.work
      mount -t overlay -o lowerdir=/$dir,upperdir=${layers}/$dir,workdir=${layers}/$dir.work system /$dir
    done
    rm -rf /usr/local/bin/flotilla /opt/flotilla /usr/lib/flotilla /etc/flotilla /etc/systemd/system/flotilla.service
    rm -f /var/lib/man-db/auto-update
    sed -i /^flotilla:/d /etc/group /etc/gshadow
    cp --remove-destination ${machine.dir}/hosts ${machine.dir}/resolv.conf /etc`);
}

/** Runs a script with the system's PATH, which does not have the checkout. */
export function sh(machine: Machine, script: string): Promise<Ran> {
  const env = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
  return runProcess(() => machine.start(['sh', '-ec', script], { env }), { timeoutMs: 240_000 });
}

/** Its output. Errors: if it fails. */
export async function ok(machine: Machine, script: string): Promise<string> {
  const { code, stdout, stderr } = await sh(machine, script);
  if (code === 0) return stdout.trim();
  throw new Error(
    `${machine.name}: ${script} ended with ${code}\n${stdout}\n${stderr}\n${machine.log(10)}`,
  );
}

/** An sshd with a user who may use sudo. Both pass on the variables that tell the machines of a lab apart. */
export async function serveSsh(machine: Machine, key: string): Promise<void> {
  await ok(
    machine,
    `useradd --password '*' --home-dir / admin
    printf 'Defaults env_keep += "FLOTILLA_*"\\nadmin ALL=NOPASSWD: ALL\\n' >/etc/sudoers.d/admin
    mkdir -p /run/sshd; cp ${key}.pub /etc/ssh/keys
    /usr/sbin/sshd -f /dev/null -E /run/sshd.log -h ${key} -o AuthorizedKeysFile=/etc/ssh/keys \
      -o "SetEnv=$(env | grep ^FLOTILLA_ | tr '\\n' ' ')" </dev/null >/dev/null 2>&1`,
  );
}

/** Lets a machine with its own system log in to those of `serveSsh`. */
export async function trustSsh(machine: Machine, key: string): Promise<void> {
  await ok(
    machine,
    `echo "* $(cat ${key}.pub)" >/etc/ssh/ssh_known_hosts
    printf 'IdentityFile ${key}\\nUserKnownHostsFile /dev/null\\n' >/etc/ssh/ssh_config`,
  );
}
