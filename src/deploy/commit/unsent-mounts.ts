import { isWithin } from '../../base/absolute-path.ts';
import type { Deployment } from '../../model/deployment.ts';
import { namesIn } from '../../os/compose-host.ts';
import { pathExistsSync, statFileSync } from '../../os/sync-files.ts';

/** `path`: its place in the project, such as `services.web.volumes[0]`. */
export type UnsentMount = { readonly path: string; readonly advice: string };

const dotenvAdvice =
  'the repository has no .env: replace this mount with `env_file: .env`, ' +
  'which gets the variables of `flotilla env set`';

/** The mounts of files of a checkout that don't travel with the deployment. No node has the checkout itself. */
export function unsentMounts({ project, workingDir, files = {} }: Deployment): UnsentMount[] {
  return Object.entries(project.services).flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap(({ type, source = '', read_only: isReadOnly = false }, index) => {
      const path = `services.${name}.volumes[${index}]`;
      if (source === `${workingDir}/.env` && !pathExistsSync(source))
        return { path, advice: dotenvAdvice };
      const isOfCheckout = type === 'bind' && isWithin(workingDir, source) && hasContent(source);
      if (!isOfCheckout || (isReadOnly && Object.hasOwn(files, source))) return [];
      const advice = isReadOnly
        ? "this mount doesn't get the files of the repository: copy them into the image"
        : "a writable mount doesn't get the files of the repository: add `:ro`, or use a volume for data";
      return { path, advice };
    }),
  );
}

/** A directory for data often has a hidden file such as `.gitkeep`. */
function hasContent(path: string): boolean {
  if (!pathExistsSync(path)) return false;
  return (
    statFileSync(path)?.isFile === true ||
    namesIn(path)
      .values()
      .some((name) => !name.startsWith('.'))
  );
}
