import { type JsonRecord, recordIn, textIn, textMapIn } from '../base/record.ts';
import type { Folder } from './recipe.ts';

/** How the packages of a Node.js project are installed. */
export type Packages = {
  readonly manager: string;
  /** The instruction that installs the manager or sets it up; '' if there is none. */
  readonly tool: string;
  /** The files that decide what is installed. null: installing needs the sources, too. */
  readonly files: readonly string[] | null;
  readonly install: string;
  /** Removes the packages for development. null: that isn't safe. */
  readonly prune: string | null;
  readonly notes: readonly string[];
};

const managersByLock: Readonly<Record<string, string>> = {
  'pnpm-lock.yaml': 'pnpm',
  'yarn.lock': 'yarn',
  'npm-shrinkwrap.json': 'npm',
  'package-lock.json': 'npm',
};

export function packagesOf(folder: Folder, manifest: JsonRecord, isPlainNpm: boolean): Packages {
  const names = folder.names('.');
  const locks = Object.keys(managersByLock).filter((one) => names.includes(one));
  const [, named, version] =
    /^(npm|pnpm|yarn)@(\d+[\w.-]*)/.exec(textIn(manifest, 'packageManager')) ?? [];
  const manager = named ?? managersByLock[locks[0] ?? ''] ?? 'npm';
  const lock = locks.find((one) => managersByLock[one] === manager);
  const lockText = lock === undefined ? null : (folder.text(lock) ?? '');
  // An open range, such as >=8, says less than the format of the lock file.
  const engine = /^[~^=v]?(\d+(?:\.[\dx]+){0,2})$/.exec(
    textIn(recordIn(manifest, 'engines') ?? {}, manager),
  )?.[1];
  const commands = commandsOf(manager, { version: version ?? engine, lockText });
  const hasWorkspaces = isWorkspaceTop(folder);
  const settings = ['.npmrc', '.yarnrc', '.yarnrc.yml', 'pnpm-workspace.yaml', '.pnpmfile.cjs'];
  const others = locks.filter((one) => one !== lock);
  return {
    ...commands,
    ...(manager === 'npm' && !isPlainNpm && forNpm12(folder, manifest, commands.install)),
    manager,
    files:
      hasWorkspaces || needsSources(names, manifest)
        ? null
        : [
            'package.json',
            lock ?? `${usualLocks[manager]}*`,
            ...settings.filter((one) => names.includes(one)),
          ],
    prune: hasWorkspaces ? null : commands.prune,
    notes: [
      ...(lock === undefined
        ? [
            `There is no lock file, so builds may get other versions. Run ${manager} install, and commit it.`,
          ]
        : []),
      ...(others.length > 0 ? [`The build uses ${manager}, and ignores ${others.join(' and ')}.`] : []),
    ],
  };
}

export function isWorkspaceTop(folder: Folder): boolean {
  return (
    /"workspaces"\s*:/.test(folder.text('package.json') ?? '') ||
    /^packages:/m.test(folder.text('pnpm-workspace.yaml') ?? '')
  );
}

export function hasLockFile(folder: Folder): boolean {
  return folder.names('.').some((one) => Object.hasOwn(managersByLock, one));
}

const usualLocks: Readonly<Record<string, string>> = {
  npm: 'package-lock.json',
  pnpm: 'pnpm-lock.yaml',
  yarn: 'yarn.lock',
};

/**
 * Lets npm 12 install what its predecessors do: by default, it skips install scripts, which leaves native modules
 * unbuilt, and refuses packages from Git and URLs. A project's own settings win. It also ignores npm-shrinkwrap.json.
 */
function forNpm12(folder: Folder, manifest: JsonRecord, install: string): Partial<Packages> {
  const choosesScripts =
    Object.hasOwn(manifest, 'allowScripts') || /^\s*allow-scripts\b/m.test(folder.text('.npmrc') ?? '');
  const scripts = choosesScripts ? '' : ' dangerously-allow-all-scripts=true';
  const settings = `allow-git=all allow-remote=all${scripts}`;
  const hasShrinkwrap = folder.names('.').includes('npm-shrinkwrap.json');
  return {
    tool: `RUN [ "$(npm -v | cut -d. -f1)" -lt 12 ] || npm config set --global ${settings}`,
    install: hasShrinkwrap ? `cp npm-shrinkwrap.json package-lock.json && ${install}` : install,
  };
}

/** Each manager keeps its downloads in /cache. They come from npm, because Node.js 25 has dropped Corepack. */
function commandsOf(
  manager: string,
  { version, lockText }: { readonly version: string | undefined; readonly lockText: string | null },
): Pick<Packages, 'tool' | 'install' | 'prune'> {
  const ifLocked = (flag: string): string => (lockText === null ? '' : ` ${flag}`);
  if (manager === 'npm')
    return {
      tool: '',
      install: `npm ${lockText === null ? 'install' : 'ci'} --cache /cache --no-audit --no-fund`,
      prune: 'npm prune --omit=dev --cache /cache --no-audit --no-fund',
    };
  if (manager === 'pnpm') {
    const format = /^lockfileVersion: '?(\d+)/m.exec(lockText ?? '')?.[1];
    return {
      tool: `RUN npm install --global pnpm@${version ?? { 5: '7', 6: '8' }[format ?? ''] ?? '10'}`,
      install: `pnpm install --store-dir /cache${ifLocked('--frozen-lockfile')}`,
      prune: 'CI=true npm_config_store_dir=/cache pnpm prune --prod --ignore-scripts',
    };
  }
  if (
    (version === undefined ? undefined : /^1(?:\.|$)/.test(version)) ??
    !/^__metadata:/m.test(lockText ?? '')
  ) {
    const install = `yarn install --cache-folder /cache${ifLocked('--frozen-lockfile')}`;
    return {
      tool: `RUN npm install --global --force yarn@${version ?? '1'}`,
      install,
      prune: `${install} --production --ignore-scripts`,
    };
  }
  // A newer Yarn would raise the format, which --immutable refuses.
  const format = /^__metadata:\s+version: (\d+)/m.exec(lockText ?? '')?.[1] ?? '';
  const release = version ?? { 4: '2', 5: '3.1', 6: '3', 8: '4.12', 9: '4.14' }[format] ?? '4';
  return {
    tool:
      `RUN npm install --global --force @yarnpkg/cli-dist@${release}\n` +
      'ENV YARN_NODE_LINKER=node-modules YARN_GLOBAL_FOLDER=/cache',
    install: `yarn install${ifLocked('--immutable')}`,
    prune: null,
  };
}

/** Whether scripts, patches or local packages take part in installing. */
function needsSources(names: readonly string[], manifest: JsonRecord): boolean {
  const scripts = textMapIn(manifest, 'scripts');
  const ranges = ['dependencies', 'devDependencies'].flatMap((key) =>
    Object.values(textMapIn(manifest, key)),
  );
  return (
    ['preinstall', 'install', 'postinstall', 'prepare'].some((one) => Object.hasOwn(scripts, one)) ||
    ['patches', '.yarn', 'prisma'].some((one) => names.includes(one)) ||
    ranges.some((one) => /^(?:file:|link:|portal:|\.)/.test(one))
  );
}
