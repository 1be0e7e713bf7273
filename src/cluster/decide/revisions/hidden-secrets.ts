import type { RevisionObject } from '../../../model/objects.ts';
import { secretCharsMin } from '../../../model/revisions/variables.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { sourceOfRevision } from './kept-source.ts';

/** A source is parsed once, however many services ask. */
const known = new WeakMap<RevisionObject, readonly string[]>();

/** The values of the secret variables of all revisions of the application. */
export function secretValuesOf(view: View, projectName: string): string[] {
  return [...new Set(revisionsOfProject(view, projectName).flatMap((one) => secretsOf(view, one)))];
}

/** Replaces the secret variables of all revisions of the application in the output of a container. */
export function maskSecrets(view: View, projectName: string, text: string): string {
  return secretValuesOf(view, projectName)
    .flatMap((one) => one.split('\n').map((line) => line.trim()))
    .filter((one) => one.length >= secretCharsMin)
    .sort((a, b) => b.length - a.length)
    .reduce((shown, secret) => shown.replaceAll(secret, '***'), text);
}

function secretsOf(view: View, revision: RevisionObject): readonly string[] {
  const cached = known.get(revision);
  if (cached !== undefined) return cached;
  const source = sourceOfRevision(view, revision);
  const secrets = (source?.secretNames ?? [])
    .map((name) => source?.given[name] ?? source?.stored[name] ?? '')
    .filter((value) => value.length >= secretCharsMin)
    // Hooks and other structures are quoted as JSON.
    .flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]);
  known.set(revision, secrets);
  return secrets;
}
