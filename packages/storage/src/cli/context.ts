import { existsSync, readdirSync } from 'node:fs';
import { UsageError } from '@dle/cli-kit';
import { print } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { Complete } from '@dle/common/internal';
import { refuseOtherDatabase } from '../files/other-database.js';
import { isStoreName } from '../files/store-names.js';
import { isUnfinishedName } from '../files/unfinished.js';
import type { TaskOptions, TaskProgress } from '../shared/types.js';
import { LogStore } from '../store/log-store.js';
import type { LogStoreOptions } from '../store/types.js';
import { describeLostLink } from '../vfs/system-error.js';
import type { Encoding } from './bytes-text.js';

export const PROGRAM = 'dle-store';

export const DIRECTORY_FIRST = 'the directory of the store comes first: dle-store DIR <command>';

/** The interval between two updates of the progress, in milliseconds. */
const PROGRESS_MS = 200;
const CLEAR_LINE = '\r\u001b[K';

export interface CommonArguments {
  readonly json: boolean;
  readonly encoding: Encoding;
}

/** The store that a command works on, and how the command shows its progress. */
export class Context {
  readonly signal: AbortSignal;
  /** The flag `--compression`, once the command line is parsed. */
  compression = true;
  readonly #directory: string | undefined;

  /** `directory` contains the store, if given. `signal` aborts when the command is interrupted. */
  constructor(directory: string | undefined, signal: AbortSignal) {
    this.#directory = directory;
    this.signal = signal;
  }

  get directory(): string {
    if (this.#directory !== undefined) return this.#directory;
    throw new UsageError(DIRECTORY_FIRST);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` if the directory holds no store and no part of one */
  async mustExist(): Promise<void> {
    const names = existsSync(this.directory) ? readdirSync(this.directory) : [];
    if (names.some((name) => isStoreName(name) || isUnfinishedName(name))) return;
    await refuseOtherDatabase(this.directory, 'store');
    const none = `there is no store in ${this.directory}; put and load create one`;
    const message = describeLostLink(this.directory) ?? none;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  /**
   * Opens an existing store without changing it, also while another process writes to it. Write
   * permission is not needed.
   */
  async reading<T>(work: (store: LogStore) => Promise<T>): Promise<T> {
    await this.mustExist();
    return this.#using({ readOnly: true }, work);
  }

  /** Opens an existing store. */
  async writing(work: (store: LogStore) => Promise<void>): Promise<void> {
    await this.mustExist();
    // Turn off the rate limit of compaction. It protects other reads and writes, and this process
    // has none.
    return this.#using({ compaction: { bytesPerSecond: 0 } }, work);
  }

  /** As `writing`, but creates the store if there is none. */
  making(work: (store: LogStore) => Promise<void>): Promise<void> {
    return this.#using({}, work);
  }

  async #using<T>(options: LogStoreOptions, work: (store: LogStore) => Promise<T>): Promise<T> {
    const { compression } = this;
    const store = await LogStore.open(this.directory, { compression, ...options });
    try {
      return await work(store);
    } finally {
      await store.close();
    }
  }

  /** Shows the progress of `work` while it runs. */
  async showing<T>(
    what: string,
    { json }: CommonArguments,
    work: (options: Complete<TaskOptions>) => Promise<T>,
  ): Promise<T> {
    const isShown = !json && process.stderr.isTTY;
    let shownAt = 0;
    const onProgress = ({ doneBytes, totalBytes }: TaskProgress): void => {
      if (!isShown || performance.now() - shownAt < PROGRESS_MS) return;
      shownAt = performance.now();
      const percent =
        totalBytes === 0 ? 100 : Math.floor(100 * Math.min(1, doneBytes / totalBytes));
      process.stderr.write(
        `${CLEAR_LINE}${what}: ${percent} % of ${(totalBytes / 1e6).toFixed(1)} MB`,
      );
    };
    try {
      return await work({ signal: this.signal, onProgress });
    } finally {
      if (shownAt > 0) process.stderr.write(CLEAR_LINE);
    }
  }
}

/** Prints the result of a command: as JSON with `--json`, or else the text. */
export function report({ json }: CommonArguments, result: object, text: string): Promise<void> {
  return print(json ? `${JSON.stringify(result)}\n` : `${text}\n`);
}
