/** Codes of the room `cli`: code → what it means. */
export const cliCodes = {
  CLI_UNKNOWN_COMMAND: 'The command does not exist.',
  CLI_USAGE: 'The arguments or flags are invalid.',
  CLI_NOT_YET: 'A command or flag of Docker that is not supported yet.',
  CLI_NO_COMPOSE_FILE: 'No compose file was given or found.',
  CLI_HAS_COMPOSE_FILE: 'The directory has a compose file already, and `init` overwrites nothing.',
  CLI_UNKNOWN_PROJECT:
    'No compose file can be generated, because the files do not show how to run the project.',
  CLI_INVALID_PROJECT: 'The compose file has errors, which are printed above.',
  CLI_OTHER_APPLICATION:
    'The files or the repository belong to another application than the one that they would replace.',
  CLI_NO_SUCH_SERVICE: 'The project has no service with that name.',
  CLI_NO_SERVICE_SELECTED: 'The file has no services, or none of their profiles is active.',
  CLI_PROFILE_INACTIVE: 'The services of inactive profiles keep running after `compose stop`.',
  CLI_NO_SUCH_OBJECT: 'No object has that name.',
  CLI_NO_PORT: "The port of the container is not published, or a port of this machine can't be used.",
  CLI_CHECKOUT: "The directory to deploy can't be read, or lacks files of its commit.",
  CLI_CONTEXT: 'The context does not exist or is in use, or its address is not valid.',
  CLI_REMOTE: "The daemon of another machine can't be reached, or the connection to it was lost.",
  CLI_REMOTE_MOUNT: 'A mount names files of the project, which the node of its container does not get.',
  CLI_NO_LOG: 'The output of the container is not stored.',
  CLI_NO_CONTAINER: 'The service has no running container.',
  CLI_DAEMON_NOT_STARTED: 'The daemon could not be started.',
  CLI_PROVIDER_FAILED: 'The program that provides a service is missing, or has failed.',
  CLI_FILE_UNREADABLE: 'A file that the command needs cannot be read.',
  CLI_TEMPLATE: 'A template of `--format` is invalid, or does not fit its data.',
  CLI_VARIABLE_UNHEEDED: 'An environment variable of Docker Compose has no effect here (warning).',
  CLI_BUILD_CONTEXT: 'The build context of an image is missing or cannot be read.',
  CLI_NOTHING_TO_WATCH: 'No selected service has `develop.watch`.',
  CLI_BUILD_CHANGED:
    'A service that is deployed from a revision has to be built, which needs its build context.',
  CLI_IMAGE_MISSING: 'An image is missing, and the command may neither pull nor build it.',
  CLI_COPY_TARGET: 'Nothing can be copied to this path.',
  CLI_FILE_UNWRITABLE: 'The output file cannot be written.',
  CLI_NOT_CONVERTED: 'A key is not carried over to the manifests for Kubernetes, or only in part.',
  CLI_FOREIGN_FILE: 'The output directory has a file that was not written for this project.',
  CLI_STALE_OBJECT:
    'An object of an earlier conversion is gone from the manifests, and may still be in the cluster.',
  CLI_INSTALL:
    'Flotilla could not be installed on a machine, or its node is not ready for that or after it.',
  CLI_PARTLY_DONE: 'The command has not reached all nodes; it names the others.',
  CLI_INTERRUPTED: 'The command was interrupted; the operation continues in the background.',
} as const;
