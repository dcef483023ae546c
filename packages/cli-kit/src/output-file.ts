import { constants } from 'node:fs';
import { type FileHandle, open, realpath, rename, stat, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { DleError, systemRandom } from '@dle/common';
import { linkedPath, randomId } from '@dle/common/internal';

/** Only its owner can read an output, like the data that it is a copy of. */
const PRIVATE_FILE = 0o600;

/** The destination of an output. */
export interface Target {
  write(bytes: Uint8Array): Promise<void>;
  finish(): Promise<void>;
  abandon(): Promise<void>;
}

/** Opens the file at `path`, or creates it. */
export async function openFile(path: string): Promise<Target> {
  const existing = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (existing === undefined) {
    const target = await linkedPath(path);
    const directory = dirname(target);
    const temporary = await openTemporary(directory, target).catch((cause) => {
      if (cause.code !== 'ENOENT') throw cause;
      throw new DleError('DLE_IO', `there is no directory ${directory}`, { cause });
    });
    return new NewFile(temporary, target);
  }
  // Devices and pipes receive the bytes directly.
  if (!existing.isFile()) return new DirectFile(await open(path, 'w'));
  const target = await open(path, constants.O_WRONLY);
  try {
    // The user may be allowed to write the file, but not to create another one in its directory.
    const beside = realpath(path).then((real) => openTemporary(dirname(real), path));
    return new ExistingFile(await beside.catch(() => openTemporary(tmpdir(), path)), target);
  } catch (error) {
    await target.close();
    throw error;
  }
}

interface Temporary {
  readonly handle: FileHandle;
  readonly path: string;
}

async function openTemporary(directory: string, name: string): Promise<Temporary> {
  const path = join(directory, `.${basename(name)}.${randomId(systemRandom)}.tmp`);
  return { handle: await open(path, 'wx+', PRIVATE_FILE), path };
}

class DirectFile implements Target {
  protected readonly handle: FileHandle;

  constructor(handle: FileHandle) {
    this.handle = handle;
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.handle.writeFile(bytes);
  }

  async finish(): Promise<void> {
    await this.handle.close();
  }

  async abandon(): Promise<void> {
    await this.handle.close();
  }
}

/** A new file. It is written under a temporary name, and renamed after an fsync. */
class NewFile extends DirectFile {
  readonly #temporary: string;
  readonly #target: string;

  constructor({ handle, path }: Temporary, target: string) {
    super(handle);
    this.#temporary = path;
    this.#target = target;
  }

  override async finish(): Promise<void> {
    await this.handle.sync();
    await this.handle.close();
    await rename(this.#temporary, this.#target);
  }

  override async abandon(): Promise<void> {
    await this.handle.close();
    await unlink(this.#temporary);
  }
}

const BLOCK_BYTES = 1024 * 1024;

/**
 * An existing file. The content is written to a temporary file first, and copied when it is
 * complete. A replacement by renaming would change the owner and the links of the file.
 */
class ExistingFile extends DirectFile {
  readonly #temporary: string;
  readonly #target: FileHandle;

  constructor({ handle, path }: Temporary, target: FileHandle) {
    super(handle);
    this.#temporary = path;
    this.#target = target;
  }

  override async finish(): Promise<void> {
    await this.handle.sync();
    try {
      await this.#copy();
    } catch (cause) {
      const where = `the whole content is in ${this.#temporary}`;
      const { message } = DleError.from(cause);
      throw new DleError('DLE_IO', `the file could not be written: ${message}; ${where}`, {
        cause,
      });
    } finally {
      await this.#target.close();
      await this.handle.close();
    }
    await unlink(this.#temporary);
  }

  override async abandon(): Promise<void> {
    await this.#target.close();
    await this.handle.close();
    await unlink(this.#temporary);
  }

  async #copy(): Promise<void> {
    const { size } = await this.handle.stat();
    await this.#target.chmod(PRIVATE_FILE).catch(() => {
      // The file belongs to another user, or its file system has no modes.
    });
    await this.#target.truncate(0);
    // The first block is copied last. Until then it contains zeros, so that an incomplete file is
    // not mistaken for a complete one.
    await this.#copyRange(BLOCK_BYTES, size);
    await this.#copyRange(0, Math.min(BLOCK_BYTES, size));
    await this.#target.sync();
  }

  async #copyRange(start: number, end: number): Promise<void> {
    const block = Buffer.allocUnsafe(BLOCK_BYTES);
    for (let at = start; at < end;) {
      const length = Math.min(BLOCK_BYTES, end - at);
      const { bytesRead } = await this.handle.read(block, 0, length, at);
      if (bytesRead === 0) throw new DleError('DLE_IO', `${this.#temporary} was truncated`);
      for (let done = 0; done < bytesRead;) {
        const rest = bytesRead - done;
        done += (await this.#target.write(block, done, rest, at + done)).bytesWritten;
      }
      at += bytesRead;
    }
  }
}
