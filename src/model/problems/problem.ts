import {
  flag,
  listOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { fixActionShape } from './fix.ts';

/** `critical`: something does not work, or data is at risk. `warning`: it works, but not as it should. */
export type Severity = ValueOf<typeof severityShape>;
export const severityShape = oneOf('critical', 'warning');

export type ClusterProblem = ValueOf<typeof problemShape>;
export const problemShape = named(
  'Problem',
  'Something that is wrong now. `id` stays the same while it lasts. `cause` and `fix` have only names and figures; ' +
    '`detail` can quote other programs. `causedBy`: the ID of the problem that this one follows from. ' +
    '`revision`: the one that it began with. No receiver is ' +
    'told about it if somebody has caused it on purpose (`isPlanned`), or until `silencedUntilMs`. Later versions ' +
    'may have further kinds, and further types of subjects.',
  object({
    id: text,
    kind: text,
    severity: severityShape,
    /** Two or three words, for a badge. */
    title: text,
    subject: object({ type: text, name: text }),
    projectName: nullable(text),
    serviceName: optional(text),
    sinceMs: number,
    cause: text,
    detail: optional(text),
    fix: text,
    actions: optional(listOf(fixActionShape)),
    causedBy: optional(text),
    revision: optional(number),
    /** When the problem ended that this one has followed from. No receiver is told unless it fails anew. */
    causeEndedMs: optional(number),
    isPlanned: optional(flag),
    silencedUntilMs: optional(number),
  }),
);

export function subjectText({ subject }: Pick<ClusterProblem, 'subject'>): string {
  return `${subject.type} ${subject.name}`;
}

export function causeText({ cause, detail }: ClusterProblem): string {
  return detail === undefined ? cause : `${cause}: ${detail}`;
}

/** The problems of one application, those that they follow from, a lost quorum, and the proxies of its URLs. */
export function problemsOfProject(
  all: readonly ClusterProblem[],
  { name: projectName, urls }: { readonly name: string; readonly urls: readonly string[] },
): ClusterProblem[] {
  const shared = ['no-quorum', ...(urls.length > 0 ? ['proxy-failed'] : [])];
  const causes = new Set(
    all.flatMap((one) => (one.projectName === projectName ? (one.causedBy ?? []) : [])),
  );
  return all.filter(
    (one) => one.projectName === projectName || causes.has(one.id) || shared.includes(one.kind),
  );
}

/** Whether a problem only says that somebody's change has not been deployed yet. `status` then still exits with 0. */
export function awaitsDeployment({ kind, isPlanned }: ClusterProblem): boolean {
  return isPlanned === true && (kind === 'settings-not-applied' || kind === 'files-outdated');
}
