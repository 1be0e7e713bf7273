import { type ReactNode, useState } from 'react';
import { Link, useLocation } from 'wouter';
import { variableSets } from '../../model/revisions/variables.ts';
import { useApplications } from '../data/cluster.ts';
import { type Problem, problemOf } from '../data/problem.ts';
import { refreshQueries } from '../data/query.ts';
import { Choice, Field } from '../parts/fields.tsx';
import { Note, ProblemNote } from '../parts/notes.tsx';
import { Page, useParameter } from '../parts/page.tsx';
import { applicationPath } from '../paths.ts';
import { PasteField, savePasted, SecretChoice } from './application/paste-variables.tsx';
import { GitFields, saveRepository, useGitSources } from './git/controls.tsx';
import { applicationNameOf } from '../data/application-name.ts';

export function NewApplicationPage(): ReactNode {
  const [, navigate] = useLocation();
  const [from, setFrom] = useParameter('from');
  const [typed, setTyped] = useState('');
  const name = applicationNameOf(typed);
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState<Problem | null>(null);
  const isGit = from === 'repository';
  const exists = useApplications().data?.some((one) => one.name === name) === true;
  const hasRepository = useGitSources().data?.some((one) => one.project === name) === true;
  const isTaken = !isBusy && (exists || hasRepository);
  const addRepository = async (form: FormData): Promise<void> => {
    setBusy(true);
    try {
      // The first run begins at once, and needs them.
      await savePasted(name, form, variableSets);
      await saveRepository(name, form);
      refreshQueries('all');
      navigate(`${applicationPath(name)}/repository`);
    } catch (error) {
      setProblem(problemOf(error));
      setBusy(false);
    }
  };
  return (
    <Page title="New application" parents={[['Applications', '/applications']]}>
      <form
        className="card form"
        onSubmit={(event) => {
          event.preventDefault();
          if (isGit) void addRepository(new FormData(event.currentTarget));
          else navigate(`${applicationPath(name)}/edit`);
        }}
      >
        <Field
          label="Name"
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
          placeholder="shop"
          about={
            name === typed
              ? 'Its containers are named after it.'
              : name === ''
                ? 'The name needs a letter from a to z, or a digit.'
                : `It will be called ${name}.`
          }
          required
          autoFocus
        />
        {isTaken && (
          <Note tone="warn">
            <Link href={applicationPath(name)}>{name}</Link> already exists.
          </Note>
        )}
        <fieldset>
          <legend>Source</legend>
          <Choice type="radio" name="from" checked={!isGit} onChange={() => setFrom('')}>
            A compose file that I write or paste
          </Choice>
          <Choice type="radio" name="from" checked={isGit} onChange={() => setFrom('repository')}>
            A Git repository, deployed after each push
          </Choice>
        </fieldset>
        {isGit && (
          <GitFields
            variables={{
              production: (
                <>
                  <PasteField set="production" about="Paste the .env file that the repository lacks." />
                  <SecretChoice />
                </>
              ),
              previews: (
                <PasteField set="previews" about="Previews get none of production's variables." />
              ),
              tests: <PasteField set="tests" about="Tests get none of production's variables." />,
            }}
          />
        )}
        {isGit && problem !== null && <ProblemNote problem={problem} />}
        <div className="actions">
          <button className="primary" disabled={isTaken || isBusy || (name === '' && typed !== '')}>
            {isGit ? 'Add and deploy' : 'Continue to the editor'}
          </button>
        </div>
      </form>
    </Page>
  );
}
