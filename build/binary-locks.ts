import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

type Locked = { readonly version: string; readonly integrity: string };

/**
 * Writes a package.json and a lock file for each architecture, with which packaging/stage.sh fetches a server's
 * binaries. An npm package can't have the project's own lock file. These name no system, so npm accepts them on a Mac.
 */
export function writeBinaryLocks(root: string, dir: string): void {
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, Locked>>;
  };
  mkdirSync(dir);
  for (const arch of ['x64', 'arm64']) {
    const dependencies: Record<string, string> = {};
    const packages: Record<string, object> = { '': { dependencies } };
    for (const name of [`node-linux-${arch}`, `@koromix/koffi-linux-${arch}`]) {
      const { version, integrity } = lock.packages[`node_modules/${name}`] ?? {};
      if (version === undefined || integrity === undefined)
        throw new Error(`the lock file lacks ${name}`);
      dependencies[name] = version;
      packages[`node_modules/${name}`] = { version, integrity };
    }
    writeFileSync(join(dir, `${arch}.package.json`), JSON.stringify({ dependencies }));
    writeFileSync(join(dir, `${arch}.lock.json`), JSON.stringify({ lockfileVersion: 3, packages }));
  }
}
