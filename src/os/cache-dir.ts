/** Flotilla's directory in the user's cache. Root has the system's, because `sudo` may keep another user's HOME. */
export function cacheDirOf(env: Readonly<Record<string, string | undefined>>): string {
  if (process.getuid?.() === 0) return '/var/cache/flotilla';
  return `${env['XDG_CACHE_HOME'] || `${env['HOME'] ?? '/nonexistent'}/.cache`}/flotilla`;
}
