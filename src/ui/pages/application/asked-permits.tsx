import type { ReactNode } from 'react';
import { listGitRuns, listGitSources, syncGitSource } from '../../../api/git.ts';
import { addPermits } from '../../../api/permits.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { DialogButton } from '../../parts/dialog.tsx';
import { Note } from '../../parts/notes.tsx';
import { useCan } from '../../data/session.ts';

type Props = { readonly project: string; readonly given?: readonly string[] };

/** The permits that the last push has lacked, with a button for admins that gives all of them. */
export function AskedPermits(props: Props): ReactNode {
  const sources = useQuery(listGitSources, {}, { kinds: ['record'] }).data ?? [];
  const isAdmin = useCan('admin');
  return isAdmin && sources.some((one) => one.project === props.project) ? (
    <OfLastRun {...props} />
  ) : null;
}

function OfLastRun({ project, given = [] }: Props): ReactNode {
  const [run] = useQuery(listGitRuns, { project }, { kinds: ['record'] }).data ?? [];
  const permits = (run?.permits ?? []).filter((one) => !given.includes(one));
  // `flotilla deploy` asks for its permits itself, and only that command has its files.
  if (permits.length === 0 || run?.upload !== undefined) return null;
  const give = async (): Promise<void> => {
    await client.call(addPermits, { project, permits });
    await client.call(syncGitSource, { project });
  };
  return (
    <Note tone="warn">
      <p>
        The last push was refused, because it needs <span className="mono">{permits.join(', ')}</span>.
      </p>
      <DialogButton
        label="Give these permits"
        title="Give the permits, and deploy"
        verb="Give and deploy"
        onConfirm={() => startChange('Give the permits', give())}
      >
        <p>Everybody who can push to the repository can then use:</p>
        <ul>
          {permits.map((one) => (
            <li key={one} className="mono">
              {one}
            </li>
          ))}
        </ul>
      </DialogButton>
    </Note>
  );
}
