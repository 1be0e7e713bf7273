import { stackLabel } from '../../model/services/service-kinds.ts';
import { compareText } from '../../base/compare-text.ts';
import {
  isRecord,
  type JsonRecord,
  listIn,
  numberIn,
  textIn,
  textMapIn,
  textsIn,
} from '../../base/record.ts';
import { holderLabel } from '../../model/backups/docker-import.ts';
import type { DockerCall, DockerEngine } from './client.ts';

export type DockerApplication = {
  readonly kind: 'project' | 'stack' | 'container';
  readonly name: string;
  readonly containers: readonly DockerContainer[];
  /** The named and anonymous volumes that its containers mount. */
  readonly volumes: readonly string[];
};

export type DockerContainer = {
  readonly id: string;
  readonly name: string;
  readonly image: string;
  /** Rounded down to seconds. */
  readonly createdMs: number;
  /** As in the compose file; empty for a single container. */
  readonly service: string;
  /** Also if it is paused or restarting. */
  readonly isRunning: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly mounts: readonly (Readonly<Record<'type' | 'name' | 'source' | 'target', string>> & {
    readonly isWritable: boolean;
  })[];
};

/** Everything that has a container, also a stopped one, sorted by name. */
export async function listApplications(
  docker: DockerEngine,
  options?: DockerCall,
): Promise<DockerApplication[]> {
  const listed = await docker.call('GET', '/containers/json?all=1', options);
  const all = (Array.isArray(listed) ? listed : [])
    .filter(isRecord)
    .map(containerOf)
    .filter(({ labels }) => !(holderLabel in labels))
    .sort(byName);
  const groups = Map.groupBy(all, (one) => JSON.stringify(ownerOf(one)));
  return [...groups.values()]
    .flatMap((containers) => {
      const volumes = new Set(containers.flatMap((one) => one.mounts).flatMap((one) => one.name || []));
      return containers
        .slice(0, 1)
        .map((first) => ({ ...ownerOf(first), containers, volumes: [...volumes].sort() }));
    })
    .sort(byName);
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return compareText(a.name, b.name);
}

function ownerOf({ name, labels, service }: DockerContainer): Pick<DockerApplication, 'kind' | 'name'> {
  if (labels[stackLabel] !== undefined) return { kind: 'stack', name: labels[stackLabel] };
  const project = labels['com.docker.compose.project'];
  return project === undefined || service === ''
    ? { kind: 'container', name }
    : { kind: 'project', name: project };
}

function containerOf(listed: JsonRecord): DockerContainer {
  const labels = textMapIn(listed, 'Labels');
  const stack = labels[stackLabel];
  // NOTE: an image that Compose has built passes the labels of project and service on to any container.
  const ofCompose =
    'com.docker.compose.config-hash' in labels ? labels['com.docker.compose.service'] : '';
  return {
    id: textIn(listed, 'Id'),
    // Links add names such as /web/db.
    name:
      textsIn(listed, 'Names')
        .find((one) => one.lastIndexOf('/') === 0)
        ?.slice(1) ?? '',
    createdMs: numberIn(listed, 'Created') * 1000,
    image: textIn(listed, 'Image'),
    service:
      (stack === undefined
        ? ofCompose
        : labels['com.docker.swarm.service.name']?.slice(stack.length + 1)) ?? '',
    isRunning: ['running', 'paused', 'restarting'].includes(textIn(listed, 'State')),
    labels,
    mounts: (listIn(listed, 'Mounts') ?? []).filter(isRecord).map((one) => ({
      type: textIn(one, 'Type'),
      name: textIn(one, 'Name'),
      source: textIn(one, 'Source'),
      target: textIn(one, 'Destination'),
      isWritable: one['RW'] === true,
    })),
  };
}
