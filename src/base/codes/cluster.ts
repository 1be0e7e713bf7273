/** Codes of the room `cluster`: code → what it means. */
export const clusterCodes = {
  CLUSTER_KEY_REFUSED: 'This version does not support a key, or its value.',
  CLUSTER_KEY_UNHEEDED:
    'A key of the file is ignored in this version; the application runs without it (warning).',
  CLUSTER_KEY_BOUND: 'A key pins its service to one node of the cluster (warning).',
  CLUSTER_DEPLOYMENT_REFUSED: 'The application was refused for the reasons listed; nothing was changed.',
  CLUSTER_SERVICE_NOT_FOUND: 'The application has no such service.',
  CLUSTER_SERVICE_RUNNING: 'The service has running containers, which were not removed.',
  CLUSTER_JOB_NOT_FOUND: 'No job with this name is deployed.',
  CLUSTER_JOB_REFUSED: "The job can't be started this way, or a run of it is in progress.",
  CLUSTER_RUN_FAILED: 'A run of a job or of a scheduled backup has failed.',
  CLUSTER_BACKUP_NOT_FOUND: 'There is no backup schedule or storage with this name.',
  CLUSTER_BACKUP_ABANDONED:
    'A warning: no service mounts the volume of a backup schedule, or data has lost its only schedule.',
  CLUSTER_BACKUP_REFUSED: 'The backup schedule or storage is invalid or in use; nothing was changed.',
  CLUSTER_PROJECT_NOT_FOUND: 'There is no application with this name.',
  CLUSTER_REVISION_CHANGED: 'Someone else has deployed the application since its source was read.',
  CLUSTER_REVISION_NOT_FOUND: 'The application never had this revision, or it is no longer stored.',
  CLUSTER_NETWORK_NOT_FOUND: 'An external network does not exist.',
  CLUSTER_VOLUME_NOT_FOUND: 'An external volume does not exist.',
  CLUSTER_DISCONNECTED:
    'A warning: stopped containers were on a network that was removed. They start without that network.',
  CLUSTER_NETWORK_IN_USE: 'Containers use the network. Either it stays as it is, or they are replaced.',
  CLUSTER_VOLUME_IN_USE: 'Containers use the volume, so it is kept (a warning with `down`).',
  CLUSTER_VOLUME_DIVERGED:
    'A volume already exists with a different definition; it is kept unchanged because it may hold data.',
  CLUSTER_DATA_IN_USE: 'The secret or config is used by a service.',
  CLUSTER_DATA_IMMUTABLE: 'The content of a secret or config never changes: create another one.',
  CLUSTER_VERSION_OUTDATED: 'The object has changed since the client has read it; nothing was changed.',
  CLUSTER_DATA_TOO_LARGE: 'The secret or config is empty or too large.',
  CLUSTER_DATA_LOST: 'A removed node had data that can be restored.',
  CLUSTER_FILES_ELSEWHERE:
    'A mounted path has files on a node other than the one that the service gets (warning).',
  CLUSTER_FILES_NOT_PLACED: 'A node did not get the files of a revision.',
  CLUSTER_DATABASE_PUBLIC: 'A warning that a database is published on all addresses.',
  CLUSTER_DATABASE_VERSION:
    "PostgreSQL would start on the files of another major version, which it can't read.",
  CLUSTER_DATA_HIDDEN:
    'A change would take a service back to older data, or remove the only service with some data.',
  CLUSTER_LOCKED_OUT: 'A change would give a service a password that its database rejects.',
  CLUSTER_DATA_LEFT_BEHIND:
    'A service would start without the data that it had; a warning if that seems to be intended.',
  CLUSTER_DATA_MOUNTED: "The data can't be forgotten while a container has it.",
  CLUSTER_DATA_UNKNOWN: 'The node has no data with this name.',
  CLUSTER_SECRET_NOT_FOUND: 'A secret does not exist, or its content was not given.',
  CLUSTER_CONFIG_NOT_FOUND: 'A config does not exist, or its content was not given.',
  CLUSTER_CANNOT_CONNECT: "The container can't be connected to the network, or disconnected from it.",
  CLUSTER_NAME_IN_USE: 'Another container or network already uses this name.',
  CLUSTER_NAME_INVALID: 'The name has characters that are not allowed.',
  CLUSTER_SCALE_REFUSED: "The service can't have this many containers.",
  CLUSTER_ONE_ARCHITECTURE:
    "A service's image can't run on the nodes with another architecture (warning).",
  CLUSTER_SEVERAL_WRITERS: 'Several containers write to the same volume or path.',
  CLUSTER_GUESTS_REPLACED:
    'Containers that another tool has created for the application are replaced (warning).',
  CLUSTER_ORPHANS: 'The application has containers of services that are no longer in its compose file.',
  CLUSTER_NOTHING_TO_REMOVE: 'The application has nothing to remove (warning).',
  CLUSTER_SUBNET_OVERLAP: 'The requested subnet overlaps another one.',
  CLUSTER_SUBNET_INVALID: "The requested subnet, gateway or IP range can't be used.",
  CLUSTER_ADDRESS_IN_USE: 'The requested address belongs to another container.',
  CLUSTER_ADDRESS_INVALID: "The requested address is not in the network's subnet.",
  CLUSTER_POOL_EXHAUSTED: 'No address or subnet is left.',
  CLUSTER_PORT_IN_USE: 'The published port belongs to another service.',
  CLUSTER_NOT_MOVED: 'The replacement of a container on another node did not become ready.',
  CLUSTER_MOVE_REFUSED: "Data can't be moved to that node, or not at all; the reason is given.",
  CLUSTER_STANDBY_FAILED: "A standby copy of a volume can't be made; the reason is given.",
  CLUSTER_STANDBY_LIMITED:
    'The key `x-standby` has no effect yet, has a drawback in this cluster, or was removed.',
  CLUSTER_PROMOTION_REFUSED: "A volume has no standby copy, or the node of the copy can't take over.",
  CLUSTER_DATA_OUTSIDE_VOLUME: 'A container has written a database or uploads outside of its volumes.',
  CLUSTER_VOLUME_KEPT:
    'The files of a removed volume are kept for a week; ' +
    'or a removed application has left files in its own directory.',
  CLUSTER_DATA_BUSY:
    "Another command is moving, backing up or restoring the data, or its container can't be interrupted.",
  CLUSTER_HOLD_LOST:
    'The leader or the node was lost during a move, backup or restore. The data is where it was.',
  CLUSTER_NO_NODE: 'No node can run the container; the reasons are listed.',
  CLUSTER_NODE_SILENT:
    'A command waits for a node that is connected, but has reported nothing for a minute.',
  CLUSTER_NODE_DOWN:
    'A container waits for its node, which is down, and has its data or may still be running it.',
  CLUSTER_NODE_NOT_FOUND: 'The cluster has no such node, or the reference is ambiguous.',
  CLUSTER_NODE_NEEDED: "The node can't be removed: it is not down, is a manager, or has data.",
  CLUSTER_LABEL_NOT_FOUND: 'The label to be removed does not exist.',
  CLUSTER_CONSTRAINT_INVALID: 'A placement constraint is invalid.',
  CLUSTER_DEPENDENCY_FAILED:
    'A dependency failed to start, so the services that depend on it were not started.',
  CLUSTER_UPDATE_FAILED:
    'A new version of a service failed while its containers were being replaced; the previous version ' +
    'keeps running.',
  CLUSTER_PUSH_RESTARTS:
    'The next push starts the services that `stop` or `down` has stopped (warning).',
  CLUSTER_ROLLBACK_RISK:
    'A rollback brings back a revision that has failed or was undone, or the old value of a variable (warning).',
  CLUSTER_ROLLED_BACK:
    'The last deployment failed and was rolled back automatically, so `rollback` has nothing to restore ' +
    '(warning).',
  CLUSTER_TASK_FAILED: 'A container could not be created or started, or it exited.',
  CLUSTER_NOT_RUN_AGAIN:
    'A rollback has restored a one-off service, such as a migration, without running it (warning).',
  CLUSTER_PARTLY_DEPLOYED:
    'A deployment has failed, and some services stay on the new version (warning).',
  CLUSTER_TRIAL_FAILED: 'A version has failed in the minutes after its deployment, and is taken back.',
  CLUSTER_RELEASE_CANCELLED:
    'An atomic deployment was cancelled, and its services return to the previous revision.',
  CLUSTER_SETTINGS_UNFIT:
    "The stored variables or the override file can't be applied to the code that was to be deployed.",
  CLUSTER_PASSWORD_MISSING:
    'A variable of `x-generate` is not set, and its service has data that needs the earlier value.',
  CLUSTER_OVERRIDE_NOT_FOUND: 'The application has no stored override file.',
  CLUSTER_OVERRULED: 'Another command replaced, stopped or removed what this one was waiting for.',
  CLUSTER_REPLICAS_APART:
    "Replicas spread, although they use their host or a reader of Docker's socket has to find them (warning).",
  CLUSTER_TIED_TO_NODE:
    'A service writes to files that only one node has, so it only runs there (warning).',
} as const;
