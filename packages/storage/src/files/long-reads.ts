import { DleError } from '@dle/common';
import type { Catalog } from './catalog.js';

/** A read of one state that lasts as long as a client or another node wants. */
export interface LongRead {
  /** What messages call the read, such as `range`. */
  readonly kind: string;
  /** Whether the read has temporary files of its own. */
  hasCopies?(): boolean;
  /** Closes the read. Its owner gets `error` when it asks for more. */
  end(error: DleError): void;
}

/**
 * The reads of a node that can keep the space of deleted files for long. On a full disk, those
 * that do so have to end, because deletes would otherwise free nothing. The others go on.
 */
export class LongReads {
  /** Called for each read that a full disk ends. */
  onEnded: ((error: DleError) => void) | undefined;
  readonly #catalog: Catalog;
  /** Each read, with the function that tells whether it keeps a replaced file. */
  readonly #open = new Map<LongRead, () => boolean>();

  constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  /** The kind of each open read. */
  get kinds(): string[] {
    return Array.from(this.#open.keys(), ({ kind }) => kind);
  }

  /** Returns a function that tells whether a snapshot of this moment keeps a replaced file. */
  watchPins(): () => boolean {
    return this.#catalog.watchPins();
  }

  /** `pinsFiles` is from when the read took its snapshot. Returns what to call when it closes. */
  add(read: LongRead, pinsFiles: () => boolean = this.watchPins()): () => void {
    this.#open.set(read, pinsFiles);
    return () => this.#open.delete(read);
  }

  /** Ends the reads that keep space. Returns whether there were any. */
  giveWay(): boolean {
    const keeping = [...this.#open].filter(
      ([read, pinsFiles]) => pinsFiles() || read.hasCopies?.(),
    );
    for (const [read] of keeping) {
      const message = `the disk of the node is full, so it has ended a ${read.kind} that kept the space of deleted files`;
      const error = new DleError('DLE_CURSOR_LOST', message);
      this.#open.delete(read);
      read.end(error);
      this.onEnded?.(error);
    }
    return keeping.length > 0;
  }
}
