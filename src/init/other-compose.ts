import { isAppError } from '../base/app-error.ts';
import { textIn } from '../base/record.ts';
import { databaseNamed } from '../model/data/databases.ts';
import { writtenServices } from '../spec/print/add-to-file.ts';
import { generate } from './generate.ts';
import { type Folder, pathsIn } from './recipe.ts';

export type UnrelatedFile = {
  readonly message: string;
  /** It only has databases and their tools, so it is meant for a laptop. */
  readonly isForLaptop: boolean;
  /** The flag that adds the same databases, after a space; '' for none. */
  readonly flags: string;
};

const tools =
  /admin|mail|minio|localstack|memcached|mongo-express|commander|insight|kafka|zookeeper|meilisearch/;
const kinds: Readonly<Record<string, string>> = {
  postgres: 'postgres',
  mysql: 'mariadb',
  redis: 'redis',
};

/** Describes a compose file that doesn't build the project of its repository; null if it does, or if there is none. */
export function unrelatedFile(top: Folder, path: string, dir?: string): UnrelatedFile | null {
  const services = writtenServices(top.text(path) ?? '');
  const usesSources = (service: (typeof services)[number]): boolean =>
    !('image' in service) ||
    'build' in service ||
    /"\.\.?\/?[:"]/.test(JSON.stringify(service['volumes'] ?? ''));
  if (services.length === 0 || services.some(usesSources)) return null;
  const images = services.map((one) => textIn(one, 'image'));
  const isForLaptop = images.every((one) => databaseNamed(one) !== undefined || tools.test(one));
  const title = projectTitle(top, { dir, isForLaptop });
  if (title === null) return null;
  const databases = new Set(images.flatMap((one) => kinds[databaseNamed(one)?.family ?? ''] ?? []));
  if (databases.has('postgres')) databases.delete('mariadb');
  return {
    message:
      `${path} only runs ${[...new Set(images)].slice(0, 5).join(', ')}, ` +
      `and does not build this project (${title})`,
    isForLaptop: isForLaptop && images.some((one) => databaseNamed(one) !== undefined),
    flags: databases.size === 0 ? '' : ` --with ${[...databases].join(',')}`,
  };
}

/** Whether a compose file builds another application: the top has a project, and the file uses nothing above itself. */
export function isOfNeighbour(top: Folder, path: string): boolean {
  const services = writtenServices(top.text(path) ?? '');
  const sources = JSON.stringify(services.map(({ build, volumes }) => [build, volumes]));
  return services.length > 0 && !/"(?:\.\/)?\.\.["/:]/.test(sources) && hasProject(top);
}

/** Whether a compose file can be generated for a folder. */
export function hasProject(folder: Folder): boolean {
  try {
    generate(folder, { suggest: String });
    return true;
  } catch (error) {
    if (isAppError(error)) return false;
    throw error;
  }
}

function projectTitle(
  top: Folder,
  { dir, isForLaptop }: { readonly dir: string | undefined; readonly isForLaptop: boolean },
): string | null {
  try {
    const { title, dockerfile } = generate(top, { dir, suggest: String });
    // Plain pages need no build.
    return dockerfile?.startsWith('FROM nginx') === true ? null : title;
  } catch (error) {
    if (!isAppError(error)) throw error;
    const list = new RegExp(
      String.raw`(?:^|\/)(?:package\.json|requirements\.txt|pyproject\.toml|go\.mod|` +
        String.raw`Gemfile|composer\.json|Cargo\.toml|pom\.xml)$`,
    );
    return (isForLaptop ? pathsIn(top).find((one) => list.test(one)) : null) ?? null;
  }
}
