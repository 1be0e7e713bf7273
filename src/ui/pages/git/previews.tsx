import { GitBranch } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { type GitPreview, type GitSource, listGitPreviews } from '../../../api/git.ts';
import { useQuery } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { Badge, Ports } from '../../parts/marks.tsx';
import { Note, withCode } from '../../parts/notes.tsx';
import { Empty, Loaded } from '../../parts/page.tsx';
import { applicationPath } from '../../paths.ts';
import { DeployAgain, RunBadge } from './controls.tsx';
import { OutputButton } from './output.tsx';

/** The tab Previews of an application. */
export function Previews({ source }: { readonly source: GitSource }): ReactNode {
  const { project, previews = [], previewDomain = '' } = source;
  const canChange = useCan('change');
  return (
    <>
      <div className="toolbar">
        <span className="muted grow">
          Each branch that matches {previews.join(' or ')} runs as an application of its own.
        </span>
        {canChange && (
          <Link className="button" href={`${applicationPath(project)}/variables?for=previews`}>
            Variables for previews
          </Link>
        )}
      </div>
      {previewDomain === '' && (
        <Note tone="info">
          Previews have no URLs until an admin enters their domain under “Settings” in the tab
          Repository.
        </Note>
      )}
      <Loaded result={useQuery(listGitPreviews, { project }, { kinds: ['record', 'service'] })}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={GitBranch} title="No previews">
              Push a branch that matches. Its preview is removed with the branch.
            </Empty>
          ) : (
            all.map((one) => <Preview key={one.project} preview={one} />)
          )
        }
      </Loaded>
    </>
  );
}

function Preview({ preview }: { readonly preview: GitPreview }): ReactNode {
  const { project, branch, urls, isRemoving, lastRun } = preview;
  const canChange = useCan('change');
  return (
    <article className="card revision" aria-label={`Preview of ${branch}`}>
      <div className="card-head">
        <h2 className="breaks">
          <Link href={applicationPath(project)}>{branch}</Link>
        </h2>
        {isRemoving ? (
          <Badge status={{ tone: 'busy', label: 'Removing' }} />
        ) : (
          <RunBadge run={lastRun} />
        )}
        {canChange && !isRemoving && lastRun !== null && (
          <div className="actions">
            <OutputButton project={project} run={lastRun.number} name={`Output of ${branch}`} />
            <DeployAgain project={project} />
          </div>
        )}
      </div>
      {urls.length > 0 && (
        <div className="breaks">
          <Ports urls={urls} ports={[]} />
        </div>
      )}
      {lastRun?.message !== undefined && <p className="muted">{withCode(lastRun.message)}</p>}
    </article>
  );
}
