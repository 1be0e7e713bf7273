import { X } from 'lucide-react';
import type { ReactNode } from 'react';
import { type Change, changes, dismissChange } from '../data/changes.ts';
import type { Status } from '../data/status.ts';
import { useStore } from '../data/store.ts';
import { Badge } from './marks.tsx';
import { Note, ProblemNote, withCode } from './notes.tsx';
import { sizeText, withLocalDates } from '../data/format.ts';

const states: Readonly<Record<Change['state'], Status>> = {
  running: { tone: 'busy', label: 'In progress' },
  done: { tone: 'good', label: 'Done' },
  failed: { tone: 'bad', label: 'Failed' },
};
const tones = { working: 'busy', done: 'good', warning: 'warn', error: 'bad' };
const stepsMax = 30;

/** `children`: further buttons. */
export function Progress({
  change,
  children,
}: {
  readonly change: Change;
  readonly children?: ReactNode;
}): ReactNode {
  const { title, state, steps, warnings, waiting, problem } = change;
  const shown =
    steps.length <= stepsMax ? steps : steps.filter((one) => one.status !== 'done').slice(0, stepsMax);
  return (
    <div className="card progress" role="group" aria-label={title}>
      <div className="card-head">
        <h2>{title}</h2>
        <span role="status">
          <Badge status={states[state]} />
        </span>
        {children}
      </div>
      {steps.length > 0 && (
        <ul>
          {shown.map(({ id, status, text, details, currentBytes }) => (
            <li key={id}>
              <i
                className={`dot ${status === 'working' && state !== 'running' ? 'idle' : tones[status]}`}
              />
              <div>
                <span>{id}</span>
                <span className="muted">
                  {text} {status === 'working' && currentBytes !== undefined && sizeText(currentBytes)}
                </span>
              </div>
              {details && <small>{withLocalDates(details)}</small>}
            </li>
          ))}
          {steps.length > shown.length && <li className="muted">{steps.length - shown.length} more</li>}
        </ul>
      )}
      {state === 'running' && waiting !== undefined && <Note tone="info">{withCode(waiting)}</Note>}
      {warnings.map((warning, index) => (
        <Note key={index} tone="warn">
          {withCode(warning)}
        </Note>
      ))}
      {problem !== null && <ProblemNote problem={problem} />}
    </div>
  );
}

export function ChangeCorner(): ReactNode {
  return (
    <div className="corner">
      {useStore(changes).map((change) => (
        <Progress key={change.id} change={change}>
          <button className="quiet" aria-label="Dismiss" onClick={() => dismissChange(change.id)}>
            <X />
          </button>
        </Progress>
      ))}
    </div>
  );
}
