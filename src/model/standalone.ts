/**
 * A container of `flotilla run` or `flotilla create` is an application of its own, with one service of one
 * container and no compose file. Its project name is impossible for compose projects, and never shown.
 */
const prefix = 'container:';

/** The network of containers without `--network`, created with the first one. */
export const defaultNetwork = 'bridge';

/** The key of a network in the service of a standalone container. Names allow more characters than keys. */
export function networkKeyOf({ id, name }: { readonly id: string; readonly name: string }): string {
  return /^[\w.-]{1,255}$/.test(name) ? name : id;
}

export function standaloneProject(id: string): string {
  return `${prefix}${id}`;
}

export function isStandalone(projectName: string): boolean {
  return projectName.startsWith(prefix);
}

type Owner = { readonly projectName: string; readonly serviceName: string };

/** Names the service of a container in messages; for a standalone container, that is the container's name. */
export function ownerText({ projectName, serviceName }: Owner): string {
  return isStandalone(projectName)
    ? `container ${serviceName}`
    : `service ${serviceName} of application ${projectName}`;
}

/** For hints: the command that stops another user's container. */
export function endCommand({ projectName, serviceName }: Owner, verb: 'stop' | 'down'): string {
  if (!isStandalone(projectName))
    return verb === 'stop'
      ? `flotilla app stop -p ${projectName} ${serviceName}`
      : `flotilla compose -p ${projectName} down ${serviceName}`;
  return verb === 'stop' ? `flotilla stop ${serviceName}` : `flotilla rm -f ${serviceName}`;
}

/** `service create` makes an application of the same name, without a file. People only know the service. */
export function isAlone(
  { projectName, name }: { readonly projectName: string; readonly name: string },
  project: { readonly workingDir: string } | null | undefined,
): boolean {
  return name === projectName && project?.workingDir === '';
}

/** The extension of a service that keeps parts of the request to Docker's API which has created its container. */
export const requestKey = 'x-docker-request';
