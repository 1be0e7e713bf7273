import { join } from 'node:path';
import type { backUpStoreToRepository } from '../../api/app-backups.ts';
import { randomHexId } from '../../base/ids.ts';
import type { ValueOf } from '../../base/shape.ts';
import { installationOf, storeTag, tagsOf } from '../../model/data/snapshots.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { fileFacts, readPieces, removeFile } from '../../os/files.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { backUp, listSnapshots, openForBackup } from '../../os/programs/restic.ts';
import type { Caller } from '../caller.ts';
import { backUpStoreTo } from '../cluster/store.ts';
import type { ManagerContext } from '../context.ts';
import { checkInput, repositoryOn } from '../data-steps/repository.ts';
import { asOnePart, forgetOld, tidySeries } from '../data-steps/old-snapshots.ts';
import { lockData } from '../../manager/data-lock.ts';
import { repositoryClaim } from '../data-steps/command.ts';

type Wanted = ValueOf<typeof backUpStoreToRepository.body.shape>;

/** `store backup --repo` */
export async function backUpStore(
  context: ManagerContext,
  wanted: Wanted,
  caller: Caller,
): Promise<ValueOf<typeof backUpStoreToRepository.response.shape>> {
  const warnings: string[] = [];
  const warn = (one: string): void => void warnings.push(one);
  using writing = await lockData(context, repositoryClaim('writing', wanted.repository), {
    signal: caller.signal,
  });
  const repository = await openForStore(context, wanted, { signal: caller.signal, warn });
  const { series } = wanted;
  const [installation] = context.queries.all('cluster').map(installationOf);
  // The file has all secrets in plain text, and this directory is in memory.
  const path = join(context.daemon.runDir, `store-${randomHexId(context.random).slice(0, 12)}.backup`);
  try {
    const { clusterId, revision } = await backUpStoreTo(context, path, caller);
    // NOTE: the size in the report is that of the state, without the file's header.
    const sizeBytes = (await fileFacts(path))?.sizeBytes ?? 0;
    const input = readPieces(path, { offset: 0, sizeBytes });
    const tags = [storeTag, ...tagsOf({ installation, schedule: series?.name })];
    const { id: snapshot } = await backUp(repository, { name: storeTag, input }, tags);
    writing[Symbol.dispose]();
    if (series !== undefined) {
      const report = (event: ChangeEvent): void =>
        event.kind === 'warning' ? warn(event.message) : undefined;
      await tidySeries(
        { context, signal: caller.signal, report },
        { ...series, repository: repository.variables },
        async (openLosses) =>
          forgetOld(context, repository, {
            openLosses,
            series,
            installation,
            newestId: snapshot,
            snapshots: await listSnapshots(repository, storeTag),
            partsOf: asOnePart(repository, 'the store'),
          }),
      );
    }
    return { snapshot, clusterId, revision, sizeBytes, warnings };
  } finally {
    await removeFile(path);
  }
}

export async function openForStore(
  context: ManagerContext,
  { repository: variables, isToCreate = false }: Wanted,
  call: Pick<Repository, 'signal' | 'warn'>,
): Promise<Repository> {
  checkInput({ repository: variables });
  const repository = repositoryOn(context, variables, call);
  await openForBackup(repository, isToCreate);
  return repository;
}
