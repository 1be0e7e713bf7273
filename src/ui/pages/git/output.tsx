import { type ReactNode, useEffect, useState } from 'react';
import { useSearch } from 'wouter';
import { readGitLog } from '../../../api/git.ts';
import { client } from '../../data/client.ts';
import { type Problem, problemOf } from '../../data/problem.ts';
import { styledText } from '../../data/styled-text.ts';
import { DialogButton } from '../../parts/dialog.tsx';
import { ProblemNote } from '../../parts/notes.tsx';

type Props = { readonly project: string; readonly run: number };

const linesMax = 1_000;

/** `name`: what the button says to a screen reader. */
export function OutputButton({ name, ...props }: Props & { readonly name: string }): ReactNode {
  return (
    <DialogButton label="Output" name={name} title={`Run ${props.run} of ${props.project}`}>
      <Output {...props} />
    </DialogButton>
  );
}

/** The output of the run that the status of a commit links to. `of` in the address names a preview. */
export function LinkedOutput({ project }: Pick<Props, 'project'>): ReactNode {
  const query = new URLSearchParams(useSearch());
  const run = Number(query.get('run'));
  const owner = query.get('of') ?? project;
  if (!Number.isSafeInteger(run) || run < 1) return null;
  return (
    <section>
      <h2>
        Run {run} of {owner}
      </h2>
      <Output key={`${owner} ${run}`} project={owner} run={run} />
    </section>
  );
}

function Output({ project, run }: Props): ReactNode {
  const [lines, setLines] = useState<readonly string[]>([]);
  const [problem, setProblem] = useState<Problem | null>(null);
  useEffect(() => {
    const closed = new AbortController();
    const follow = async (): Promise<void> => {
      for await (const event of client.events(readGitLog, { project, run, follow: true }, closed.signal))
        if (event.kind === 'line')
          setLines((last) => [...last.slice(-linesMax), styledText(event.text).text]);
    };
    follow().catch((error: unknown) => setProblem(problemOf(error)));
    return () => closed.abort();
  }, [project, run]);
  return (
    <>
      <pre className="card listing output" tabIndex={0}>
        <span>{lines.join('\n') || 'No output yet.'}</span>
      </pre>
      {problem !== null && <ProblemNote problem={problem} />}
    </>
  );
}
