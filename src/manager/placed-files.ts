import {
  decidePlaced,
  duePlacings,
  inheritedLists,
  type Placed,
  type Placing,
} from '../cluster/decide/locations/placed-files.ts';
import { wantedFilesOf } from '../cluster/decide/locations/wanted-files.ts';
import { versionOf } from '../cluster/decide/versions.ts';
import { isPartKey, pathOfPart } from '../cluster/lower/project-files.ts';
import { allOf, configsOfProject, get, type View } from '../cluster/state/view.ts';
import { isWithin } from '../base/absolute-path.ts';
import { fillKey, partKey, seedKey } from '../model/data/file-keys.ts';
import type { Records } from './records.ts';
import type { PlacedList } from '../model/data/placed-files.ts';
import { decideFormerFiles, type FormerFiles } from '../cluster/decide/locations/former-files.ts';

/* What the leader reads and writes while it places files. This is not among the queries, so it is loaded on demand. */

/** An archive in base64, in parts. */
type Parts = readonly string[];

export type PlacingInput = {
  readonly fill: Parts;
  /** Empty unless the files have come from a laptop or a shell. */
  readonly seed: Parts;
  /** What the data has got on other nodes. A list that the store has dropped is left out. */
  readonly former: readonly (PlacedList & { readonly fill: Parts })[];
  /** The mounted paths in it, by their names. The path itself has the empty name. */
  readonly mounted: readonly string[];
  readonly writers: readonly {
    readonly name: string;
    readonly containerId: string;
    readonly user?: string;
  }[];
};

export function allDuePlacings(view: View): Placing[] {
  return allOf(view, 'project').flatMap((one) =>
    one.placedFiles === undefined ? [] : duePlacings(view, one.name),
  );
}

export function inputOf(view: View, placing: Placing): PlacingInput {
  const { projectName, path, nodeId, refs } = placing;
  const inside = wantedFilesOf(view, projectName).filter(
    (one) => one.nodeId === nodeId && isWithin(path, one.path),
  );
  const nameOf = (inner: string): string => inner.slice(path.length + 1);
  const writers = inside.flatMap((inner) =>
    [...new Map(inner.tasks.map((one) => [`${one.serviceId} ${one.specHash}`, one])).values()].flatMap(
      (task) => {
        const service = get(view, 'service', task.serviceId);
        const { volumes = [], user } = (service && versionOf(service, task))?.spec ?? {};
        const isWriter = volumes.some((one) => one.source === inner.path && one.read_only !== true);
        return isWriter
          ? { name: nameOf(inner.path), containerId: task.containerId, ...(user && { user }) }
          : [];
      },
    ),
  );
  const partsOf = (key: string): string[] => {
    const count = Object.keys(refs.configs).filter(
      (one) => isPartKey(one) && pathOfPart(one) === key,
    ).length;
    const ids = Array.from({ length: count }, (_, part) => refs.configs[partKey(key, part)] ?? '');
    return ids.flatMap((id) => get(view, 'config', id)?.dataBase64 ?? []);
  };
  const former = inheritedLists(view, placing).flatMap((list) => {
    const fill = archivesOf(view, projectName).get(list.digest);
    return fill === undefined ? [] : { ...list, fill };
  });
  const mounted = inside.map((one) => nameOf(one.path));
  return {
    fill: partsOf(fillKey(path)),
    seed: partsOf(seedKey(path)),
    former,
    mounted,
    writers,
  };
}

/** All archives of an application's files that the store has, by their digests. */
export function archivesOf(view: View, projectName: string): Map<string, Parts> {
  const parts = configsOfProject(view, projectName).filter((one) => isPartKey(one.key));
  return new Map(
    [...Map.groupBy(parts, (one) => one.digest)].map(([digest, all]) => {
      const numbered = new Map(
        all.map((one) => [Number(one.key.slice(pathOfPart(one.key).length + 1)), one]),
      );
      return [digest, [...numbered].sort(([a], [b]) => a - b).map(([, one]) => one.dataBase64)];
    }),
  );
}

export function recordPlacing(records: Records, placing: Placing, result: Placed): Promise<void> {
  return records.write((view) => ({ changes: decidePlaced(view, placing, result), result: undefined }));
}

export function recordFormerFiles(records: Records, files: FormerFiles): Promise<void> {
  return records.write((view, ids) => ({
    changes: decideFormerFiles(view, files, ids),
    result: undefined,
  }));
}
