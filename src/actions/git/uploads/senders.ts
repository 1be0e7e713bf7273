import type { UploadEvent, UploadRequest } from '../../../api/uploads.ts';
import type { RecordTable } from '../../../manager/records.ts';

/** Puts back the --file, --profile and --dir that an upload has replaced. false: it has changed none of them. */
export type UndoSettings = (table: RecordTable) => boolean;

/** The run that has received an upload. `say` adds a line to its log. */
export type UploadRun = {
  readonly hasFile: (path: string) => boolean;
  readonly say: (line: string) => void;
};

/** A `flotilla deploy` that is connected to this leader. */
export type Sender = {
  readonly request: UploadRequest;
  readonly tell: (event: UploadEvent) => Promise<void>;
  /** Stores the options of the upload. Its run calls this once the files have arrived, so no earlier run gets them. */
  readonly storeSettings: (run: UploadRun) => Promise<UndoSettings | undefined>;
  /** Aborted when the connection ends. */
  readonly signal: AbortSignal;
  /** Hands the files to the run, and resolves when that has read them or given up. Only set while the run waits. */
  deliver?: ((content: AsyncIterable<Uint8Array>) => Promise<void>) | undefined;
};

/** By `senderKey`. */
export type Senders = Map<string, Sender>;

export function senderKey(project: string, uploadId: string): string {
  return `${project} ${uploadId}`;
}
