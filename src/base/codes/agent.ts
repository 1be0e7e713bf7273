/** Codes of the room `agent`: code → what it means. */
export const agentCodes = {
  AGENT_STEP_FAILED: 'An operation on a container failed for a reason without its own code.',
  AGENT_NO_DEFINITION: 'A container needs a version of its service that is no longer stored.',
  AGENT_OUTDATED: 'A container needs a key that the version of Flotilla on its node does not support.',
  AGENT_HOOK_FAILED: 'A command of `pre_start`, `post_start` or `pre_stop` has failed.',
  AGENT_NO_NEIGHBOUR: 'The container whose volumes another one uses is not on the node.',
  AGENT_PATH_MISSING:
    'A container waits for a path that had its files, because that path is gone or not mounted.',
  AGENT_IMAGE_GONE:
    'The image that a version of a service was deployed with has been removed, and no registry has it.',
  AGENT_RUN_ON_DISK:
    'The run directory is not on a tmpfs, so a separate tmpfs is mounted for secrets (warning).',
  AGENT_SECRETS_NOT_KEPT:
    'No tmpfs could be mounted for secrets, so they are not cached with the last assignment.',
  AGENT_ASSIGNMENT_REFUSED: 'An assignment was rejected because it is outdated or from another cluster.',
  AGENT_CONTAINER_UNKNOWN: 'A container belongs to no known application; it is left running (warning).',
} as const;
