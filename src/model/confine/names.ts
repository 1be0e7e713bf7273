import { familiarName, parseImageName } from '../../base/image-reference.ts';

const testSuffix = '_git-test';

/** The application in which a commit of this project is tested. */
export function testProjectOf(projectName: string): string {
  return `${projectName}${testSuffix}`;
}

/** The project whose permits and images an application has. */
export function homeProjectOf(projectName: string): string {
  return projectName.endsWith(testSuffix) ? projectName.slice(0, -testSuffix.length) : projectName;
}

/** The project of a volume, network, secret or config that no application has created. */
export function ownerOfObject(name: string, projects: readonly string[]): string | null {
  return ownerOfName(
    name,
    projects.filter((one) => name.startsWith(`${one}_`)),
  );
}

/** The project that a name belongs to: `shop_data` and `shop-web` are of `shop`, unless a longer project fits. */
export function ownerOfName(name: string, projects: readonly string[]): string | null {
  const fitting = projects.filter(
    (one) => name === one || name.startsWith(`${one}_`) || name.startsWith(`${one}-`),
  );
  return fitting.sort((a, b) => b.length - a.length)[0] ?? null;
}

/** The name of an image without tag and digest, as `flotilla images` shows it; null if it is invalid. */
export function repositoryOf(reference: string): string | null {
  const name = parseImageName(reference);
  return name.ok ? familiarName(name.value) : null;
}

/** `shop-web`, `shop/web` and `registry.example.com/team/shop-web` are of `shop`. */
export function ownerOfImage(reference: string, projects: readonly string[]): string | null {
  const name = parseImageName(reference);
  if (!name.ok) return null;
  const parts = name.value.path.replace(/^library\//, '').split('/');
  const homes = projects.map(homeProjectOf);
  return (
    parts.slice(0, -1).findLast((one) => homes.includes(one)) ?? ownerOfName(parts.at(-1) ?? '', homes)
  );
}
