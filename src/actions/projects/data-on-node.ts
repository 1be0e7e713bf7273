import { join } from 'node:path';
import {
  findDatabasesOnNode,
  findUnloggedKeysOnNode,
  measureDataOnNode,
  readPostgresVersionsOnNode,
  tryLoginOnNode,
} from '../../api/needs.ts';
import { timeout } from '../../base/clock.ts';
import type { Engine } from '../../engine/engine.ts';
import * as databaseRule from '../../model/data/database-files.ts';
import { databases } from '../../model/data/databases.ts';
import type { DataUse } from '../../model/data/harm-facts.ts';
import { findDatabases } from '../../os/paths/find-databases.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { statFileSync } from '../../os/sync-files.ts';
import { measureTrees } from '../../os/tree-size.ts';
import { type Action, action } from '../action.ts';
import { readPlainFile } from '../../os/plain-file.ts';

/** This limit is low, because the search blocks the daemon, and a database lies near the top of its mount. */
const searchedEntriesMax = 2_000;
const measureMsMax = 10_000;
const outputCharsMax = 2_000;

/** What the leader asks a node about its data before a deployment. */
export const dataOnNodeActions: readonly Action[] = [
  action(findDatabasesOnNode, async ({ engine }, { body: { source } }) => {
    const path = await hostPathOf(engine, source);
    if (path === null) return [];
    return findDatabases(path, databaseRule, searchedEntriesMax).databases.map((name) =>
      join(source, name),
    );
  }),
  action(readPostgresVersionsOnNode, async ({ engine }, { body: { source, incomingId: id } }) => {
    const path = await (id === undefined
      ? hostPathOf(engine, source)
      : (await engine.volumes.transfers()).received({ name: source, id }));
    if (path === null) return {};
    const versions = findDatabases(path, databaseRule, searchedEntriesMax).databases.flatMap((dir) => {
      const found = readPlainFile(join(path, dir, 'PG_VERSION'), { maxBytes: 8 });
      const version = found.kind === 'file' ? Buffer.from(found.content).toString().trim() : '';
      return /^\d\d?(?:\.\d)?$/.test(version) ? [[dir, version]] : [];
    });
    return Object.fromEntries(versions);
  }),
  action(measureDataOnNode, async ({ engine, clock }, { body: { source } }, { signal }) => {
    const path = await hostPathOf(engine, source);
    using late = timeout(clock, measureMsMax);
    const tree =
      path === null
        ? undefined
        : (await measureTrees([path], AbortSignal.any([signal, late]))).get(path);
    const { sizeBytes = 0, modified } = tree ?? {};
    return {
      sizeBytes,
      ageMs: modified === undefined ? null : Math.max(0, clock.nowMs() - modified.newestMs),
      ...(path !== null && databaseIn(path)),
    };
  }),
  action(findUnloggedKeysOnNode, async ({ engine }, { body }, { signal }) =>
    (await import('../data-steps/flush-redis.ts')).hasUnloggedKeys(engine, body.containerId, signal),
  ),
  action(tryLoginOnNode, async ({ engine }, { body }, { signal }) => {
    const login = databases.find((one) => one.family === body.family)?.login;
    if (login === undefined) return 'unclear';
    const session = await engine.containers.exec(body.containerId, {
      argv: ['sh', '-c', login.command],
      environment: {
        LOGIN_HOST: body.host,
        LOGIN_USER: body.user,
        LOGIN_PASSWORD: body.password,
        LOGIN_DATABASE: body.database,
      },
      user: null,
      workingDir: null,
      tty: false,
      privileged: false,
      stdin: false,
      signal,
    });
    let output = '';
    session.onOutput(
      (_, chunk) => void (output = (output + Buffer.from(chunk).toString()).slice(-outputCharsMax)),
    );
    if ((await session.exitCode) === 0) return 'accepted';
    return login.rejection.test(output) ? 'rejected' : 'unclear';
  }),
];

function databaseIn(path: string): Pick<DataUse, 'database'> {
  const { databases: found } = findDatabases(path, databaseRule, searchedEntriesMax);
  if (found.length === 0) return {};
  const hasDirectory = found.some((name) => statFileSync(join(path, name))?.isDirectory === true);
  return { database: hasDirectory ? 'directory' : 'file' };
}

/** In: a path, or the name of a volume with its subpath. null: the node lacks that volume. */
async function hostPathOf(engine: Engine, source: string): Promise<string | null> {
  const [volumeName = '', ...subpath] = source.split('/');
  const top = volumeName === '' ? '/' : (await engine.volumes.get(volumeName))?.mountpoint;
  return top === undefined ? null : resolveHostPath(join(top, ...subpath));
}
