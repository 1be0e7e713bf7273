/** Codes of the room `daemon`: code → what it means. */
export const daemonCodes = {
  DAEMON_BAD_CONFIG: "The daemon's configuration has errors.",
  DAEMON_USAGE: 'The daemon was started with unknown arguments.',
  DAEMON_NOT_ROOT: 'The daemon must run as root.',
  DAEMON_NEEDS_ROOT: "A daemon without root can't do this.",
  DAEMON_NOT_SHARED:
    "A mount names a path of your computer that the daemon's virtual machine does not get.",
  DAEMON_BAD_REQUEST: 'An API request is invalid.',
  DAEMON_UNKNOWN_KEY: 'An API request has a key that this version does not know.',
  DAEMON_NODE_OUTDATED:
    'Another node runs an older version, which does not support the command. Upgrade it first.',
  DAEMON_PORT_CLOSED: 'The container accepts no connection on the port.',
  DAEMON_CONTAINER_NOT_FOUND: 'There is no container with this name or ID.',
  DAEMON_CONTAINER_OF_SERVICE:
    'The container belongs to a service, and is changed together with the other containers of that.',
  DAEMON_EXEC_NOT_FOUND: 'There is no prepared command with this ID.',
  DAEMON_EXEC_IN_USE: 'A prepared command can only be started once.',
  DAEMON_IMPORT_FAILED: "An application can't be moved from Docker, or back to it.",
  DAEMON_IMPORT_NEWER_DATA: 'An import from Docker, or its undo, would replace newer data by older.',
  DAEMON_IMPORT_NOTE: 'An import from Docker replaces something, or leaves something behind.',
  DAEMON_IMAGE_NOT_FOUND: 'There is no image with this name or ID.',
  DAEMON_VOLUME_NOT_FOUND: 'There is no volume with this name.',
  DAEMON_VOLUME_ELSEWHERE:
    'The data of the volume is on another node, not in the volume of that name on this one.',
  DAEMON_NETWORK_NOT_FOUND: 'There is no network with this name or ID.',
  DAEMON_STILL_WAITING: 'A change has made no progress for 30 s. The warning says what it waits for.',
  DAEMON_TIMEOUT: 'The change was accepted but did not complete before the timeout.',
  DAEMON_LOCKED: 'The store of this manager is locked: `flotilla swarm unlock`.',
  DAEMON_NOT_LOCKED: 'There is nothing to unlock, or no unlock key.',
  DAEMON_IN_CLUSTER: 'This node is already part of a cluster.',
  DAEMON_CLUSTER_SPLIT: 'A restored cluster and one of its former managers are both running.',
  DAEMON_NOT_IN_CLUSTER: 'This node is not part of a cluster.',
  DAEMON_NOT_ADMITTED: 'Only nodes of the cluster may call this operation.',
  DAEMON_NOT_PERMITTED: 'The access token of the user is not valid, or does not permit this.',
  DAEMON_TOKEN_UNCHECKED: "A worker can't reach the leader, which knows what an access token permits.",
  DAEMON_NOT_SIGNED_IN: 'The web UI needs a valid link, session, access token or OpenID account.',
  DAEMON_TOO_MANY_ATTEMPTS: 'Signing in from this address has failed too often in the last minute.',
  DAEMON_WRONG_ORIGIN:
    'A request to the web UI names another host, or comes from the page of another site.',
  DAEMON_UI_NOT_SERVED: "A listener of the web UI can't be opened, or the web UI is not published.",
  DAEMON_FILE_CHANGED: 'A compose file was not saved, because it has changed since the editor read it.',
  DAEMON_LOADER_FAILED:
    'The process that loads compose files has crashed, was killed, or has run out of memory.',
  DAEMON_PERMIT_NOT_FOUND: 'The project has no such permit.',
  DAEMON_GIT_PAUSED: 'The repository is paused, so a push starts no run.',
  DAEMON_GIT_NOT_FOUND: 'No repository deploys this application, or it has no such run.',
  DAEMON_GIT_FAILED:
    "A repository can't be fetched, its webhooks can't be received, " +
    'or the run of a push or of `flotilla deploy` has failed.',
  DAEMON_UPLOAD_FAILED:
    'The files of `flotilla deploy` have not arrived whole, so nothing was deployed.',
  DAEMON_GIT_TEST_FAILED: 'The test service of a commit has not exited with 0, so nothing was deployed.',
  DAEMON_WEBHOOK_REFUSED: 'A webhook has a wrong signature or time, or is for no repository.',
  DAEMON_WEBHOOK_REPLAYED: 'A webhook has been delivered before.',
  DAEMON_NODE_UNREACHABLE: "The node with the container can't be reached.",
  DAEMON_IMAGES_NOT_SHARED:
    'An image that was built here, or that has a policy, could not be copied to another manager, ' +
    'so it may be lost with a node (warning).',
  DAEMON_IMAGE_NOT_RESOLVED:
    "A deployment doesn't use the image that its name may refer to: the registry didn't answer, " +
    "or this node's image is older than the deployed one (warning).",
  DAEMON_IMAGE_UNSIGNED: "A policy demands a signature that an image lacks, or that can't be checked.",
  DAEMON_IMAGE_VULNERABLE: 'An image has vulnerabilities that a policy or `--fail-on` does not accept.',
  DAEMON_IMAGE_NOT_SCANNED: "A policy demands a scan of an image, which can't be made.",
  DAEMON_POLICY_NOT_FOUND: 'There is no such policy for images, or no such exception.',
  DAEMON_SCAN_DATABASE: 'The database of vulnerabilities is missing, damaged or outdated.',
  DAEMON_SCAN_FAILED: 'An image could not be scanned.',
  DAEMON_ETCD_SETUP: 'The setup of etcd works, but needs attention (warning).',
  DAEMON_NOT_MANAGER: 'This node is a worker; the command needs a manager.',
  DAEMON_HAS_APPLICATIONS:
    "This node has applications or containers, which can't be moved into a cluster.",
  DAEMON_HAS_CONTAINERS:
    'Leaving the cluster deletes containers of `run` and `create` on this node: confirm it with `--force`.',
  DAEMON_SUBNET_OVERLAP:
    'A network of the cluster overlaps with a subnet that the joining machine can reach.',
  DAEMON_ADDRESS_UNCLEAR: 'The address that other nodes should use is unknown or ambiguous.',
  DAEMON_NOT_READY: 'A node has joined a cluster, but the leader has not recorded it as ready in time.',
  DAEMON_SETTINGS_RESET:
    'A request has replaced an object, and has reset the settings that it does not name.',
  DAEMON_NOTIFY_REFUSED: 'The settings of a receiver of notifications are not valid.',
  DAEMON_NOTIFY_NOT_FOUND: 'There is no receiver of notifications with this name.',
  DAEMON_BAD_PERIOD: 'The period ends before it begins, or is outside of the last two weeks.',
  DAEMON_HISTORY_FAILED: "The history of a node can't be read.",
  DAEMON_NOTIFY_FAILED: 'A receiver has not accepted a notification.',
  DAEMON_CLOCKS_DIFFER: 'The clocks of two nodes are too far apart for certificates.',
  DAEMON_MEMBERSHIP_DAMAGED: "The file with this node's cluster membership can't be read.",
  DAEMON_IS_MANAGER:
    'A manager has to be demoted before it changes its address, or leaves its cluster without `--force`.',
  DAEMON_LAST_MANAGER: "The last manager can't leave its cluster.",
} as const;
