/**
 * Marks work that may block the event loop for longer than an election timeout. Meanwhile the other
 * members hear that this node is busy, and wait for it, up to `Waits.maxBusyMs`.
 */
export interface Busy {
  /** Sections can be nested, and can last for several turns of the event loop. */
  begin(): void;
  /** To be called once for each `begin`, also after an error. */
  end(): void;
  /** Counts the limit anew, because another step or phase begins within a section. */
  renew(): void;
}

/** Counts the sections of a node. */
export class BusySections implements Busy {
  /** Odd within a section. It changes whenever the limit is counted anew. */
  readonly #mark = new Int32Array(new SharedArrayBuffer(4));
  #depth = 0;

  begin(): void {
    if (this.#depth++ === 0) Atomics.add(this.#mark, 0, 1);
  }

  end(): void {
    if (--this.#depth === 0) Atomics.add(this.#mark, 0, 1);
  }

  renew(): void {
    if (this.#depth > 0) Atomics.add(this.#mark, 0, 2);
  }
}
