import { familiarName, parseImageName } from '../../base/image-reference.ts';

const testSuffix = '_git-test';
const previewSuffix = '_git-preview';

/** The application in which a commit of this project is tested. */
export function testProjectOf(projectName: string): string {
  return `${projectName}${testSuffix}`;
}

/** The project whose images and build cache an application has. A preview has its own. */
export function homeProjectOf(projectName: string): string {
  return projectName.endsWith(testSuffix) ? projectName.slice(0, -testSuffix.length) : projectName;
}

/** Whether the name belongs to the tests of a project, or holds the permits of its previews. */
export function isReservedName(projectName: string): boolean {
  return projectName.endsWith(testSuffix) || projectName.endsWith(previewSuffix);
}

/** The application in which a branch of this project is previewed. */
export function previewProjectOf(projectName: string, label: string): string {
  return `${projectName}${previewSuffix}-${label}`;
}

/** The project in the name of a preview. NOTE: other applications may have such a name, too: see `parentOfPreview`. */
export function parentInName(projectName: string): string | null {
  return /^(.+)_git-preview-[a-z\d-]+$/.exec(projectName)?.[1] ?? null;
}

/** The name under which an application's permits are kept. All previews of `shop` have those of `shop_git-preview`. */
export function permitHolderOf(projectName: string): string {
  const parent = parentInName(projectName);
  return parent === null ? homeProjectOf(projectName) : `${parent}${previewSuffix}`;
}

/** The project that may give this name to a new volume, network, secret or config. */
export function projectReserving(name: string, projects: readonly string[]): string | null {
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
