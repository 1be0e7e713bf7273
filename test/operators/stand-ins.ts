import { registerHooks } from 'node:module';

/**
 * Which module takes the place of which, by `IMPORTER SPECIFIER`. Real files and programs would take real time, so that
 * no two runs would be the same.
 */
const standIns: readonly (readonly [RegExp, string])[] = [
  [/\/src\/agent\/\S+ \.\.\/os\/(sync-)?files\.ts$/, './memory-files.ts'],
  [/\/src\/(cli\/await-run|wire\/request-body)\.ts node:timers\/promises$/, './memory-files.ts'],
  [/\/src\/os\/packed-files\.ts node:zlib$/, './instant-zlib.ts'],
  [/\/path-entries\.ts$/, './memory-files.ts'],
  [
    /\/src\/(agent|actions|engine\/volume\/places)\/\S+ \S+\/(paths\/own-dir|receive-files)\.ts$/,
    './fake-host-paths.ts',
  ],
  [/\/src\/actions\/\S*(volumes|-steps)\.ts \S+\/os\/tree-size\.ts$/, './memory-files.ts'],
  [/\/src\/deploy\/read-project\.ts \.\.\/os\/plain-file\.ts$/, './memory-files.ts'],
  [
    /\/src\/actions\/(volume-data|app-backups|data-steps|standby)\/\S+ \S+\/program-pipe\.ts$/,
    './memory-files.ts',
  ],
  [
    /\/(save-steps|survey|restore-steps|system-paths|container-command)\.ts \S+\/os\/(\S*files|exchange|programs\/rsync)\.ts$/,
    './fake-disk.ts',
  ],
  [/\/src\/actions\/\S+ \S+\/volume\/path-volumes\.ts$/, './fake-host-paths.ts'],
  [/\/volume\/places\/\S+ \S+\/os\/(\S*files|exchange|programs\/rsync)\.ts$/, './fake-disk.ts'],
  [/\/(project-steps|former-owners)\.ts$/, './fake-disk.ts'],
  [/\/src\/actions\/\S+ \S+\/programs\/restic\.ts$/, './fake-restic.ts'],
  [/\/src\/actions\/\S+ \S+\/(still-copies|room|generations|changed-files)\.ts$/, './fake-copies.ts'],
  [/\/src\/actions\/standby\/\S+ \S+\/rsync\.ts$/, './fake-copies.ts'],
  [/\/src\/(daemon\/git|actions\/git\/(fetch|run)-commit)\.ts \S+\/os\/files\.ts$/, './memory-files.ts'],
  [/\/src\/actions\/git\/\S+ \S+\/(remote|kept-checkout)\.ts$/, './releases/fake-git.ts'],
  [/\/src\/actions\/\S+ \S+\/source-process\.ts$/, './releases/fake-process.ts'],
  [/\/src\/deploy\/\S+ \S+\/compose-host\.ts$/, './releases/fake-git.ts'],
];

/** Loading these on demand would take real time, in which virtual time would pass. */
const loadedOnDemand = [
  'actions/access/enforce',
  'actions/data-steps/cluster-volumes',
  'actions/app-backups/end-restore',
  'actions/app-backups/kept-paths',
  'actions/app-backups/on-node',
  'actions/recovery/abandoned-work',
  'actions/recovery/recover',
  'actions/app-backups/rehearse',
  'actions/app-backups/restore-backup',
  'actions/confine/deployments',
  'actions/git/put-source',
  'actions/git/read-log',
  'actions/git/runner',
  'actions/problems/status',
  'actions/project-files/offers',
  'actions/project-files/on-node',
  'actions/project-files/place',
  'actions/project-files/places',
  'actions/project-files/unlisted',
  'actions/project-files/unrestored',
  'actions/revisions/roll-back',
  'actions/revisions/trials',
  'actions/schedules/backup-plans',
  'actions/schedules/perform-backup',
  'actions/standby/copy',
  'actions/standby/on-node',
  'actions/standby/promote',
  'actions/volume-data/backup',
  'actions/volume-data/move',
  'actions/volume-data/on-node',
  'actions/volume-data/put-back',
  'actions/volume-data/restore',
  'deploy/commit/preview-project',
  'deploy/mounts/copies',
  'deploy/mounts/delivery',
  'deploy/revisions/mounted-copies',
  'deploy/revisions/redeploy',
  'manager/holds',
  'manager/protection',
  'manager/schedules/backups',
  'manager/standby/standbys',
];

/** Call this before anything imports the product. `first`: URLs that take precedence; null keeps the real module. */
export async function useStandIns(
  first: readonly (readonly [RegExp, string | null])[] = [],
): Promise<void> {
  const urls = [
    ...first,
    ...standIns.map(([pattern, path]) => [pattern, import.meta.resolve(path)] as const),
  ];
  const resolved = new Map<string, { readonly url: string; readonly shortCircuit: true }>();
  registerHooks({
    resolve: (specifier, context, next) => {
      const key = `${context.parentURL} ${specifier}`;
      const found = resolved.get(key) ?? {
        url: urls.find(([pattern]) => pattern.test(key))?.[1] ?? next(specifier, context).url,
        shortCircuit: true,
      };
      resolved.set(key, found);
      return found;
    },
  });
  for (const path of loadedOnDemand) await import(`../../src/${path}.ts`);
  await import('./fake-host-paths.ts');
}
