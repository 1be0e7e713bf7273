import { Eraser } from 'lucide-react';
import type { ReactNode } from 'react';
import { freeSpace, listClusterImages, type NodeImages } from '../../api/storage.ts';
import { type Started, startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { type Result, useRead } from '../data/query.ts';
import { useCan } from '../data/session.ts';
import { DialogButton } from '../parts/dialog.tsx';
import { Choice } from '../parts/fields.tsx';
import { Note } from '../parts/notes.tsx';
import { Loaded } from '../parts/page.tsx';
import { sizeText } from '../data/format.ts';

/** Empty unless the user is an admin. Each call measures the disks, so it is only repeated after a change. */
export function useClusterImages(): Result<readonly NodeImages[]> {
  const isAdmin = useCan('admin');
  const read = async (signal: AbortSignal) =>
    isAdmin ? client.call(listClusterImages, {}, signal) : [];
  return useRead(`cluster images ${isAdmin}`, read, {});
}

const cache = 'cache';

export function FreeSpaceButton(): ReactNode {
  const free = (form: FormData): Started => {
    const nodes = [...new Set(form.keys())].map((node) => {
      const chosen = form.getAll(node).filter((one) => typeof one === 'string');
      return { node, images: chosen.filter((one) => one !== cache), withCache: chosen.includes(cache) };
    });
    return startChange('Free up space', client.events(freeSpace, { body: { nodes } }), { isKept: true });
  };
  if (!useCan('admin')) return null;
  return (
    <DialogButton
      label={
        <>
          <Eraser /> Free up space
        </>
      }
      title="Free up space"
      verb="Remove"
      isDestructive
      onConfirm={free}
    >
      <p>
        No container, job or rollback needs the following. An image that no registry has must be built
        again if you want it back. Volumes are never removed here.
      </p>
      <UnusedSpace />
    </DialogButton>
  );
}

function UnusedSpace(): ReactNode {
  return (
    <Loaded result={useClusterImages()}>
      {(nodes) => nodes.map((one) => <UnusedOnNode key={one.node} {...one} />)}
    </Loaded>
  );
}

function UnusedOnNode({ node, hostname, images, cacheBytes }: NodeImages): ReactNode {
  if (images === null) return <Note tone="warn">{hostname} does not answer.</Note>;
  const items = images
    .filter((one) => one.use === 'unused')
    .map(({ id, tags, ownBytes }) => ({
      id,
      label: tags.join(', ') || id.slice(7, 19),
      bytes: ownBytes,
    }))
    .concat(cacheBytes > 0 ? [{ id: cache, label: 'Build cache', bytes: cacheBytes }] : []);
  const total = sizeText(items.reduce((sum, one) => sum + one.bytes, 0));
  return (
    <fieldset>
      <legend>
        {hostname}: {items.length === 0 ? 'nothing is unused' : `at least ${total}`}
      </legend>
      {items.map(({ id, label, bytes }) => (
        <Choice key={id} name={node} value={id} defaultChecked>
          {label} <span className="muted">{sizeText(bytes)}</span>
        </Choice>
      ))}
    </fieldset>
  );
}
