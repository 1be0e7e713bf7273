import { listRevisions } from '../../../api/projects.ts';
import { type ProjectSource, readSource } from '../../../api/sources.ts';
import { client } from '../../data/client.ts';
import { revisionText } from '../application/revision-text.ts';
import { type Route, withRoute } from './add-route.ts';

export type OtherFile = { readonly path: string; readonly text: string; readonly isChanged?: boolean };

/** What is being edited. `revision`: the one that it is based on. */
export type Draft = {
  readonly revision: number;
  readonly hostname: string;
  readonly repository?: string | undefined;
  readonly lacks?: readonly string[] | undefined;
  /** Where the text came from. `generated`: from the stored definitions, because there is no file. */
  readonly origin: 'new' | 'files' | 'generated';
  readonly files: readonly (ProjectSource['files'][number] & { readonly text: string })[];
  readonly workingDir?: string | undefined;
  /** Small files such as `.env`. Only those with `isChanged` are sent. */
  readonly otherFiles?: readonly OtherFile[] | undefined;
  readonly isEdited: boolean;
};

const example = `services:
  web:
    image: nginx:alpine
    ports:
      - "8080:80"
    restart: unless-stopped
`;

/** The edits of this tab that were not deployed, or else the source of the application. */
export async function openDraft(project: string): Promise<Draft> {
  const kept = sessionStorage.getItem(keyOf(project));
  // NOTE: only `keepDraft` writes it.
  if (kept !== null) return JSON.parse(kept) as Draft;
  const source = await client.call(readSource, { project });
  const isComplete = source.files.every((one) => (one.storedText ?? one.diskText) !== null);
  const origin = isComplete ? 'files' : source.revision === 0 ? 'new' : 'generated';
  const first = origin === 'generated' ? await generated(project, source.revision) : example;
  const files = source.files.map((file, index) => ({
    ...file,
    text: isComplete ? (file.storedText ?? file.diskText ?? '') : index === 0 ? first : 'services: {}\n',
  }));
  return { ...source, origin, files, isEdited: false };
}

/** Edits survive a reload, and a visit to another page. */
export function keepDraft(project: string, draft: Draft | null): void {
  if (draft?.isEdited === true) sessionStorage.setItem(keyOf(project), JSON.stringify(draft));
  else sessionStorage.removeItem(keyOf(project));
}

/** Adds a route to the draft, where the user can review it. */
export async function draftRoute(project: string, route: Route): Promise<void> {
  const draft = await openDraft(project);
  const texts = withRoute(
    draft.files.map((one) => one.text),
    route,
  );
  if (texts === null)
    throw new Error(
      `the service ${route.service} or its routes come from an alias or another file: ` +
        `add x-ingress under Configuration › Editor`,
    );
  const files = draft.files.map((one, index) => ({ ...one, text: texts[index] ?? one.text }));
  keepDraft(project, { ...draft, files, isEdited: true });
}

async function generated(project: string, newest: number): Promise<string> {
  const present = (await client.call(listRevisions, { project })).find((one) => one.isPresent);
  return revisionText(project, present?.number ?? newest, { isHidden: false });
}

function keyOf(project: string): string {
  return `flotilla-draft ${project}`;
}
