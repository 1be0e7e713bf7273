import { type ReactNode, useEffect, useState } from 'react';
import { problemOf } from '../../data/problem.ts';
import type { Result } from '../../data/query.ts';
import { Note } from '../../parts/notes.tsx';
import { Loaded } from '../../parts/page.tsx';
import { DumpFields } from './dump-fields.tsx';
import { nullWithoutSchedule, type Repository, repositoryOf, StorageChoice } from './storage-choice.tsx';
import { dateText, sizeText } from '../../data/format.ts';

type Snapshot = {
  readonly id: string;
  readonly timeMs: number;
  readonly sizeBytes?: number | undefined;
  readonly isDump?: boolean;
  readonly isOwn?: boolean;
};

const waiting = { data: undefined, problem: null };
const scheduled: Repository = { repository: {} };

/** The fields of a restore. It begins with the snapshots in the schedule's repository. */
export function SnapshotChoice(props: {
  readonly list: (repository: Repository) => Promise<readonly Snapshot[]>;
}): ReactNode {
  const [result, setResult] = useState<Result<readonly Snapshot[] | null>>(waiting);
  // null: the user is still filling in the fields of a repository.
  const [repository, setRepository] = useState<Repository | null>(scheduled);
  const [hasSchedule, setHasSchedule] = useState(true);
  const [chosen, choose] = useState('');
  useEffect(() => {
    let isCurrent = true;
    const show = (next: typeof result): void => (isCurrent ? setResult(next) : undefined);
    show(repository === null ? { data: null, problem: null } : waiting);
    if (repository === null) return undefined;
    const listed = props.list(repository);
    (repository === scheduled ? listed.catch(nullWithoutSchedule) : listed).then(
      (data) => {
        if (data === null) setHasSchedule(false);
        show({ data, problem: null });
      },
      (error: unknown) => show({ data: undefined, problem: problemOf(error) }),
    );
    return () => void (isCurrent = false);
  }, [repository]);
  const snapshots = result.data ?? [];
  return (
    <>
      <StorageChoice hasSchedule={hasSchedule} onChoose={setRepository} />
      {result !== waiting && snapshots.length === 0 && (
        <div>
          <button
            type="button"
            onClick={({ currentTarget: { form } }) =>
              form && setRepository(repositoryOf(new FormData(form)))
            }
          >
            List the snapshots
          </button>
        </div>
      )}
      <Loaded result={result}>
        {(all) => all?.length === 0 && <Note tone="info">This repository has no snapshot of it.</Note>}
      </Loaded>
      <label>
        Snapshot
        <select name="snapshot" required value={chosen} onChange={(event) => choose(event.target.value)}>
          <option value="">{snapshots.length === 0 ? 'List the snapshots first' : 'Choose one'}</option>
          {snapshots.map((one) => (
            <option key={one.id} value={one.id}>
              {snapshotLabel(one)}
            </option>
          ))}
        </select>
      </label>
      {snapshots.some((one) => one.id === chosen && one.isDump === true) && <DumpFields verb="load" />}
    </>
  );
}

function snapshotLabel({ id, timeMs, sizeBytes, isDump, isOwn }: Snapshot): string {
  return [
    dateText(timeMs),
    id,
    sizeBytes !== undefined && sizeText(sizeBytes),
    isDump === true && 'a dump',
    isOwn === false && 'from another installation',
  ]
    .filter(Boolean)
    .join(' · ');
}
