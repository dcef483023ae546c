import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RECORD_BYTES } from '../raw-disk.js';
import { BATCH_PUTS } from './draws.js';

const FRAME_HEADER_BYTES = 64;
/** Size of a single put in the log of a store: a frame with one record. */
const PUT_BYTES = FRAME_HEADER_BYTES + RECORD_BYTES;
const FILE_BYTES = 64 * 1_024 ** 2;

const datasync = promisify(fs.fdatasync);

/**
 * The limit for a durable put: a `write` at the end of a plain file and an `fdatasync`. The space
 * of the file is allocated and flushed in advance, like that of a segment.
 */
export class RawLog {
  readonly #file: number;
  readonly #source: Uint8Array = new Uint8Array(PUT_BYTES).fill(1);
  #end = 0;

  constructor(directory: string) {
    this.#file = fs.openSync(join(directory, 'raw-log'), 'w+');
    fs.writeSync(this.#file, new Uint8Array(FILE_BYTES));
    fs.fdatasyncSync(this.#file);
  }

  putSync(): void {
    this.#write();
    fs.fdatasyncSync(this.#file);
  }

  /** The flush runs in the thread pool, so it does not block the event loop. */
  put(): Promise<void> {
    this.#write();
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.#file, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  close(): void {
    fs.closeSync(this.#file);
  }

  #write(): void {
    if (this.#end + PUT_BYTES > FILE_BYTES) this.#end = 0;
    fs.writeSync(this.#file, this.#source, 0, PUT_BYTES, this.#end);
    this.#end += PUT_BYTES;
  }
}

/**
 * The limit for a durable batch: a `write` into new space of a file, and an `fdatasync`. Space that
 * was filled before flushes faster, but a log that used it would write everything twice.
 */
export class RawBatches {
  readonly #file: number;
  readonly #source = new Uint8Array(FRAME_HEADER_BYTES + BATCH_PUTS * RECORD_BYTES).fill(1);

  constructor(directory: string) {
    this.#file = fs.openSync(join(directory, 'raw-batches'), 'w');
  }

  append(): Promise<void> {
    fs.writeSync(this.#file, this.#source);
    return datasync(this.#file);
  }

  close(): void {
    fs.closeSync(this.#file);
  }
}
