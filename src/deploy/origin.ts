import type { Client } from '../api/client.ts';
import { isDeployer } from './other-nodes.ts';

/** What follows from the way in which a project has come. */
export type Origin = {
  /** Where its mounted files are read. Typed files are added to those of the running revision. */
  readonly files: 'disk' | 'typed' | 'revision';
  /** `node`: on the node that deploys. `remote`: on another machine. `snapshot`: it only has code, and doesn't last. */
  readonly directory: 'node' | 'remote' | 'snapshot';
  /** The files are a developer's own, so databases and env files stay behind. */
  readonly withholdsData: boolean;
  /** Whether a read-only mount without files is reported. */
  readonly namesEmptyMounts: boolean;
  /** How a missing path gets to the server. */
  readonly toSend: (path: string, project: string) => string;
};

/** The origins that an entry point names itself. For `flotilla compose`, the origin follows from the connection. */
export type StatedOrigin = 'upload' | 'push' | 'editor' | 'revision';

const toAdd = (): string => 'add it to the project, or remove the mount';
const toCommit = (): string =>
  'commit it; if it must not be committed, see "Files that must not be committed" in docs/override.md';
const toInclude = (path: string, project: string): string =>
  `commit it; or, if Git ignores it: flotilla deploy -p ${project} --include ${path}`;

const origins: Readonly<Record<StatedOrigin | 'shell' | 'deployer' | 'remote', Origin>> = {
  shell: {
    files: 'disk',
    directory: 'node',
    withholdsData: false,
    namesEmptyMounts: false,
    toSend: toAdd,
  },
  deployer: {
    files: 'disk',
    directory: 'node',
    withholdsData: true,
    namesEmptyMounts: true,
    toSend: toAdd,
  },
  remote: {
    files: 'disk',
    directory: 'remote',
    withholdsData: true,
    namesEmptyMounts: true,
    toSend: toAdd,
  },
  upload: {
    files: 'disk',
    directory: 'snapshot',
    withholdsData: false,
    namesEmptyMounts: true,
    toSend: toInclude,
  },
  push: {
    files: 'disk',
    directory: 'snapshot',
    withholdsData: false,
    namesEmptyMounts: true,
    toSend: toCommit,
  },
  editor: {
    files: 'typed',
    directory: 'snapshot',
    withholdsData: false,
    namesEmptyMounts: true,
    toSend: toAdd,
  },
  revision: {
    files: 'revision',
    directory: 'snapshot',
    withholdsData: false,
    namesEmptyMounts: false,
    toSend: toAdd,
  },
};

/** Finds the origin of a project. The caller's role is only asked for if the project mounts paths (`hasPaths`). */
export async function originOf(
  { stated, hasPaths }: { readonly stated?: StatedOrigin | undefined; readonly hasPaths: boolean },
  client: Client<unknown>,
): Promise<Origin> {
  if (stated !== undefined) return origins[stated];
  if (client.remoteHost !== undefined) return origins.remote;
  return hasPaths && (await isDeployer(client)) ? origins.deployer : origins.shell;
}

/** Whether containers on the caller's node can mount the files where they are. */
export function isShell(origin: Origin): boolean {
  return origin === origins.shell;
}
