import { EMPTY_BYTES, MAX_TRANSFER_WINDOW, TaskQueue } from '@dle/common/internal';
import type { BackupRequest } from '@dle/protocol';
import type { CountedChunk, SnapshotExport } from '@dle/storage/internal';

export const MAX_SKIP: number = MAX_TRANSFER_WINDOW - 1;
const REMEMBERED_PARTS = 2 * MAX_TRANSFER_WINDOW;

type Key = Uint8Array | undefined;

/** Reads the parts of one backup, of which a client may request several at a time. */
export class BackupParts {
  readonly #snapshot: Pick<SnapshotExport, 'read'>;
  readonly #reads = new TaskQueue();
  /** The last keys of the latest parts, so that skipping them needs no read. */
  readonly #ends = new Map<string, Key>();

  constructor(snapshot: Pick<SnapshotExport, 'read'>) {
    this.#snapshot = snapshot;
  }

  /** A part beyond the last one is empty. */
  read({ after, maxBytes, skip = 0 }: BackupRequest): Promise<CountedChunk> {
    return this.#reads.run(async () => {
      let start = after;
      for (let skipped = 0; skipped < skip; skipped++) {
        const name = nameOf(start, maxBytes);
        if (!this.#ends.has(name)) await this.#read(start, maxBytes);
        start = this.#ends.get(name);
        if (start === undefined) return { after, records: EMPTY_BYTES, next: undefined, count: 0 };
      }
      return this.#read(start, maxBytes);
    });
  }

  async #read(after: Key, maxBytes: number): Promise<CountedChunk> {
    const chunk = await this.#snapshot.read(after, maxBytes);
    this.#ends.set(nameOf(after, maxBytes), chunk.next);
    if (this.#ends.size > REMEMBERED_PARTS) this.#ends.delete(this.#ends.keys().next().value!);
    return chunk;
  }
}

function nameOf(after: Key, maxBytes: number): string {
  return after === undefined ? `${maxBytes}` : `${maxBytes} ${after.toHex()}`;
}
