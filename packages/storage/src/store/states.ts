import { TaskQueue } from '@dle/common/internal';
import type { RangeScans } from '../scan/range-scans.js';
import type { Snapshot } from '../scan/types.js';
import { closeAll } from '../shared/close-all.js';
import { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { LogTailer } from './log-tailer.js';
import { closeParts, type StoreParts } from './store-parts.js';

/**
 * The state that a store shows. A read-only store follows the log of its writer. If that is not
 * possible, it opens a later state, and keeps the earlier one open until its last read ends.
 */
export class StoreStates {
  #current: StoreParts;
  #tailer: LogTailer | undefined;
  readonly #open: () => Promise<StoreParts>;
  readonly #earlier = new Set<StoreParts>();
  readonly #refreshes = new TaskQueue();
  /** The refresh that has not begun yet. One that has begun may miss the latest writes. */
  #next: Promise<void> | undefined;

  /** `open` opens the store again. */
  constructor(current: StoreParts, open: () => Promise<StoreParts>) {
    this.#current = current;
    this.#tailer = tailerOf(current);
    this.#open = open;
  }

  get current(): StoreParts {
    return this.#current;
  }

  /**
   * Advances to the present state of the store. Calls `show` if the store had to be reopened for
   * that. Rejects as `open` does.
   */
  refresh(show: (current: StoreParts) => void): Promise<void> {
    this.#next ??= this.#refreshes.run(async () => {
      this.#next = undefined;
      if ((await this.#tailer?.catchUp()) !== true) await this.#reopen(show);
    });
    return this.#next;
  }

  async #reopen(show: (current: StoreParts) => void): Promise<void> {
    const earlier = this.#current;
    this.#current = await this.#open();
    this.#tailer = tailerOf(this.#current);
    show(this.#current);
    this.#earlier.add(earlier);
    earlier.catalog.whenUnheld(() => {
      // An error changes nothing, because the files were only read.
      if (this.#earlier.delete(earlier)) closeParts(earlier).catch(() => undefined);
    });
  }

  /** Returns the part for reads from `snapshot`, or for those of the current state. */
  rangeScans(snapshot?: Snapshot): RangeScans {
    if (snapshot !== undefined) {
      for (const { ordered } of this.#earlier) if (ordered.hasTaken(snapshot)) return ordered;
    }
    return this.#current.ordered;
  }

  async close(): Promise<void> {
    if (this.#current.log.isReadOnly) await this.#refreshes.idle();
    const all = [this.#current, ...this.#earlier];
    this.#earlier.clear();
    await closeAll(...all.map((parts) => () => closeParts(parts)));
  }
}

function tailerOf(parts: StoreParts): LogTailer | undefined {
  const { vfs } = parts.place;
  return parts.log.isReadOnly && vfs instanceof ReadOnlyVfs ? new LogTailer(parts, vfs) : undefined;
}
