/** The daemon's other processes and threads: the name of each in dist/, and its source below src/. */
export const workerFiles = {
  acme: ['acme-worker.js', 'manager/certificates/acme-worker.ts'],
  file: ['file-worker.cjs', 'engine/build/file-worker.ts'],
  heartbeat: ['heartbeat-worker.js', 'wire/heartbeat-worker.ts'],
  layer: ['layer-worker.js', 'engine/image/layer-worker.ts'],
  mount: ['mount-worker.js', 'engine/volume/mount-worker.ts'],
  names: ['name-server.js', 'net/dns/name-server.ts'],
  source: ['source-worker.js', 'cli/source-worker.ts'],
  wal: ['wal-worker.js', 'manager/store/wal-worker.ts'],
  watchdog: ['watchdog-worker.js', 'os/watchdog/watchdog-worker.ts'],
} as const;

export type WorkerName = keyof typeof workerFiles;

/** The file to run, whether this code runs from the sources or from the bundle. */
export function workerUrl(name: WorkerName): URL {
  const [bundled, source] = workerFiles[name];
  const here = import.meta.url;
  if (here.endsWith('.ts')) return new URL(`../${source}`, here);
  return new URL(/\/chunks\/[^/]*$/.test(here) ? `../${bundled}` : bundled, here);
}
