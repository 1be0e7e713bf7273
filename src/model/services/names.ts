import type { Project } from '../project.ts';
import { isAlone } from '../standalone.ts';

/** `shop_web`: the name in the cluster of a service, network or volume that the application `shop` calls `web`. */
export function scopedName(projectName: string, key: string): string {
  return `${projectName}_${key}`;
}

/** As Swarm names a service. A service that was created by itself has only its own name. */
export function serviceNameOf(one: {
  readonly projectName: string;
  readonly serviceName: string;
  readonly isAlone?: boolean | undefined;
}): string {
  return one.isAlone === true ? one.serviceName : scopedName(one.projectName, one.serviceName);
}

/** The same for a stored service, with its application. */
export function storedNameOf(
  service: { readonly projectName: string; readonly name: string },
  project: { readonly workingDir: string } | null | undefined,
): string {
  return isAlone(service, project) ? service.name : scopedName(service.projectName, service.name);
}

/** `shop_web.1`, which all tasks of a slot share. */
export function slotNameOf(serviceName: string, slot: number | string): string {
  return `${serviceName}.${slot}`;
}

/** `shop_web.1.ID`. */
export function taskNameOf(serviceName: string, slot: number | string, taskId: string): string {
  return `${slotNameOf(serviceName, slot)}.${taskId}`;
}

/** The image name of a service; Compose's default if the file has none. */
export function imageNameOf(project: Project, name: string): string {
  const image = project.services[name]?.image ?? '';
  return image === '' ? `${project.name}-${name}` : image;
}

/** The labels by which Docker's tools recognise a volume of a compose file. */
export function volumeLabelsOf(projectName: string, key: string): Readonly<Record<string, string>> {
  return { 'com.docker.compose.project': projectName, 'com.docker.compose.volume': key };
}

/** `cap_chown` → `CHOWN`. */
export function capabilityOf(name: string): string {
  return name.toUpperCase().replace(/^CAP_/, '');
}

/** The name of the network that has this ID or name, or is the only one whose ID begins with it. */
export function networkNameOf(
  reference: string,
  networks: readonly { readonly id: string; readonly name: string }[],
): string | undefined {
  const named = networks.find((one) => one.id === reference || one.name === reference);
  const [found, other] = named ? [named] : networks.filter((one) => one.id.startsWith(reference));
  return other === undefined && reference !== '' ? found?.name : undefined;
}
