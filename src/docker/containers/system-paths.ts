import type { InspectedContainer } from '../../api/inspected-container.ts';
import type { JsonRecord } from '../../base/record.ts';
import {
  defaultSystemPaths,
  ownSystemPaths,
  systemPathAnnotations,
  systemPathLists,
} from '../../model/system-paths.ts';
import { badRequest } from '../errors.ts';
import type { Settings } from '../settings.ts';

type Keys = {
  readonly annotations: Readonly<Record<string, string>>;
  readonly security_opt: readonly string[];
};

const unconfined = 'systempaths=unconfined';

/** `Annotations` and `SecurityOpt`, with what `MaskedPaths` and `ReadonlyPaths` add. Errors: DOCKER_BAD_REQUEST. */
export function readSystemPaths(host: Settings): Keys {
  const [annotations, options] = [host.textMap('Annotations'), host.texts('SecurityOpt') ?? []];
  // `--security-opt systempaths=unconfined` arrives as empty lists.
  if (systemPathLists.every((list) => host.texts(list)?.length === 0))
    return { annotations, security_opt: [...new Set([...options, unconfined])] };
  const isUnmasked = host.flag('Privileged') === true || hasUnconfined(options);
  const own = systemPathLists.flatMap((list) => {
    const paths = host.texts(list);
    const wrong = paths?.find((path) => !/^\/.*$/.test(path));
    if (wrong !== undefined)
      throw badRequest(`${host.nameOf(list)}: ${JSON.stringify(wrong)} is not an absolute path`);
    // The copy of an inspected container names the defaults.
    if (paths === undefined || paths.join() === (isUnmasked ? '' : defaultSystemPaths[list].join()))
      return [];
    return [[systemPathAnnotations[list], paths.join('\n')] as const];
  });
  return { annotations: { ...annotations, ...Object.fromEntries(own) }, security_opt: options };
}

/** The reverse, for `inspect`. */
export function dockerSystemPaths({
  Annotations = {},
  Privileged,
  SecurityOpt,
}: InspectedContainer['HostConfig']): JsonRecord {
  const lists = systemPathLists.map((list) => [
    list,
    ownSystemPaths(Annotations, list) ??
      (hasUnconfined(SecurityOpt) ? [] : Privileged ? null : defaultSystemPaths[list]),
  ]);
  const others = Object.entries(Annotations).filter(
    ([name]) => !Object.values(systemPathAnnotations).includes(name),
  );
  return {
    ...Object.fromEntries(lists),
    Annotations: others.length === 0 ? undefined : Object.fromEntries(others),
  };
}

function hasUnconfined(options: readonly string[]): boolean {
  return options.some((one) => one.replace(':', '=') === unconfined);
}
