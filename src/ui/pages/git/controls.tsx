import type { ReactNode } from 'react';
import {
  type GitSettings,
  type GitSource,
  listGitSources,
  putGitSource,
  syncGitSource,
} from '../../../api/git.ts';
import type { ValueOf } from '../../../base/shape.ts';
import { type GitRun, stateText } from '../../../model/git.ts';
import type { VariableSet } from '../../../model/revisions/variables.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { type Result, useQuery } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import type { Status } from '../../data/status.ts';
import { Store } from '../../data/store.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { Choice, Field, MoreFields, wordsOf } from '../../parts/fields.tsx';
import { LoginFields, loginsOf } from '../../parts/login-fields.tsx';
import { Badge } from '../../parts/marks.tsx';
import { changedOptions, OptionFields } from './option-fields.tsx';

const runStatuses: Readonly<Record<ReturnType<typeof stateText>, Status>> = {
  waiting: { tone: 'busy', label: 'Waiting' },
  running: { tone: 'busy', label: 'Running' },
  deployed: { tone: 'good', label: 'Deployed' },
  failed: { tone: 'bad', label: 'Failed' },
  superseded: { tone: 'idle', label: 'Superseded' },
  unchanged: { tone: 'idle', label: 'Unchanged' },
  cancelled: { tone: 'idle', label: 'Cancelled' },
  paused: { tone: 'idle', label: 'Paused' },
  overruled: { tone: 'idle', label: 'Overruled' },
  'rolled-back': { tone: 'warn', label: 'Rolled back' },
};

export function RunBadge({ run }: { readonly run: GitRun | null }): ReactNode {
  return run && <Badge status={runStatuses[stateText(run)]} />;
}

export function useGitSources(): Result<readonly GitSource[]> {
  // A failed poll changes no record.
  return useQuery(listGitSources, {}, { kinds: ['record'], everyMs: 10_000 });
}

/** The last answer to saved settings. Only that has the secret of a new webhook. */
export const lastSaved = new Store<
  (ValueOf<typeof putGitSource.response.shape> & { readonly project: string }) | null
>(null);

export async function saveRepository(
  project: string,
  form: FormData,
  present?: GitSource,
): Promise<void> {
  const [token, username, logins] = [
    fieldOf(form, 'token'),
    fieldOf(form, 'username').trim(),
    loginsOf(form),
  ];
  const statusToken = fieldOf(form, 'statusToken');
  const hadStatus = present === undefined || present.reportsStatus === true;
  // Only what has changed is sent, because some settings start a run.
  const changedText = (
    name: 'url' | 'branch' | 'tags' | 'statusUrl' | 'testService' | 'previewDomain',
  ): string | undefined => {
    const text = fieldOf(form, name).trim();
    return !form.has(name) || text === (present?.[name] ?? '') ? undefined : text;
  };
  const changedWords = (name: 'files' | 'profiles' | 'previews'): string[] | undefined =>
    fieldOf(form, name) === (present?.[name] ?? []).join(', ') ? undefined : wordsOf(form, name);
  const body: GitSettings = {
    url: changedText('url'),
    branch: changedText('branch'),
    tags: changedText('tags'),
    statusUrl: changedText('statusUrl'),
    testService: changedText('testService'),
    previewDomain: changedText('previewDomain'),
    files: changedWords('files'),
    profiles: changedWords('profiles'),
    previews: changedWords('previews'),
    options: changedOptions(form, present?.options),
    hasWebhook: form.has('webhook'),
    ...(form.has('status') !== hadStatus && { reportsStatus: !hadStatus }),
    ...(statusToken !== '' && { statusToken }),
    ...(token !== '' && { token }),
    ...(username !== '' && { username }),
    ...(logins.length > 0 && { logins }),
  };
  const saved = await client.call(putGitSource, { project, update: present !== undefined, body });
  lastSaved.set({ ...saved, project });
}

/** `variables`: the fields for those of a new application. */
export function GitFields({
  present,
  variables,
}: {
  readonly present?: GitSource;
  readonly variables?: Readonly<Record<VariableSet, ReactNode>>;
}): ReactNode {
  const isAdmin = useCan('admin');
  const unchanged = present && 'As before';
  return (
    <>
      <Field
        label="URL of the repository"
        name="url"
        defaultValue={present?.url}
        placeholder="https://github.com/acme/shop.git"
        about="For an ssh URL, Flotilla generates a deploy key."
        required
      />
      <div className="pair">
        <Field
          label="Branch"
          name="branch"
          defaultValue={present?.branch}
          placeholder="The default branch"
        />
        <Field
          label="Compose files"
          name="files"
          defaultValue={present?.files?.join(', ')}
          placeholder="compose.yaml"
        />
      </div>
      <Field
        label="Access token"
        name="token"
        type="password"
        placeholder={unchanged ?? 'For a private repository'}
      />
      {variables?.production}
      <div className="pair">
        <Field
          label="Branches with a preview"
          name="previews"
          defaultValue={present?.previews?.join(', ')}
          placeholder="feature/*"
        />
        {isAdmin && (
          <Field
            label="Domain of the previews"
            name="previewDomain"
            defaultValue={present?.previewDomain}
            placeholder="preview.example.com"
          />
        )}
      </div>
      {variables?.previews}
      <Choice name="webhook" defaultChecked={present?.hasWebhook}>
        Create a webhook, so that a push is noticed at once
      </Choice>
      <OptionFields present={present?.options} />
      <MoreFields title="Releases and commit statuses">
        <Field
          label="Follow tags"
          name="tags"
          defaultValue={present?.tags}
          placeholder="v*"
          about="The highest tag that matches is deployed, instead of a branch."
        />
        <Choice name="status" defaultChecked={present === undefined || present.reportsStatus === true}>
          Set the status of commits at GitHub, GitLab or Gitea, if there is a token
        </Choice>
        <div className="pair">
          <Field
            label="Token for statuses"
            name="statusToken"
            type="password"
            placeholder={unchanged ?? 'The access token'}
          />
          <Field
            label="Page of the repository"
            name="statusUrl"
            defaultValue={present?.statusUrl}
            about="Only needed if an ssh URL doesn't tell it."
          />
        </div>
      </MoreFields>
      <MoreFields title="Tests, profiles and logins">
        <div className="pair">
          <Field
            label="Test service"
            name="testService"
            defaultValue={present?.testService}
            about="It has to exit with 0 before a push is deployed."
          />
          <Field label="Profiles" name="profiles" defaultValue={present?.profiles?.join(', ')} />
        </div>
        {variables?.tests}
        <Field
          label="User of the access token"
          name="username"
          placeholder={unchanged}
          about="Only some Git servers need it."
        />
        <LoginFields />
      </MoreFields>
    </>
  );
}

export function DeployAgain({ project }: { readonly project: string }): ReactNode {
  return (
    <button
      onClick={() => startChange(`Queue a run of ${project}`, client.call(syncGitSource, { project }))}
    >
      Deploy again
    </button>
  );
}
