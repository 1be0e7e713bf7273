/**
 * Something that a node can only do from a certain version on. `make docs` writes these rows into docs/upgrading.md.
 */
export type FeatureRow = {
  /** The first version that has the feature. Only a patch release has a third number. */
  readonly since: `${number}.${number}` | `${number}.${number}.${number}`;
  /** The subject of the sentence "… needs version 0.5". */
  readonly name: string;
  /** Its page in docs/. */
  readonly page?: string;
  /** Which nodes need that version. Any manager can become the leader, so a feature of the leader needs `managers`. */
  readonly needs: 'node' | 'managers' | 'all';
  /** The node that does the work. With `managers`, it needs the version too. */
  readonly node?: string;
  /** What happens until these nodes are upgraded. */
  readonly until: string;
};

const withVolume = 'the node with the volume';
const withPath = 'the node with the path';

/** The features by version, with the newest first. node-version.ts answers questions about them. */
export const features = {
  rememberedLosses: {
    since: '0.7.1',
    name: 'remembering a loss in the schedule of a volume',
    needs: 'node',
    node: withVolume,
    until: 'It ends when the data has grown again.',
  },
  comparedChanges: {
    since: '0.7',
    name: 'stopping a change that hides data or locks an application out',
    page: 'changes.md',
    needs: 'managers',
    node: 'the node with the data',
    until: 'The change goes on.',
  },
  frequentBackups: {
    since: '0.7',
    name: '`backup schedule --every`',
    page: 'backup.md#frequent-backups',
    needs: 'managers',
    until:
      "It is refused. An older leader would remove most of these backups, and can't restore those that share an image.",
  },
  lastCopies: {
    since: '0.7',
    name: 'a last standby copy at a shutdown',
    page: 'standby.md#when-the-node-shuts-down',
    needs: 'managers',
    node: withVolume,
    until:
      'An older node sends none. With an older leader, the node waits 90 seconds for a regular copy, ' +
      'and a copy without the last writes does not wait for the reboot.',
  },
  databaseUpgrades: {
    since: '0.7',
    name: 'upgrading or resetting an added database',
    page: 'databases.md',
    needs: 'managers',
    node: 'the node with the data',
    until: 'It is refused.',
  },
  movedReceipts: {
    since: '0.7',
    name: 'updating the files of a writable path that version 0.5 has moved',
    page: 'project-files.md#writable-paths',
    needs: 'managers',
    node: 'the former and the present node of the path',
    until: 'An edited file needs `compose send` once.',
  },
  trials: {
    since: '0.6',
    name: 'the trial of a new version',
    page: 'trial.md',
    needs: 'managers',
    until: 'An older leader takes no version back after its deployment.',
  },
  uploads: {
    since: '0.6',
    name: '`flotilla deploy`',
    page: 'deploy.md',
    needs: 'managers',
    until: 'It is refused.',
  },
  codeRollback: {
    since: '0.6',
    name: '`flotilla rollback`, and applying an override file that a command has left out',
    page: 'revisions.md#roll-back',
    needs: 'managers',
    until: 'An older leader only has `compose rollback`, and deploys what the command has sent.',
  },
  appOptions: {
    since: '0.6',
    name: 'an option such as `--dir`, `--start-command` or `--with`',
    page: 'init.md',
    needs: 'managers',
    until: 'It is refused, because an older leader would deploy without it.',
  },
  applicationRemoval: {
    since: '0.6',
    name: '`flotilla app rm`',
    page: 'data.md#kept-volumes',
    needs: 'all',
    until: 'It is refused, because an older node may not keep the data.',
  },
  ownData: {
    since: '0.6',
    name: 'looking after data outside volumes, and `volume add`',
    page: 'init.md#data-outside-volumes',
    needs: 'managers',
    node: 'the node of the container',
    until: 'The command is refused. Such data is not reported, and is deleted with its container.',
  },
  failoverTimes: {
    since: '0.6',
    name: '`failover_after` in `x-standby`',
    page: 'standby.md#fail-over-automatically',
    needs: 'all',
    until:
      'A copy takes over after five minutes at the earliest, and its containers stop after 10 s without a leader. ' +
      'An older leader refuses a new deployment with the key.',
  },
  pathFailoverTimes: {
    since: '0.6',
    name: '`failover_after` for a path',
    page: 'standby.md#fail-over-automatically',
    needs: 'managers',
    until: 'It is refused, because an older leader would delete the copy.',
  },
  jointCopies: {
    since: '0.6',
    name: "copying all of an application's volumes at one moment",
    page: 'standby.md#several-volumes',
    needs: 'managers',
    until: 'Volumes are only copied and promoted together if one service mounts them.',
  },
  members: {
    since: '0.6',
    name: 'updating replicas with their own data in turn, and `volume rm --renew`',
    page: 'replicas.md',
    needs: 'managers',
    until:
      'An older leader fails a deployment while a replica is lost, may stop a sound replica, and refuses the command.',
  },
  replicatedDumps: {
    since: '0.6',
    name: '`replicated` in `x-backup`',
    page: 'replicas.md#backups',
    needs: 'managers',
    until:
      "It is refused, because an older leader would save each replica, and can't restore the one dump.",
  },
  placedFiles: {
    since: '0.6',
    name: "keeping a laptop's files with their revision, or deploying more than 8 MiB of files",
    page: 'project-files.md#writable-paths',
    needs: 'all',
    until:
      'A laptop sends its files before the deployment, to the path that they have on the laptop, and a rollback ' +
      "doesn't bring them back.",
  },
  tagVersions: {
    since: '0.6',
    name: 'reading tags as versions',
    page: 'git.md#follow-tags',
    needs: 'managers',
    until: 'An older leader sorts tags as text, so `vue3` is higher than `v2.0`.',
  },
  tagSets: {
    since: '0.6',
    name: 'a pattern of tags with square brackets',
    page: 'git.md#follow-tags',
    needs: 'managers',
    until: 'It is refused, because an older leader would find no tag.',
  },
  recipes: {
    since: '0.6',
    name: 'the name of a recipe in a pushed compose file or in an override file',
    page: 'application-backups.md#databases',
    needs: 'managers',
    until:
      'An older leader or command refuses that file, also after `database add`. ' +
      'What is deployed is still saved as a dump.',
  },
  formerOwners: {
    since: '0.6',
    name: 'restoring the owners of the directories above a path',
    page: 'application-backups.md#owners-and-modes',
    needs: 'managers',
    node: withPath,
    until: 'A backup lacks these owners. An older node creates the directories with mode 755.',
  },
  departingWriters: {
    since: '0.6',
    name: 'waiting for the former writer of data',
    page: 'data.md#data-that-passes-to-another-service',
    needs: 'managers',
    until:
      'An older leader starts the new service while the former one still writes, and refuses no second server.',
  },
  foundDatabases: {
    since: '0.6',
    name: 'recognizing a database by its files on a node',
    page: 'data.md#a-databases-files',
    needs: 'managers',
    node: 'the node with the data',
    until: "Only the image and the mount's target tell a database from other data.",
  },
  trustedLinks: {
    since: '0.6',
    name: "a link to another disk below the top of an application's own directory",
    page: 'data.md#a-path-on-another-disk',
    needs: 'managers',
    node: withPath,
    until: 'An older node refuses the path when the container starts, after the former one has stopped.',
  },
  leftDirectories: {
    since: '0.6',
    name: 'listing and deleting the directory that `down -v` leaves',
    page: 'data.md#kept-volumes',
    needs: 'managers',
    node: withPath,
    until: 'The directory stays, and has to be deleted by hand.',
  },
  filledPreviews: {
    since: '0.6',
    name: "filling a preview's writable paths from its branch",
    page: 'git.md#previews',
    needs: 'managers',
    until: 'An older leader gives the preview empty volumes in their place.',
  },
  pathStandby: {
    since: '0.5',
    name: 'a standby copy of a path',
    page: 'standby.md',
    needs: 'managers',
    node: 'both nodes',
    until: 'The path is not protected, because an older leader deletes its copy.',
  },
  pathMoves: {
    since: '0.5',
    name: 'moving a path',
    page: 'data.md#moving-data',
    needs: 'node',
    node: 'both nodes',
    until: 'The move is refused.',
  },
  systemPaths: {
    since: '0.5',
    name: 'leaving paths of the system alone in a restore',
    page: 'application-backups.md#paths-of-the-system',
    needs: 'node',
    node: withPath,
    until: 'The restore is refused. With an older leader and node, it replaces the path.',
  },
  dataChecks: {
    since: '0.5',
    name: 'checking the data of a backup or a restore',
    page: 'application-backups.md',
    needs: 'node',
    node: 'the node with the data',
    until: 'Nothing warns about data that is left out or shared, and kept paths have no size.',
  },
  restoredProjectFiles: {
    since: '0.5',
    name: "restoring the project's own files",
    page: 'application-backups.md',
    needs: 'node',
    node: withPath,
    until: 'A restore only brings back the data.',
  },
  weeklyBackups: {
    since: '0.5',
    name: 'keeping a weekly backup of a volume',
    page: 'backup.md',
    needs: 'node',
    node: withVolume,
    until: 'Only the newest backups are kept.',
  },
  olderDisks: {
    since: '0.5',
    name: 'the protection from a node whose disk has gone back in time',
    needs: 'managers',
    until: 'An old disk can bring back old versions.',
  },
  awaitedMigrations: {
    since: '0.5',
    name: 'waiting for a migration whose node is down',
    needs: 'managers',
    until: 'The migration may start a second time.',
  },
  keptRenewedVolumes: {
    since: '0.5',
    name: 'keeping the files of a volume after `up -V`',
    page: 'data.md#kept-volumes',
    needs: 'node',
    node: withVolume,
    until: 'The files are deleted at once.',
  },
  ownDirectories: {
    since: '0.5',
    name: 'a writable path of the project without a permit',
    page: 'project-files.md#writable-paths',
    needs: 'all',
    until: 'A deployer or a push needs a permit for such a path.',
  },
  overrideFiles: {
    since: '0.5',
    name: 'an override file',
    page: 'override.md',
    needs: 'all',
    until: 'An older node deploys without it.',
  },
  followedTags: {
    since: '0.5',
    name: 'following tags',
    page: 'git.md#follow-tags',
    needs: 'managers',
    until: '`--tags` is refused, because an older leader would deploy the default branch.',
  },
  dnsRecords: {
    since: '0.5',
    name: 'keeping DNS records',
    page: 'dns-records.md',
    needs: 'managers',
    until: 'The records stay as they are while an older manager leads.',
  },
  routeChanges: {
    since: '0.5',
    name: 'sending a node only the changes of a route',
    needs: 'node',
    node: 'that node',
    until: 'The node gets the whole route each time.',
  },
  viewerSecrecy: {
    since: '0.5',
    name: 'hiding changed values from viewers, and recording who owns a volume',
    page: 'users.md#what-belongs-to-an-application',
    needs: 'managers',
    until: 'An older manager has both security faults that the changelog of 0.5.0 names.',
  },

  emptiedStandby: {
    since: '0.4',
    name: 'keeping the standby copy of an emptied volume',
    page: 'standby.md#when-a-volume-is-emptied',
    needs: 'managers',
    node: withVolume,
    until: 'The next copy may replace the good one.',
  },
  shrunkBackups: {
    since: '0.4',
    name: 'the alarm for a backup that has shrunk',
    page: 'backup.md#when-data-seems-to-be-lost',
    needs: 'managers',
    node: withVolume,
    until: 'There may be no alarm.',
  },
  readBack: {
    since: '0.4',
    name: 'reading backups back',
    page: 'backup.md#reading-backups-back',
    needs: 'node',
    node: 'the node that makes the backup',
    until: 'The repository is not checked.',
  },
  publishedExec: {
    since: '0.4',
    name: '`exec` or `run` through the published address',
    page: 'users.md#publish-the-web-ui',
    needs: 'managers',
    node: "the user's own machine",
    until: 'The command fails.',
  },
  keptVolumes: {
    since: '0.4',
    name: 'keeping the files of a removed volume',
    page: 'data.md#kept-volumes',
    needs: 'node',
    node: withVolume,
    until: 'The files are deleted at once.',
  },
  inheritedHostnames: {
    since: '0.4',
    name: "passing on a container's host name",
    page: 'data.md#host-names',
    needs: 'node',
    node: "the container's node",
    until: 'The new container gets another name.',
  },
  failingRequests: {
    since: '0.4',
    name: 'counting failing requests',
    page: 'status.md#failing-requests',
    needs: 'all',
    until: 'The requests that arrive at an older node are not counted.',
  },
  brokenPaths: {
    since: '0.4',
    name: 'noticing a broken path within seconds',
    page: 'cluster-network.md#when-a-path-between-two-nodes-breaks',
    needs: 'node',
    node: 'both nodes',
    until:
      'An older node counts as reachable until WireGuard has had no handshake with it for three minutes.',
  },
  addressChanges: {
    since: '0.4',
    name: "changing a manager's address",
    needs: 'managers',
    until: 'The change is refused, because an older manager only tries the former address.',
  },

  notifications: {
    since: '0.3',
    name: 'a notification',
    page: 'notifications.md',
    needs: 'managers',
    until: 'An older leader sends no messages.',
  },
  restartGrace: {
    since: '0.3',
    name: 'the grace of 30 seconds for a daemon that restarts',
    page: 'cluster.md#restart-a-daemon',
    needs: 'managers',
    until: 'The node counts as down after a few seconds.',
  },
  atomicDeployments: {
    since: '0.3',
    name: 'an atomic deployment',
    page: 'revisions.md#atomic-deployments',
    needs: 'managers',
    until: 'An older leader does not take the whole application back.',
  },
  publishedUi: {
    since: '0.3',
    name: 'a published web UI',
    page: 'users.md#publish-the-web-ui',
    needs: 'managers',
    until: 'A node of 0.2 answers with status 503. Upgrade the managers before you publish it.',
  },
  previews: {
    since: '0.3',
    name: 'a preview',
    page: 'git.md#previews',
    needs: 'managers',
    until: 'Previews keep running, but are not added, updated or removed.',
  },
  jobTimeouts: {
    since: '0.3',
    name: '`x-timeout` of a job',
    page: 'jobs.md',
    needs: 'managers',
    until: 'An older leader lets the job run on.',
  },
  largeKeys: {
    since: '0.3',
    name: 'a signature that Flotilla makes with a P-384 or P-521 key',
    needs: 'node',
    node: 'each node that checks it',
    until: 'An older node refuses the signature.',
  },
  maintenancePage: {
    since: '0.3',
    name: 'the maintenance page',
    needs: 'all',
    until: 'It is refused.',
  },
  keysOf03: {
    since: '0.3',
    name:
      "`ipc: none`, or a route's `password`, `rate_limit`, `headers`, `compress`, `pages`, `dns`, " +
      '`moved_from`, or `allow` for a path',
    needs: 'all',
    until:
      "They are refused. Don't add a node of 0.2 afterwards. As a worker, that node answers protected " +
      'routes with status 403. As the leader, it would drop these routes.',
  },
  concurrentUpdates: {
    since: '0.3',
    name: 'running several `service update` commands at the same time',
    needs: 'managers',
    until: 'One command can undo the change of another.',
  },
  standby: {
    since: '0.3',
    name: 'a standby copy',
    page: 'standby.md',
    needs: 'managers',
    node: 'both nodes',
    until: 'No copies are made while an older manager leads.',
  },
  applicationSchedules: {
    since: '0.3',
    name: 'a schedule for an application or for the store',
    page: 'application-backups.md',
    needs: 'managers',
    until: 'Only the backups of single volumes can be scheduled.',
  },
  shortPauses: {
    since: '0.3',
    name: 'a backup with a short pause',
    needs: 'node',
    node: withVolume,
    until: 'Backups work as in 0.2.0, but no snapshots are removed.',
  },
  nodeReports: {
    since: '0.3',
    name: 'showing all problems in `flotilla status`',
    page: 'status.md',
    needs: 'all',
    until: 'An older node only reports its proxy and its published ports.',
  },
  previousLogs: {
    since: '0.3',
    name: '`logs --previous`',
    needs: 'all',
    until: 'An older node keeps no output of replaced containers.',
  },

  routes: {
    since: '0.2',
    name: 'a route',
    page: 'ingress.md',
    needs: 'managers',
    until: 'A worker of 0.1 has no proxy, and gets no container of a service with routes.',
  },
  autoscaling: {
    since: '0.2',
    name: 'autoscaling',
    page: 'autoscaling.md',
    needs: 'managers',
    until:
      "While any node of 0.1 is up, a service that scales by requests can grow, but doesn't shrink.",
  },
  scheduledJobs: {
    since: '0.2',
    name: 'a scheduled job',
    page: 'jobs.md',
    needs: 'managers',
    until: 'It is refused.',
  },
  users: {
    since: '0.2',
    name: 'the first user',
    page: 'users.md',
    needs: 'managers',
    until:
      'On the socket of a worker of 0.1, a token is not limited to its applications ' +
      "for that node's own containers and images.",
  },
  etcd: {
    since: '0.2',
    name: 'etcd as the store',
    page: 'etcd.md',
    needs: 'managers',
    until: 'A node of 0.1 can be a worker.',
  },
  keysOf02: {
    since: '0.2',
    name: 'a hook, a log driver, a device, or another key that 0.2.0 has added',
    needs: 'managers',
    until: 'These services only run on nodes that have 0.2.0.',
  },
  volumeMoves: {
    since: '0.2',
    name: 'moving a volume',
    page: 'data.md#moving-data',
    needs: 'node',
    node: 'both nodes',
    until: 'The move fails.',
  },
  fencing: {
    since: '0.2',
    name: 'failover with shared storage',
    page: 'data.md#shared-storage',
    needs: 'node',
    node: 'the node of the only writer',
    until: 'The service waits for that node.',
  },
} as const satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof features;
