import { Archive, ArchiveRestore, ArrowRightLeft, ArrowUpFromLine, Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { planPromotion, promoteVolume } from '../../../api/standby.ts';
import { listVolumeSnapshots } from '../../../api/storage.ts';
import { backUpVolume, moveVolume, putVolumeBack, restoreVolume } from '../../../api/volume-data.ts';
import { ageText } from '../../../model/standby/standby.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useNodes } from '../../data/cluster.ts';
import { useQuery } from '../../data/query.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Loaded } from '../../parts/page.tsx';
import { DumpFields, dumpOf } from '../backups/dump-fields.tsx';
import { SnapshotChoice } from '../backups/snapshot-choice.tsx';
import { repositoryOf, StorageChoice } from '../backups/storage-choice.tsx';

/** Their results name snapshots and copies. */
const kept = { isKept: true };

export function MoveButton({
  name,
  from,
}: {
  readonly name: string;
  readonly from: string | null;
}): ReactNode {
  const targets = (useNodes().data ?? []).filter(
    (one) => one.hostname !== from && one.status === 'ready' && one.availability === 'active',
  );
  if (targets.length === 0) return null;
  const move = (form: FormData): Started =>
    startChange(
      `Move ${name}`,
      client.events(moveVolume, { name, body: { node: fieldOf(form, 'node') } }),
      kept,
    );
  return (
    <DialogButton
      className="quiet"
      label={
        <>
          <ArrowRightLeft /> <span>Move</span>
        </>
      }
      name={`Move ${name}`}
      title={`Move ${name}`}
      verb="Move"
      onConfirm={move}
    >
      <p>
        Its services stop for the last part of the copy, and start on the new node. The present node
        keeps a copy. Leave this tab open until it is done.
      </p>
      <label>
        To node
        <select name="node">
          {targets.map((one) => (
            <option key={one.id} value={one.id}>
              {one.hostname}
            </option>
          ))}
        </select>
      </label>
    </DialogButton>
  );
}

export function PutBackButton({
  name,
  place,
}: {
  readonly name: string;
  readonly place: string;
}): ReactNode {
  return (
    <DialogButton
      className="quiet"
      label={
        <>
          <Undo2 /> <span>Put back</span>
        </>
      }
      name={`Put back ${name}`}
      title={`Put back ${name}?`}
      verb="Put back"
      isDestructive
      onConfirm={() => startChange(`Put back ${name}`, client.events(putVolumeBack, { name }), kept)}
    >
      <p>
        These files replace those in <strong>{place}</strong>, and its services restart. The present
        files are kept under another name.
      </p>
    </DialogButton>
  );
}

export function PromoteButton({ name }: { readonly name: string }): ReactNode {
  return (
    <DialogButton
      className="quiet"
      label={
        <>
          <ArrowUpFromLine /> <span>Promote</span>
        </>
      }
      name={`Promote ${name}`}
      title={`Promote the standby copy of ${name}?`}
      verb="Promote"
      isDestructive
      onConfirm={() => startChange(`Promote ${name}`, client.events(promoteVolume, { name }), kept)}
    >
      <Promotion name={name} />
    </DialogButton>
  );
}

function Promotion({ name }: { readonly name: string }): ReactNode {
  return (
    <Loaded result={useQuery(planPromotion, { name }, { kinds: ['record', 'node'], everyMs: 4_000 })}>
      {({ standby: { volumes, from, node, timeMs, isBeforeRestore }, nowMs, warning }) => (
        <p>
          The services of {volumes.join(', ')} start on {node}, with a copy that is{' '}
          <strong>{ageText(nowMs - (timeMs ?? nowMs))} old</strong>. They lose all later writes. {from}{' '}
          keeps its files under another name.
          {isBeforeRestore && <strong> This copy has the files from before the last restore.</strong>}
          {warning !== undefined && <strong> {warning}</strong>}
        </p>
      )}
    </Loaded>
  );
}

export function BackupButtons({ name }: { readonly name: string }): ReactNode {
  const backUp = (form: FormData): Started => {
    const body = { ...repositoryOf(form), isToCreate: form.has('create'), ...dumpOf(form) };
    return startChange(`Back up ${name}`, client.events(backUpVolume, { name, body }), kept);
  };
  const restore = (form: FormData): Started => {
    const body = {
      ...repositoryOf(form),
      snapshot: fieldOf(form, 'snapshot'),
      ...dumpOf(form),
    };
    return startChange(`Restore ${name}`, client.events(restoreVolume, { name, body }), kept);
  };
  return (
    <>
      <DialogButton
        className="quiet"
        label={
          <>
            <Archive /> <span>Back up</span>
          </>
        }
        name={`Back up ${name}`}
        title={`Back up ${name}`}
        verb="Back up"
        onConfirm={backUp}
      >
        <p>
          Restic saves the volume from its node. Its services pause meanwhile. Nothing in this form is
          stored.
        </p>
        <StorageChoice canCreate />
        <DumpFields verb="print" />
      </DialogButton>
      <DialogButton
        className="quiet"
        label={
          <>
            <ArchiveRestore /> <span>Restore</span>
          </>
        }
        name={`Restore ${name}`}
        title={`Restore ${name}`}
        verb="Restore"
        isDestructive
        onConfirm={restore}
      >
        <p>
          A snapshot of files replaces the files in <strong>{name}</strong>, and restarts its services.
          The present files are kept as another volume.
        </p>
        <SnapshotChoice list={(body) => client.call(listVolumeSnapshots, { name, body })} />
      </DialogButton>
    </>
  );
}
