/** Codes of the room `docker`: code → what it means. */
export const dockerCodes = {
  DOCKER_BAD_REQUEST: "A request to Docker's API is invalid.",
  DOCKER_OTHER_ENGINE:
    "A container mounts the socket or the files of a real Docker, and not Flotilla's (warning).",
  DOCKER_HAS_DATA: 'An application or volume starts empty, and Docker has one of that name (warning).',
  DOCKER_SAME_PATH:
    'A container of another engine writes to a path of a service; a warning unless it is the same service.',
  DOCKER_UNSUPPORTED: "A request to Docker's API has a setting that Flotilla does not support.",
  DOCKER_CONFLICT: "A request to Docker's API does not fit the current state of its object.",
  DOCKER_NOT_FOUND: "Docker's API has no such endpoint or object.",
  DOCKER_NO_ANSWER: 'The real Docker on this machine does not answer.',
  DOCKER_CALL_FAILED: 'The real Docker on this machine has refused a request.',
} as const;
