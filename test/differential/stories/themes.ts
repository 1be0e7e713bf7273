export type EditName =
  | 'variable'
  | 'content'
  | 'breakage'
  | 'handOver'
  | 'addition'
  | 'renaming'
  | 'removal'
  | 'declaration'
  | 'key';

/**
 * What a story mostly draws. A fault needs several steps about the same thing, which even draws would rarely
 * bring together.
 */
export type Theme = {
  /** Most services have these keys. `job`, `build` and `latest` stand for kinds of services. */
  readonly keys: RegExp;
  readonly edits: readonly EditName[];
  readonly commands: RegExp;
};

export const themes: readonly Theme[] = [
  {
    keys: /job|depends_on|restart$/,
    edits: ['breakage', 'breakage', 'variable'],
    commands: /run|start|stop|rollback/,
  },
  {
    keys: /healthcheck|depends_on|restart$/,
    edits: ['breakage', 'breakage', 'variable'],
    commands: /run|start|kill|rollback/,
  },
  {
    keys: /ports|healthcheck/,
    edits: ['handOver', 'handOver', 'renaming', 'key'],
    commands: /-P|publish|-p |stop|start/,
  },
  {
    keys: /networks/,
    edits: ['declaration', 'declaration', 'key'],
    commands: /network|run|down|stop|stack rm/,
  },
  {
    keys: /volumes$/,
    edits: ['declaration', 'key', 'renaming', 'removal'],
    commands: /-v|-V|volume|mount|down| rm/,
  },
  { keys: /latest|build/, edits: ['content'], commands: /pull|build|image|rmi|--force|rollback/ },
  {
    keys: /secrets|configs|env_file/,
    edits: ['content', 'content', 'key'],
    commands: /secret|config|restart|run|rollback/,
  },
  { keys: /build|watch/, edits: ['content', 'breakage'], commands: /build|stop|kill/ },
  { keys: /replicas|update_config/, edits: ['variable', 'key'], commands: /scale|replicas|@|rollback/ },
  {
    keys: /profiles|depends_on/,
    edits: ['removal', 'renaming', 'addition', 'key'],
    commands: /orphans|prune|down|profile| rm/,
  },
];
