import type { Clock } from '@dle/common';
import { RateLimit, sleep } from '@dle/common/internal';
import { type ReadableFile, type ReadableFiles, TransientFile } from '../log/chunk-reader.js';
import { fairPause } from '../shared/fair-pause.js';
import type { Vfs } from '../vfs/vfs.js';

/** Opens files for reading at a limited speed. Reads reject with the reason of the signal. */
export class PacedFiles implements ReadableFiles {
  readonly #vfs: Vfs;
  readonly #clock: Clock;
  readonly #pause: () => Promise<void>;
  readonly #signal: AbortSignal | undefined;
  readonly #bytesPerSecond: () => number;
  readonly #limit: RateLimit;

  /** `bytesPerSecond` may change. 0 means no limit. */
  constructor(
    { vfs, clock }: { readonly vfs: Vfs; readonly clock: Clock },
    signal?: AbortSignal,
    bytesPerSecond: () => number = () => 0,
  ) {
    this.#vfs = vfs;
    this.#clock = clock;
    this.#pause = fairPause(clock);
    this.#signal = signal;
    this.#bytesPerSecond = bytesPerSecond;
    this.#limit = new RateLimit({ clock }, 0);
  }

  /** Throws `DLE_IO`. */
  openSync(path: string): ReadableFile {
    return new TransientFile(this.#vfs, path, async (bytes) => {
      this.#limit.bytesPerSecond = this.#bytesPerSecond();
      this.#limit.add(bytes);
      const { waitMs } = this.#limit;
      if (waitMs > 0) await sleep(this.#clock, waitMs, this.#signal);
      await this.pause();
    });
  }

  /** Lets other work run. Rejects with the reason of the signal. */
  readonly pause = async (): Promise<void> => {
    this.#signal?.throwIfAborted();
    await this.#pause();
    this.#signal?.throwIfAborted();
  };
}
