// The only code that reads our own sentences. These come from the store or from the nodes of an earlier release, which
// have no facts for them.

/** The stored error of a task, for a sentence that already names its container. */
export function withoutContainerName(message: string, containerName: string): string {
  return message.replace(`${containerName}: `, '');
}

/** A standalone container has a service of its own, which its user does not know. */
export function withoutServiceName(message: string): string {
  return message.replace(/^service \S+: /gm, '');
}

/** A fix must not send its reader to the command that prints it. */
export function withoutWhy(fix: string): string {
  return fix.replace(/`flotilla why \S+` shows/, 'is shown above');
}
