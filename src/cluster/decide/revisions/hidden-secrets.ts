import type { RevisionObject } from '../../../model/objects.ts';
import { secretCharsMin } from '../../../model/revisions/variables.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { sourceOfRevision } from './kept-source.ts';
import { bytesFromBase64 } from '../../../base/base64.ts';
import { hideSecrets } from '../../../base/hide-secrets.ts';
import { versionsOf } from '../revisions.ts';
import { secretSpellings } from '../../../model/revisions/secret-spellings.ts';

/** A source is parsed once, however many services ask. */
const known = new WeakMap<RevisionObject, readonly string[]>();

/** The values of the secret variables of all revisions of the application. */
export function secretValuesOf(view: View, projectName: string): string[] {
  return [...new Set(revisionsOfProject(view, projectName).flatMap((one) => secretsOf(view, one)))];
}

/** Replaces the secret variables of all revisions of the application in the output of a container. */
export function maskSecrets(view: View, projectName: string, text: string): string {
  return masked(text, secretValuesOf(view, projectName));
}

/**
 * For text that leaves the cluster. It also replaces what nobody has marked as a secret: the variables of the revision,
 * the environment and the secrets of its services, and whatever looks like a password.
 */
export function maskAllValues(view: View, revision: RevisionObject, text: string): string {
  const source = sourceOfRevision(view, revision);
  const versions = versionsOf(view, revision);
  const ofServices = Object.values(versions).flatMap(({ spec, refs }) => [
    ...Object.values(spec.environment ?? {}).flatMap((one) => one ?? []),
    ...Object.values(refs.secrets).map((id) =>
      new TextDecoder().decode(bytesFromBase64(get(view, 'secret', id)?.dataBase64 ?? '')),
    ),
  ]);
  const values = [...Object.values({ ...source?.stored, ...source?.given }), ...ofServices];
  // The message names the application and its services anyway.
  const others = values.filter((one) => one !== revision.projectName && !Object.hasOwn(versions, one));
  return hideSecrets(masked(text, [...secretValuesOf(view, revision.projectName), ...others]));
}

function masked(text: string, values: readonly string[]): string {
  return secretSpellings(values).reduce((shown, secret) => shown.replaceAll(secret, '***'), text);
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
