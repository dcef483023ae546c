import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { Socket } from 'node:net';
import { dirname } from 'node:path';
import { addAbortSignal, type Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Target, withGzip } from '@dle/cli-kit';
import { GZIP_ENDING, isFile } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import { linkedPath } from '@dle/common/internal';
import { TemporaryFile } from './spool.js';

const READER_POLL_MS = 50;

/**
 * The destination of an RDB file. The file is built in a temporary draft, because its version,
 * which comes first, is known last.
 */
export interface RdbOutput {
  readonly draft: TemporaryFile;
  /** Moves or copies the complete draft to the destination. */
  finish(): Promise<void>;
  /** Removes the temporary files. */
  close(): void;
}

/** Opens a file, a pipe, a device or standard output. @throws DleError */
export async function openRdbOutput(
  path: string,
  replaces: boolean,
  stop: AbortSignal,
): Promise<RdbOutput> {
  const existing = isFile(path) ? fs.statSync(path, { throwIfNoEntry: false }) : undefined;
  if (existing?.isDirectory() || /[\\/]$/.test(path)) {
    throw new DleError('DLE_INVALID_ARGUMENT', `${path} is a folder: name a file in it`);
  }
  if (!replaces && (existing?.isFile() || existing?.isBlockDevice())) {
    throw new DleError('DLE_INVALID_ARGUMENT', `${path} exists: --replace overwrites it`);
  }
  if (isFile(path) && existing?.isFile() !== false) {
    return fileOutput(await linkedPath(path), GZIP_ENDING.test(path), existing, stop);
  }
  const draft = new TemporaryFile();
  try {
    return streamOutput(path, await openStream(path, existing, stop), draft, stop);
  } catch (thrown) {
    draft.close();
    throw stop.aborted ? stop.reason : thrown;
  }
}

/**
 * The output for a regular file. The file gets its name only when it is complete, and keeps the
 * owner of the one that it replaces.
 */
function fileOutput(
  path: string,
  isPacked: boolean,
  existing: fs.Stats | undefined,
  stop: AbortSignal,
): RdbOutput {
  const name = `${path}.${randomUUID()}.part`;
  const file = new TemporaryFile(name);
  const draft = isPacked ? new TemporaryFile(`${name}.rdb`) : file;
  if (isPacked) fs.unlinkSync(`${name}.rdb`);
  return {
    draft,
    async finish() {
      if (isPacked) await pass(draft, true, async (bytes) => file.append(bytes), stop);
      if (existing !== undefined) takeOver(file.descriptor, existing);
      fs.fsyncSync(file.descriptor);
      fs.renameSync(name, path);
      if (process.platform === 'win32') return;
      const folder = fs.openSync(dirname(path), 'r');
      fs.fsyncSync(folder);
      fs.closeSync(folder);
    },
    close() {
      for (const one of new Set([file, draft])) one.close();
      fs.rmSync(name, { force: true });
    },
  };
}

function takeOver(descriptor: number, { uid, gid }: fs.Stats): void {
  try {
    fs.fchownSync(descriptor, uid, gid);
  } catch {
    // Only root may change the owner of a file.
  }
}

async function openStream(
  path: string,
  existing: fs.Stats | undefined,
  stop: AbortSignal,
): Promise<Writable> {
  // Other commands end with code 0 if their reader stops early. An export must fail then, so that
  // handler is removed.
  if (existing === undefined) return process.stdout.removeAllListeners('error');
  if (!existing.isFIFO()) return fs.createWriteStream(path, { fd: fs.openSync(path, 'w') });
  // Poll for a reader of the FIFO, because Ctrl-C could not interrupt a blocking `open`.
  for (; ; await sleep(READER_POLL_MS, undefined, { signal: stop })) {
    try {
      const fd = fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_NONBLOCK);
      return addAbortSignal(stop, new Socket({ fd, readable: false }));
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ENXIO') throw thrown;
    }
  }
}

function streamOutput(
  path: string,
  stream: Writable,
  draft: TemporaryFile,
  stop: AbortSignal,
): RdbOutput {
  // Ignore the event, because the callback of the write gets the same error.
  stream.on('error', () => {});
  const write = async (bytes: Uint8Array): Promise<void> => {
    const cause = await new Promise<Error | null | undefined>((done) => stream.write(bytes, done));
    stop.throwIfAborted();
    if (!cause) return;
    const isClosed = (cause as NodeJS.ErrnoException).code === 'EPIPE';
    const reason = isClosed ? 'its reader has ended' : cause.message;
    const name = isFile(path) ? path : 'standard output';
    throw new DleError('DLE_IO', `cannot write to ${name}: ${reason}`, { cause });
  };
  return {
    draft,
    finish: () => pass(draft, GZIP_ENDING.test(path), write, stop),
    close() {
      draft.close();
      if (isFile(path)) stream.destroy();
    },
  };
}

async function pass(
  draft: TemporaryFile,
  isPacked: boolean,
  write: Target['write'],
  stop: AbortSignal,
): Promise<void> {
  const plain: Target = { write, finish: async () => {}, abandon: async () => {} };
  const target = isPacked ? await withGzip(plain) : plain;
  for (const piece of draft.pieces()) {
    stop.throwIfAborted();
    await target.write(piece);
  }
  await target.finish();
}
