import { isWithin } from '../../base/absolute-path.ts';
import { base64FromBytes, bytesFromBase64 } from '../../base/base64.ts';
import type { SentEntry } from '../../model/data/sent-files.ts';
import { hasList, joinParts, packTexts } from '../../os/packed-files.ts';
import { sha256Of } from '../../os/paths/project-entries.ts';
import type { LoadedProject } from '../load-project.ts';
import { type Files, inParts } from './copies.ts';
import { AppError } from '../../base/app-error.ts';

type Texts = Map<string, Uint8Array>;

/** The files of the editor in a mounted path, by their names in it. The path itself has the empty name. */
function typedIn({ source, deployment }: LoadedProject, path: string): Texts {
  const typed = [...(source.texts ?? [])].filter(([one]) => !deployment.configFiles.includes(one));
  return within(
    path,
    typed.map(([one, text]) => [one, new TextEncoder().encode(text)]),
  );
}

function within(path: string, files: readonly (readonly [string, Uint8Array])[]): Texts {
  return new Map(
    files.flatMap(([one, bytes]) => (isWithin(path, one) ? [[one.slice(path.length + 1), bytes]] : [])),
  );
}

/**
 * The files of a mounted path after an edit. `before`: those that it had; undefined if it had none, or has them in
 * place. They stay unless the editor has changed something there.
 */
export function withTyped(
  loaded: LoadedProject,
  path: string,
  before: Files[string] | undefined,
): Files[string] | undefined {
  const { texts, revision } = loaded.source;
  if (texts === undefined) return before;
  const typed = typedIn(loaded, path);
  const kept = Object.entries(revision?.source.files ?? {}).flatMap(([one, content]) =>
    content === null || loaded.deployment.configFiles.includes(one)
      ? []
      : [[one, bytesFromBase64(content)] as const],
  );
  const former = within(path, kept);
  if (typed.size === 0) return before;
  if (before === undefined) return inParts(packTexts(typed));
  // The editor only sends the files that were edited. A directory may take the place of a file, or the other way round.
  if (packTexts(former).digest === before.digest)
    return inParts(packTexts(typed.has('') || former.has('') ? typed : new Map([...former, ...typed])));
  const changed = new Map(
    [...typed].filter(
      ([name, bytes]) =>
        !former.has(name) || base64FromBytes(bytes) !== base64FromBytes(former.get(name) ?? bytes),
    ),
  );
  if (changed.size === 0) return before;
  if (hasList(before.parts[0] ?? '') && !changed.has(''))
    throw new AppError({
      code: 'CLI_REMOTE_MOUNT',
      message: `${path} is too large for the editor to change a file in it`,
      hint: "make this change in the project's directory or in its repository",
    });
  const base = hasList(before.parts[0] ?? '') ? undefined : joinParts(before.parts);
  return inParts(packTexts(changed, base));
}

/** Whether the editor has changed or added a file in this path. */
export function isEdited(loaded: LoadedProject, path: string): boolean {
  const kept = loaded.source.revision?.source.files ?? {};
  return [...typedIn(loaded, path)].some(
    ([name, bytes]) => kept[name === '' ? path : `${path}/${name}`] !== base64FromBytes(bytes),
  );
}

export function typedEntries(loaded: LoadedProject, path: string): SentEntry[] {
  const plain = { kind: 'file', mode: 0o644, uid: 0, gid: 0, claim: 'tracked' } as const;
  return [...typedIn(loaded, path)].map(([name, bytes]) => ({
    ...plain,
    name,
    digest: sha256Of(bytes),
  }));
}
