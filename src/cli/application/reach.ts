/**
 * Which machine a command means if no option or variable names one:
 * - `link`: the server of the checkout
 * - `names`: that server for a service, but possibly this machine for a container
 * - `context`: the current context, as in Docker
 * - `machine`: the same, but it concerns the machine where it is typed, so advice says where that is
 */
export type Reach = 'link' | 'names' | 'context' | 'machine';

const commandsByReach: readonly (readonly [Reach, string])[] = [
  [
    'link',
    'app, audit, backup, database, deploy, domain, env, git, ingress, job, node, notify, override, permit, ' +
      'rollback, service, silence, status, ui, user, why, ' +
      'swarm init, swarm join-token, swarm unlock, swarm update, swarm upgrade, volume accept-loss, volume add, ' +
      'volume backup, volume kept, volume move, volume promote, volume put-back, volume restore, volume standby',
  ],
  ['names', 'exec, logs, restart'],
  [
    'machine',
    'completion, context, daemon, doctor, import-docker, init, login, rootless, run, setup, store, system, version, ' +
      'builder prune, image prune, swarm access-token, swarm join, swarm leave, swarm set-address, swarm set-store',
  ],
];

/** In: the first two words of a command. */
export function reachOf(name: string, verb: string = ''): Reach {
  const isMeant = (command: string): boolean => command === name || command === `${name} ${verb}`;
  return commandsByReach.find(([, commands]) => commands.split(', ').some(isMeant))?.[0] ?? 'context';
}

/** Whether any manager of the cluster can answer a command. The others may mean the very node of their context. */
export function isForAnyManager(name: string): boolean {
  return 'app database deploy domain env git logs override permit rollback status why'
    .split(' ')
    .includes(name);
}
