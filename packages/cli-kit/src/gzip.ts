import { pipeline, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { DleError } from '@dle/common';
import type { Target } from './output-file.js';

export const GZIP_ENDING: RegExp = /\.gz$/i;
const MAGIC = Buffer.from([0x1f, 0x8b]);

/** Returns a target that compresses the bytes for `target`. */
export async function withGzip(target: Target): Promise<Target> {
  // zlib is imported only here, so that most commands start faster.
  const gzip = (await import('node:zlib')).createGzip();
  const parts: Buffer[] = [];
  gzip.on('data', (part: Buffer) => parts.push(part));
  return {
    async write(bytes) {
      await new Promise((resolve) => gzip.write(bytes, resolve));
      await target.write(Buffer.concat(parts.splice(0)));
    },
    async finish() {
      await finished(gzip.end());
      await target.write(Buffer.concat(parts));
      await target.finish();
    },
    abandon: () => target.abandon(),
  };
}

/**
 * Yields the bytes of the input `name`. It unpacks them if they begin like a gzip file.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: the gzip file is incomplete
 */
export async function* unpacked(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const raw = chunks[Symbol.asyncIterator]();
  try {
    let head = Buffer.alloc(0);
    while (head.length < MAGIC.length) {
      const { done, value } = await raw.next();
      if (done) break;
      head = Buffer.concat([head, value]);
    }
    const all = (async function* () {
      yield head;
      yield* { [Symbol.asyncIterator]: () => raw };
    })();
    if (!MAGIC.equals(head.subarray(0, MAGIC.length))) return yield* all;
    const { createGunzip } = await import('node:zlib');
    yield* pipeline(Readable.from(all), createGunzip(), () => {});
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (!`${code}`.startsWith('Z_')) throw cause;
    const reason = `it is cut off or damaged (${message})`;
    throw new DleError('DLE_INVALID_ARGUMENT', `cannot read ${name}: ${reason}`, { cause });
  } finally {
    // A read from a pipe may be in progress, and may take any time.
    raw.return?.().catch(() => {});
  }
}
