export type EditName =
  | 'variable'
  | 'content'
  | 'handOver'
  | 'addition'
  | 'renaming'
  | 'removal'
  | 'declaration'
  | 'key';

export type EpisodeName =
  | 'release'
  | 'newImage'
  | 'failure'
  | 'newDependency'
  | 'undo'
  | 'pause'
  | 'turns'
  | 'hostNetwork'
  | 'adoption'
  | 'blueGreen'
  | 'slowBuild'
  | 'failedRun'
  | 'cancelledRun'
  | 'reservations'
  | 'move'
  | 'foreground'
  | 'rehearsal'
  | 'accident'
  | 'command';

export type StackEpisodeName = 'pipeline' | 'expiredLogin';

/**
 * What a story mostly draws. A fault needs several steps about the same thing, which even draws would rarely
 * bring together.
 */
export type Theme = {
  /** Most services have these keys. `migration`, `tests`, `build` and `latest` stand for kinds of services. */
  readonly keys: RegExp;
  readonly episodes: readonly (EpisodeName | StackEpisodeName)[];
  readonly edits: readonly EditName[];
  readonly commands: RegExp;
};

const ports: Theme = {
  keys: /ports|healthcheck/,
  episodes: ['release', 'release', 'release', 'hostNetwork'],
  edits: ['handOver', 'key'],
  commands: /-P|publish|-p |stop|start/,
};
const networks: Theme = {
  keys: /networks/,
  episodes: ['release', 'release', 'command', 'move'],
  edits: ['declaration', 'declaration', 'key'],
  commands: /network|run|down|stop|stack rm/,
};
const volumes: Theme = {
  keys: /volumes$/,
  episodes: ['release', 'pause', 'command', 'failedRun'],
  edits: ['declaration', 'key', 'renaming', 'removal'],
  commands: /-v|-V|volume|mount/,
};
const images: Theme = {
  keys: /latest|build/,
  episodes: ['release', 'release', 'command', 'newImage'],
  edits: ['content'],
  commands: /pull|push|build|image|rmi|--force|rollback|scale/,
};
const files: Theme = {
  keys: /secrets|configs/,
  episodes: ['release', 'undo', 'undo', 'command'],
  edits: ['content', 'content', 'content', 'key'],
  commands: /secret|config|restart|run|cp|exec/,
};
const replicas: Theme = {
  keys: /replicas|update_config/,
  episodes: ['release', 'undo', 'command', 'command'],
  edits: ['variable', 'key'],
  commands: /scale|replicas|@/,
};
const migrations: Theme = {
  keys: /migration|depends_on|restart$/,
  episodes: ['failure', 'failure', 'release', 'command'],
  edits: ['variable'],
  commands: /run|start|stop|rollback|@/,
};
const health: Theme = {
  keys: /tests|healthcheck|depends_on|restart$/,
  episodes: ['failure', 'failure', 'newDependency', 'command', 'accident'],
  edits: ['variable'],
  commands: /run|start|kill|rollback|exit/,
};

const common = [ports, networks, volumes, images, files, replicas, migrations, health];

export const themes: Readonly<Record<'compose' | 'swarm', readonly Theme[]>> = {
  compose: [
    ...common,
    {
      keys: /build|watch/,
      episodes: ['foreground', 'release'],
      edits: ['content'],
      commands: /build|stop|kill/,
    },
    {
      keys: /profiles|volumes$/,
      episodes: ['pause', 'pause', 'release', 'command'],
      edits: ['removal', 'renaming', 'addition', 'key'],
      commands: /orphans|prune|^compose down -v(?:,|$)/,
    },
    {
      keys: /ports|restart$/,
      episodes: ['turns', 'move'],
      edits: ['variable', 'key'],
      commands: /stop|start/,
    },
  ],
  swarm: [
    ...common,
    { ...images, episodes: ['pipeline', 'pipeline', 'expiredLogin', 'release'] },
    {
      keys: /depends_on/,
      episodes: ['command', 'command', 'release', 'accident'],
      edits: ['content', 'variable'],
      commands: /^compose/,
    },
    {
      keys: /user|hostname|extra_hosts|limits|^init/,
      episodes: ['undo', 'undo', 'command'],
      edits: ['variable', 'key'],
      commands: /^service (?:update|create|scale)/,
    },
  ],
};
