import type { Client } from '../../api/client.ts';
import {
  deployUpload,
  sendUploadFiles,
  type UploadEvent,
  type UploadRequest,
} from '../../api/uploads.ts';
import { bytesSize, counted } from '../../base/units.ts';
import { changeBetween, totalBytesOf, type UploadEntry } from '../../model/uploads.ts';
import { packFiles } from '../../os/paths/file-stream.ts';
import type { Upload } from './read-checkout.ts';

/** `id` names the run, so that a repeated call finds it. */
export type UploadOrder = {
  readonly project: string;
  readonly id: string;
  readonly upload: Upload;
  readonly settings: Omit<UploadRequest, 'groups' | 'head'>;
};

/** Starts the run of an upload, sends the files that the leader lacks, and passes on the run's other events. */
export async function* sendUpload(
  { project, id, upload, settings }: UploadOrder,
  { client, signal }: { readonly client: Client<unknown>; readonly signal: AbortSignal },
): AsyncGenerator<Exclude<UploadEvent, { kind: 'group' | 'files-wanted' }>, void, undefined> {
  const { directory, groups, head } = upload;
  const body = { ...settings, head, groups: groups.map((one) => one.digest) };
  const differing = new Map<number, readonly UploadEntry[]>();
  const failed = new AbortController();
  const ended = AbortSignal.any([signal, failed.signal]);
  try {
    for await (const event of client.events(deployUpload, { project, id, body }, ended)) {
      if (event.kind === 'group') differing.set(event.number, event.entries);
      else if (event.kind !== 'files-wanted') yield event;
      else {
        const own = [...differing.keys()].flatMap((number) => groups[number]?.entries ?? []);
        const change = changeBetween([...differing.values()].flat(), own);
        const { written } = change;
        differing.clear();
        const content = packFiles(directory, JSON.stringify(change), written, upload.contents);
        // The log goes on meanwhile, because it says why the leader refuses files.
        client
          .call(sendUploadFiles, { project, id, body: content }, ended)
          .catch((error: unknown) => failed.abort(error));
        const size = bytesSize(totalBytesOf(written));
        yield { kind: 'line', text: `Sending ${counted(written.length, 'file')} (${size})` };
      }
    }
  } catch (error) {
    throw failed.signal.reason ?? error;
  } finally {
    failed.abort();
  }
}
