import { isWithin } from '../../base/absolute-path.ts';

/** Many programs share these directories. What lies in them, such as /var/log/shop, may be an application's own. */
const sharedDirectories: ReadonlySet<string> = new Set([
  '/',
  ...below('', 'etc home media mnt opt tmp usr var'),
  ...below('/etc', 'default ssl ssl/certs ssl/private'),
  ...below('/usr', 'lib libexec local local/etc local/lib local/share share src'),
  ...below('/var', 'backups cache lib lib/docker lib/docker/volumes local lock log mail opt spool tmp'),
]);

/** These belong to the operating system, with all that is in them. */
const systemTrees: readonly string[] = [
  ...below('', 'bin boot lib lib64 sbin'),
  ...below('/etc', 'fstab group gshadow hostname hosts machine-id passwd resolv.conf shadow sudoers'),
  ...below('/etc', 'apt cron.d crontab docker netplan network pam.d ssh sudoers.d systemd'),
  ...below('/usr', 'bin lib/modules lib/systemd lib64 local/bin local/sbin sbin'),
  ...below('/var/lib', 'apt containerd docker/containers dpkg rpm systemd'),
  ...below('/var/log', 'auth.log journal kern.log messages secure syslog wtmp'),
  '/etc/flotilla',
  '/var/spool/cron',
];

function below(parent: string, names: string): string[] {
  return names.split(' ').map((name) => `${parent}/${name}`);
}

/**
 * Whether a path is the host's own, so that an application that mounts it is only one of its users.
 * In: a clean path, and the home directories of the host's users if they are known.
 */
export function isSystemPath(path: string, homes: readonly string[] = []): boolean {
  return (
    sharedDirectories.has(path) ||
    systemTrees.some((tree) => isWithin(tree, path)) ||
    ['/root', ...homes].some((home) => path === home || isWithin(`${home}/.ssh`, path))
  );
}
