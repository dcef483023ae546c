import { readFlushMarkSync } from '../log/flush-mark.js';
import type { RangeScans } from '../scan/range-scans.js';
import type { Snapshot } from '../scan/types.js';
import { closeAll } from '../shared/close-all.js';
import type { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { settleClears } from './clear.js';
import { FileFollower, unlessChanged } from './file-follower.js';
import { LogTailer } from './log-tailer.js';
import { SharedWork } from './shared-work.js';
import { closeParts, type StoreParts } from './store-parts.js';

/**
 * The state that a store shows. A read-only store follows the log of its writer. If that is not
 * possible, it opens a later state, and keeps the earlier one open until its last read ends.
 */
export class StoreStates {
  #current: StoreParts;
  #catchUp: (() => Promise<boolean>) | undefined;
  readonly #open: () => Promise<StoreParts>;
  readonly #earlier = new Set<StoreParts>();
  #show: (current: StoreParts) => void = () => {};
  readonly #refreshes = new SharedWork(async () => {
    this.#catchUp ??= followerOf(this.#current);
    if (!(await unlessChanged(this.#catchUp()))) await this.#reopen();
  });

  /** `open` opens the store again. */
  constructor(current: StoreParts, open: () => Promise<StoreParts>) {
    this.#current = current;
    this.#open = open;
  }

  get current(): StoreParts {
    return this.#current;
  }

  /**
   * Advances a read-only store to the present state. Calls `show` if the store had to be reopened
   * for that. Rejects as `open` does.
   */
  refresh(show: (current: StoreParts) => void): Promise<void> {
    this.#show = show;
    return this.#refreshes.run();
  }

  async #reopen(): Promise<void> {
    const earlier = this.#current;
    // The earlier state may have followed in part.
    this.#catchUp = async () => false;
    this.#current = await this.#open();
    this.#catchUp = undefined;
    this.#show(this.#current);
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

/** Returns a function that applies all that was written, or says that the files have changed. */
function followerOf(parts: StoreParts): () => Promise<boolean> {
  const { log, keys, place } = parts;
  const vfs = place.vfs as ReadOnlyVfs;
  const tailer = new LogTailer(parts, vfs, () => keys.space.applyUpTo(log.entries, log.lastIndex));
  const files = new FileFollower(parts, vfs);
  return async () => {
    // The flush mark is read before the log. So the log reaches at least as far.
    const mark = readFlushMarkSync(vfs.source, place.directory);
    return files.follow(async (names) => {
      const hasRead = await tailer.read(names).finally(() => settleClears(parts));
      return hasRead && (typeof mark === 'string' || tailer.reaches(mark));
    });
  };
}
