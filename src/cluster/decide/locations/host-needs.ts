import { compareText } from '../../../base/compare-text.ts';
import { derived } from '../../../base/derived.ts';
import { hostUsesOf, isVolatile, readAlone, readsApiSocket } from '../../../model/data/mount-kinds.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { autoscaleOf } from '../../../model/services/autoscale.ts';
import { isApiSocket } from '../../../model/services/docker-socket.ts';
import { isOfCompose, replicasIn } from '../../../model/services/service-kinds.ts';
import { isStandalone } from '../../../model/standalone.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { isOverlapping } from './mounts.ts';

/** What a service takes for granted because its file was written for one machine. */
export type HostNeeds = {
  /** See `hostUsesOf`. */
  readonly uses: readonly string[];
  /** The services of its application that meet it in a path such as /run/shop. */
  readonly partners: readonly ServiceObject[];
  /** Another service that reads Docker's socket, and has to see it. */
  readonly watcher: ServiceObject | undefined;
};

/** null for stacks, global services and one-off containers, whose nodes are chosen in other ways. */
export function hostNeedsOf(view: View, service: ServiceObject): HostNeeds | null {
  if (service.run !== undefined || !isOfOneHost(view, service)) return null;
  return {
    uses: hostUsesOf(service.spec),
    partners: partnersOf(view, service),
    watcher: watcherOf(view, service),
  };
}

/** The file itself asks for several containers, so all but the first one spread over the nodes. */
export function asksForReplicas(spec: Service): boolean {
  return replicasIn(spec) > 1 || autoscaleOf(spec) !== null;
}

function isOfOneHost(view: View, service: ServiceObject): boolean {
  return !isGlobal(service) && isOfCompose(service, get(view, 'project', service.projectName));
}

const volatileMounts = derived(({ volumes = [] }: Service) =>
  volumes
    .map(readAlone)
    .filter(({ kind, source }) => kind === 'host' && isVolatile(source) && !isApiSocket(source)),
);

function partnersOf(view: View, service: ServiceObject): ServiceObject[] {
  const own = volatileMounts(service.spec);
  const meets = ({ spec }: ServiceObject): boolean =>
    volatileMounts(spec).some((one) =>
      own.some(
        ({ source, isWritable }) => (isWritable || one.isWritable) && isOverlapping(source, one.source),
      ),
    );
  return (own.length === 0 ? [] : servicesOfProject(view, service.projectName)).filter(
    (one) =>
      one.id !== service.id &&
      one.desired !== 'removed' &&
      one.run === undefined &&
      !isGlobal(one) &&
      meets(one),
  );
}

/**
 * A reader of the socket has to see its own application, and all that shares a network with that application: a proxy
 * often asks a filter beside it, and only that filter has the socket. Of several readers, the oldest one counts, and
 * the others join it.
 */
function watcherOf(view: View, service: ServiceObject): ServiceObject | undefined {
  const readers = readersOf(view);
  const networkIds = [
    ...(readers.find((one) => one.reader.id === service.id)?.networkIds ??
      Object.values(service.refs.networks)),
  ];
  const found = readers.find(
    (one) =>
      one.reader.projectName === service.projectName || networkIds.some((id) => one.networkIds.has(id)),
  );
  return found?.reader.id === service.id ? undefined : found?.reader;
}

type Reader = { readonly reader: ServiceObject; readonly networkIds: ReadonlySet<string> };

const isReader = derived(readsApiSocket);
const knownReaders = derived<object, { all?: readonly Reader[] }>(() => ({}));

/** The oldest first, each with the networks of its application. */
function readersOf(view: View): readonly Reader[] {
  return (knownReaders(view.tables.service).all ??= [...view.tables.service.values()]
    .filter((one) => isReader(one.spec) && one.desired !== 'removed')
    .filter((one) => isStandalone(one.projectName) || (one.run === undefined && isOfOneHost(view, one)))
    .sort((a, b) => a.createdMs - b.createdMs || compareText(a.id, b.id))
    .map((reader) => ({
      reader,
      networkIds: new Set(
        servicesOfProject(view, reader.projectName).flatMap((one) => Object.values(one.refs.networks)),
      ),
    })));
}
