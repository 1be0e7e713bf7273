/** `onWritten` gets an error if the connection has ended. */
type SendPiece = (piece: Buffer, isLast: boolean, onWritten: (error?: Error | null) => void) => void;

/** `next`: the first part that has not been encoded. */
type Message = { readonly parts: readonly string[]; next: number };

export const pieceBytes: number = 32 * 1024;
/** Buffers of that size for all connections: new ones would be garbage as large as all that is sent. */
const spare: Buffer[] = [];
const spareMax = 256;

/**
 * Sends messages in small pieces, one after the other. A TLS connection keeps a buffer as large as its largest write
 * for as long as it is open, which would be gigabytes for a thousand sessions. Texts are only encoded when
 * it is their turn, so those that many connections wait to send are in memory once.
 */
export class PieceWriter {
  readonly #send: SendPiece;
  readonly #messages: Message[] = [];
  /** What is left of the parts that were encoded last. */
  #encoded: Buffer | null = null;
  #waitingLength = 0;
  #underWayBytes = 0;

  constructor(send: SendPiece) {
    this.#send = send;
  }

  /** The characters that have not been passed on yet. */
  get waitingLength(): number {
    return this.#waitingLength + (this.#encoded?.length ?? 0);
  }

  write(parts: readonly string[]): void {
    for (const { length } of parts) this.#waitingLength += length;
    this.#messages.push({ parts, next: 0 });
    this.#continue();
  }

  #continue(): void {
    for (let [message] = this.#messages; message !== undefined; [message] = this.#messages) {
      if (this.#underWayBytes >= pieceBytes / 4) return;
      const { piece, lent } = this.#nextPiece(message);
      const isLast = this.#encoded === null && message.next === message.parts.length;
      if (isLast) this.#messages.shift();
      const { length } = piece;
      this.#underWayBytes += length;
      this.#send(piece, isLast, (error) => {
        this.#underWayBytes -= length;
        if (error !== undefined && error !== null) return;
        if (lent !== null && spare.length < spareMax) spare.push(lent);
        this.#continue();
      });
    }
  }

  /** `lent`: the spare buffer that the piece is in. */
  #nextPiece(message: Message): { readonly piece: Buffer; readonly lent: Buffer | null } {
    if (this.#encoded === null) {
      const parts = this.#nextParts(message);
      const bytes = parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
      if (bytes > pieceBytes / 2 && bytes <= pieceBytes) {
        const lent = spare.pop() ?? Buffer.allocUnsafeSlow(pieceBytes);
        let offset = 0;
        for (const part of parts) offset += lent.write(part, offset);
        return { piece: lent.subarray(0, offset), lent };
      }
      this.#encoded = Buffer.from(parts.join(''));
    }
    const piece = this.#encoded.subarray(0, pieceBytes);
    this.#encoded = this.#encoded.length > pieceBytes ? this.#encoded.subarray(pieceBytes) : null;
    return { piece, lent: null };
  }

  /** The next parts that fit into a piece, or one that doesn't. */
  #nextParts(message: Message): string[] {
    const { parts, next: first } = message;
    let length = 0;
    do length += parts[message.next++]?.length ?? 0;
    while (length + (parts[message.next]?.length ?? Infinity) <= pieceBytes);
    this.#waitingLength -= length;
    return parts.slice(first, message.next);
  }
}
