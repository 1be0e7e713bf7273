import { keyWords } from '../../../base/key-words.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import { sharedLabel } from '../../../model/data/data-record.ts';
import { pathOf } from '../../../model/data/mount-kinds.ts';
import type { Extensions, Project } from '../../../model/project.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { patch, put } from '../draft.ts';
import { problem } from '../stack-objects.ts';

/** `x-shared` is our own extension, so the loader has not validated it. */
export function checkShared({ services, volumes = {} }: Project): Diagnostic[] {
  const check = (declared: Extensions, path: string, obstacle: string | null): Diagnostic[] => {
    const value = declared['x-shared'];
    if (value === undefined || value === false || (value === true && obstacle === null)) return [];
    const hint = value === true ? (obstacle ?? '') : 'use true or false';
    const message = `${keyWords(path)}: x-shared can't be ${JSON.stringify(value)} here`;
    return [problem({ code: 'CLUSTER_KEY_REFUSED', message, hint, path: `${path}.x-shared` })];
  };
  const where = 'declare it on a bind mount, or on a volume under the top-level key volumes';
  return [
    ...Object.entries(volumes).flatMap(([key, volume]) =>
      check(
        volume,
        `volumes.${key}`,
        volume.external === true
          ? `an external volume is declared where it is created: flotilla volume create --label ${sharedLabel}=true …`
          : volume.driver_opts?.['device'] === undefined || volume.driver_opts['type'] === 'tmpfs'
            ? 'each node would have its own files: name the shared storage in driver_opts.device'
            : null,
      ),
    ),
    ...Object.entries(services).flatMap(([name, spec]) => [
      ...check(spec, `services.${name}`, where),
      ...(spec.volumes ?? []).flatMap((mount, index) =>
        check(mount, `services.${name}.volumes.${index}`, pathOf(mount) === null ? where : null),
      ),
    ]),
  ];
}

/**
 * Gives the volumes of a deployment the label for `x-shared`, or takes it away for `x-shared: false`. Unlike the rest
 * of its definition, that can change while a volume exists. In: the volumes by key, and the changes that create them.
 */
export function withSharing(
  view: View,
  project: Project,
  { ids, changes }: { readonly ids: ReadonlyMap<string, string>; readonly changes: readonly Change[] },
): Change[] {
  const next = [...changes];
  for (const [key, id] of ids) {
    const declared = project.volumes?.[key]?.['x-shared'];
    const at = next.findIndex((one) => one.kind === 'put' && one.object.id === id);
    const change = next[at];
    const volume = change?.kind === 'put' ? change.object : get(view, 'volume', id);
    if (typeof declared !== 'boolean' || volume?.kind !== 'volume') continue;
    const { [sharedLabel]: label, ...others } = volume.labels;
    if (declared === (label === 'true')) continue;
    const labels = declared ? { ...others, [sharedLabel]: 'true' } : others;
    if (at < 0) next.push(patch<'volume'>(volume, { labels }));
    else next[at] = put({ ...volume, labels });
  }
  return next;
}
