import { closeFd } from '../../os/fd-ops.ts';
import { openHostPath, ownDirOf } from '../../os/paths/own-dir.ts';
import { askFileSystem, mount, mountFlags, type MountOptions, unmountAll } from '../../os/mount.ts';
import { serveParent } from '../../os/node-child.ts';

// The process of remote-mounts.ts. It answers one request with the message of its error, or null.

export type MountRequest =
  | { readonly kind: 'mount'; readonly options: MountOptions }
  | { readonly kind: 'ask' | 'unmount'; readonly target: string };

const answer = serveParent('mount', (message) => {
  try {
    // NOTE: only its parent sends messages.
    perform(message as MountRequest);
    answer({ error: null });
  } catch (error) {
    answer({ error: error instanceof Error ? error.message : String(error) });
  }
});

function perform(request: MountRequest): void {
  if (request.kind !== 'mount')
    return request.kind === 'ask' ? askFileSystem(request.target) : unmountAll(request.target);
  const { flags, target } = request.options;
  const { source } = request.options;
  // Containers can put links into an application's own directory.
  const fd =
    (flags & mountFlags.bind) !== 0 && ownDirOf(source) !== null ? openHostPath(source) : undefined;
  try {
    mount(fd === undefined ? request.options : { ...request.options, source: `/proc/self/fd/${fd}` });
  } finally {
    if (typeof fd === 'number') closeFd(fd);
  }
  // NOTE: the kernel ignores options such as read-only for bind mounts; they need a second call.
  const extra = flags & ~(mountFlags.bind | mountFlags.recursive);
  if ((flags & mountFlags.bind) !== 0 && extra !== 0)
    mount({
      source: 'none',
      target,
      type: 'none',
      flags: mountFlags.remount | mountFlags.bind | extra,
      data: '',
    });
  askFileSystem(target);
}
