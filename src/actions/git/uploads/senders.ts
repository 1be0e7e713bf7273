import type { UploadEvent, UploadRequest } from '../../../api/uploads.ts';

/** A `flotilla deploy` that is connected to this leader. */
export type Sender = {
  readonly request: UploadRequest;
  readonly tell: (event: UploadEvent) => Promise<void>;
  /** Its run calls this once the files have arrived, so that its options reach no earlier run. */
  readonly storeSettings: () => Promise<void>;
  /** Aborted when the connection ends. */
  readonly signal: AbortSignal;
  /** Set while its run waits for files. It resolves when the run has read them, or has given up. */
  deliver?: ((content: AsyncIterable<Uint8Array>) => Promise<void>) | undefined;
};

/** By `senderKey`. */
export type Senders = Map<string, Sender>;

export function senderKey(project: string, uploadId: string): string {
  return `${project} ${uploadId}`;
}
