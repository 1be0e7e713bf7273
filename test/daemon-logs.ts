/** The logs of the daemons that this process has set up: each name with a function that returns the log's path. */
export const daemonLogs = new Map<string, () => string>();
