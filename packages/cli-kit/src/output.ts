import { STANDARD_OUTPUT } from '@dle/common/internal';
import { withGzip } from './gzip.js';
import { openFile, type Target } from './output-file.js';

/** The number of bytes that are collected for one write. */
const BATCH_BYTES = 256 * 1024;

/** The output of a command. */
export interface Output {
  /** Writes `bytes`, which must not change afterwards. The caller must await a returned promise. */
  write(bytes: Uint8Array): Promise<void> | undefined;
  /** Completes the output. Resolves when all bytes are written. */
  finish(): Promise<void>;
  /** Ends an incomplete output, which must not look complete. */
  abandon(): Promise<void>;
}

/**
 * Opens standard output if `path` is undefined, otherwise a file. An existing file keeps its owner
 * and links. It gets the new content, and the mode 600, only after that content is complete.
 * `isPacked` compresses it with gzip.
 */
export async function openOutput(path: string | undefined, isPacked = false): Promise<Output> {
  const target = isFile(path) ? await openFile(path) : STDOUT;
  return new Batches(isPacked ? await withGzip(target) : target);
}

/** Whether the output is not standard output. */
export function isFile(path: string | undefined): path is string {
  return path !== undefined && !STANDARD_OUTPUT.has(path);
}

/** Combines small writes. */
class Batches implements Output {
  readonly #target: Target;
  #parts: Uint8Array[] = [];
  #length = 0;

  constructor(target: Target) {
    this.#target = target;
  }

  write(bytes: Uint8Array): Promise<void> | undefined {
    this.#parts.push(bytes);
    this.#length += bytes.length;
    return this.#length < BATCH_BYTES ? undefined : this.#flush();
  }

  async finish(): Promise<void> {
    await this.#flush();
    await this.#target.finish();
  }

  abandon(): Promise<void> {
    return this.#target.abandon();
  }

  #flush(): Promise<void> {
    const batch = Buffer.concat(this.#parts);
    this.#parts = [];
    this.#length = 0;
    return this.#target.write(batch);
  }
}

/** Errors of standard output end the program: see `program.ts`. */
/** Resolves when standard output has taken the text, so a slow reader slows the command down. */
export function print(text: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    // `runProgram` handles errors of the stream.
    process.stdout.write(text, () => resolve());
  });
}

const STDOUT: Target = { write: print, finish: async () => {}, abandon: async () => {} };
