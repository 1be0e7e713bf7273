import { isWithin } from '../../base/absolute-path.ts';
import { isDatabaseName, isLinkedFile } from '../generated-keys.ts';
import { databaseFilesAmong, isDatabaseDirectory, withoutLog } from './database-files.ts';
import type { OwnData } from './own-data.ts';

/** What is known of a container's files. */
export type WrittenFiles = {
  /** The regular files that it has written outside of its mounts. */
  readonly files: readonly string[];
  readonly headOf: (file: string) => string;
  /** The names that its image has in a directory; null if the image lacks that. */
  readonly namesInImage: (dir: string) => readonly string[] | null;
  /** Paths that the user has called data, whatever they have. */
  readonly named: readonly string[];
};

export type DataPlace = Pick<OwnData, 'path' | 'form' | 'isUnknown'> & {
  readonly files: readonly string[];
};

const scratch = new RegExp(
  String.raw`^/(?:tmp|run|dev|var/(?:tmp|run|lock|spool|lib/(?:apt|dpkg|rpm|nginx|php))|lib/apk)/|` +
    String.raw`/(?:\.?(?:[\w.]+[-_])?caches?|__pycache__|node_modules|site-packages|staticfiles|` +
    String.raw`\.(?:npm|yarn|next|nuxt|git|pm2|pki))/|` +
    String.raw`^/home/app/static/|\.(?:log(?:\.[\w-]+)*|pid|lock|te?mp|cache|pyc)$|/cache\.\w+(?:-\w+)?$`,
  'i',
);
/** Only a database or a directory of uploads or data counts in these. */
const temporaryDir = /\/(?:te?mp|logs?)\/(?!(?:data|db|database)\/)/i;
/** Only a database counts in these. */
const system =
  /^\/(?:etc|s?bin|lib\w*|usr\/(?:local\/)?(?:s?bin|lib|etc))\/|\/\.(?!data\/)[^/]+\/|\/(?:sessions?|framework)\//;
const uploadDir = /^.*?\/(?:[\w-]*uploads?|uploaded[\w-]*|media|attachments)(?=\/)/i;
const dataDir = /\/\.?(?:data|storage|files|db|database)\//i;
const compiledCode = /\/(?:dist|build)\/.*\.(?:[cm]?js|ts|map)$/;
const dataName = new RegExp(
  String.raw`\.(?:jpe?g|png|gif|webp|avif|heic|pdf|docx?|xlsx?|pptx?|od[ts]|zip|mp[34]|mov|webm|wav|` +
    String.raw`csv|txt|md|(?:nd)?jsonl?|db|bin|dat|pickle|pkl)$|\/[\da-f-]{20,}$`,
  'i',
);
const settingsName =
  /(?:config|settings|manifest|package|package-lock|env|openapi|swagger|version)\.(?:json|txt)$/i;
const codeName =
  /\.(?:[cm]?[jt]sx?|py|rb|php|jar|css|html|prisma|sql|sh)$|^(?:package\.json|migrations|bin|js|css)$/;

/**
 * Finds the databases and uploads among a container's files, and groups them by the place that a volume would have.
 * After them come the places with other files that are not known to be temporary.
 */
export function ownDataPlaces({ files, headOf, namesInImage, named }: WrittenFiles): DataPlace[] {
  const places = new Map<string, DataPlace & { readonly files: string[] }>();
  const add = (path: string, form: DataPlace['form'], file: string): void => {
    const place = places.get(path) ?? { path, form, files: [] };
    places.set(path, place);
    place.files.push(file);
  };
  const dirsWithCode = new Map<string, boolean>();
  const hasCode = (dir: string): boolean => {
    if (!dirsWithCode.has(dir)) dirsWithCode.set(dir, imageHasCode(dir, namesInImage));
    return dirsWithCode.get(dir) === true;
  };
  const topAdded = (dir: string): string =>
    dir !== '/' && namesInImage(parentOf(dir)) === null ? topAdded(parentOf(dir)) : dir;
  const others = files.filter((file) => {
    const path = named.find((one) => isWithin(one, withoutLog(file)));
    if (path !== undefined) add(path, path === withoutLog(file) ? 'file' : 'directory', file);
    return path === undefined && !scratch.test(file);
  });
  // A new directory with scripts or styles is the result of a build at the start.
  const built = new Set(
    others.flatMap((one) =>
      /\.(?:js|css)$/.test(one) && !uploadDir.test(one) && !dataDir.test(one)
        ? topAdded(parentOf(one))
        : [],
    ),
  );
  const unknown: string[] = [];
  for (const [dir, own] of Map.groupBy(others, parentOf)) {
    const isOfServer = isDatabaseDirectory(own.map(nameOf));
    const databases = new Set(databaseFilesAmong(own.map((one) => ({ name: one, head: headOf(one) }))));
    for (const file of own) {
      const isDatabase = isOfServer || databases.has(file) || isDatabaseName(withoutLog(file));
      const uploads = uploadDir.exec(file)?.[0];
      const hasDataName = dataName.test(file) && !settingsName.test(file) && !built.has(topAdded(dir));
      const isUpload =
        uploads !== undefined ||
        (!temporaryDir.test(file) && ((dataDir.test(file) && !compiledCode.test(file)) || hasDataName));
      if (!isDatabase && system.test(file)) continue;
      if (!isDatabase && !isUpload) {
        const isOfBuild =
          compiledCode.test(file) || (built.has(topAdded(dir)) && namesInImage(dir) === null);
        if (!isOfBuild && !temporaryDir.test(file)) unknown.push(file);
        continue;
      }
      const path = isDatabase ? dir : (uploads ?? topAdded(dir));
      if (!hasCode(path)) add(path, 'directory', file);
      else if (isLinkedFile(withoutLog(file))) add(withoutLog(file), 'file', file);
      else add(path, 'mixed', file);
    }
  }
  const isCovered = (path: string): boolean =>
    path !== '/' && (places.get(parentOf(path))?.form === 'directory' || isCovered(parentOf(path)));
  const known = [...places.values()].filter(({ path }) => named.includes(path) || !isCovered(path));
  const byDir = Map.groupBy(
    unknown.filter((one) => !isCovered(one)),
    (one) => topAdded(parentOf(one)),
  );
  const groups = byDir.size > unknownPlacesMax ? new Map([['/', [...byDir.values()].flat()]]) : byDir;
  return [
    ...known.map((one) => ({ ...one, files: [...one.files, ...(groups.get(one.path) ?? [])] })),
    ...[...groups].flatMap(([path, own]): DataPlace[] =>
      places.has(path) ? [] : [{ path, form: 'mixed', files: own, isUnknown: true }],
    ),
  ];
}

/** Unknown files in more directories than this are kept together. */
const unknownPlacesMax = 5;
const codeDepthMax = 3;

/** Whether a volume at this directory would hide code of the image, also in its subdirectories. */
function imageHasCode(
  dir: string,
  namesInImage: WrittenFiles['namesInImage'],
  depth: number = 0,
): boolean {
  const names = namesInImage(dir) ?? [];
  if (/^\/(?:app|etc|usr|var|root|home|var\/lib)?$/.test(dir) || names.some((one) => codeName.test(one)))
    return true;
  // Committed uploads may look like code.
  if (depth === codeDepthMax || uploadDir.test(`${dir}/`)) return false;
  return names.some(
    (one) => !one.includes('.') && imageHasCode(`${dir}/${one}`, namesInImage, depth + 1),
  );
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
