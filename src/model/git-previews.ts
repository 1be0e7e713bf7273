import { flag, number, object, optional, text, type ValueOf } from '../base/shape.ts';
import { parentInName } from './confine/names.ts';
import { type Collection, collection, type RecordObject } from './record.ts';
import type { Variables } from './revisions/variables.ts';

/** `id` tells it from an earlier preview of the same branch. `host` is "" if the repository names no domain. */
export type Preview = ValueOf<typeof preview>;
const preview = object({
  id: text,
  branch: text,
  label: text,
  host: text,
  createdMs: number,
  isRemoving: flag,
  /** The directory of its writable paths. A preview of version 0.5.0 has none, and keeps anonymous volumes instead. */
  dir: optional(text),
});

/** By the name of the preview's own application. */
export const previewRecords: Collection<Preview> = collection('git-previews', preview);

/** How many previews a repository has unless it asks for another number, and how many it can ask for. */
export const previewsUsual = 10;
export const previewsMax = 100;
/** Of all repositories together. */
export const clusterPreviewsMax = 300;

export const hostVariable = 'FLOTILLA_PREVIEW_HOST';
export const dirVariable = 'FLOTILLA_PREVIEW_DIR';
export const branchVariable = 'FLOTILLA_PREVIEW_BRANCH';

export type PreviewLookup = {
  readonly record: (of: Collection<Preview>, key: string) => RecordObject<Preview> | null;
};

/** The project that an application is a preview of; null if it is no preview, whatever its name is. */
export function parentOfPreview(records: PreviewLookup, projectName: string): string | null {
  const parent = parentInName(projectName);
  return parent !== null && records.record(previewRecords, projectName) !== null ? parent : null;
}

/** The same for a client, which can't read records: the daemon gives each preview the variable of its host. */
export function isPreview(projectName: string, variables: Variables = {}): boolean {
  return parentInName(projectName) !== null && Object.hasOwn(variables, hostVariable);
}
