import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { PoolOptions, PoolRunnerInitializer, PoolWorker } from 'vitest/node';

/** Like vitest's pool `forks`, but each test file runs in the namespaces of scripts/isolated.sh. */
export const isolatedPool: PoolRunnerInitializer = { name: 'isolated', createPoolWorker };

function createPoolWorker({ distPath, env, execArgv }: PoolOptions): PoolWorker {
  let child: ChildProcess;
  let exited: Promise<unknown>;
  return {
    name: isolatedPool.name,
    cacheFs: true,
    start: async () => {
      child = fork(join(distPath, 'workers', 'forks.js'), {
        execPath: join(import.meta.dirname, '..', '..', 'scripts', 'isolated.sh'),
        execArgv: [process.execPath, ...execArgv],
        env,
        stdio: 'pipe',
        serialization: 'advanced',
      });
      child.stdout?.pipe(process.stdout);
      child.stderr?.pipe(process.stderr);
      exited = new Promise((resolve) => child.once('exit', resolve));
      await once(child, 'spawn');
    },
    stop: async () => {
      child.kill('SIGKILL');
      await exited;
    },
    on: (event, listener) => void child.on(event, listener),
    off: (event, listener) => void child.off(event, listener),
    send: (message) => void child.send(message),
    deserialize: (data) => data,
  };
}
