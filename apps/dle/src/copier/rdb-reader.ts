import { openInput, unpacked } from '@dle/cli-kit';
import { isStandardInput } from '@dle/cli-kit/internal';
import { DleError, isDleError } from '@dle/common';
import { Checksum, encodingOf, Input, type Reading } from '@dle/redis/internal';
import { BATCH_KEYS, type Batch, type Entry, NEVER, without } from './entry.js';
import { RemoteClock } from './expiry.js';
import { partsIn, payloadOf } from './payload.js';
import { Refused } from './replies.js';
import { quoted, type Report } from './report.js';
import { matches, type Scope, targetOf } from './scope.js';
import { TemporaryFile } from './spool.js';
import { PART_BYTES } from './writes.js';

/** The codes of the items in an RDB file that are not keys. */
export const OPCODES = {
  slot: 244,
  function: 245,
  moduleData: 247,
  idleTime: 248,
  frequency: 249,
  fact: 250,
  sizes: 251,
  expiry: 252,
  expiryInSeconds: 253,
  database: 254,
  end: 255,
} as const;
const MODULE_VALUE = 7;
const FIRST_WITH_CHECKSUM = 5;
const PIECE_BYTES = 256 * 1024;
const OF_MODULE = new Refused('the value belongs to a module');
const APPEND_ONLY = 'it is an append-only file, or a part of one: load it into Redis, and run SAVE';

/** Returns the next bytes, about `wanted` of them if possible, or undefined at the end. */
export type Pieces = (wanted: number) => Promise<Buffer | undefined>;

/** Yields the keys of an RDB file, which may be gzipped. @throws DleError */
export async function* readRdbFile(
  path: string,
  scope: Scope,
  report: Report,
  stop: AbortSignal,
): AsyncGenerator<Batch> {
  const name = isStandardInput(path) ? 'standard input' : path;
  const input = await openInput(path, stop);
  report.totalBytes = input.totalBytes;
  const chunks = unpacked(name, input.chunks);
  const pieces: Pieces = async (wanted) => {
    const taken: Uint8Array[] = [];
    for (let size = 0; size < wanted; size += taken.at(-1)!.length) {
      const { done, value } = await chunks.next();
      if (done) break;
      taken.push(value);
    }
    report.readBytes = input.doneBytes;
    return taken.length === 0 ? undefined : Buffer.concat(taken);
  };
  try {
    const rest = yield* new RdbReader(name, scope, report).read(pieces);
    const behind = rest.length > 0 ? rest : await pieces(1);
    // Other bytes after the end are allowed: `redis-cli --rdb -` leaves the end mark of the
    // transfer there.
    if (behind?.includes('*')) throw unreadable(`cannot read ${name}: ${APPEND_ONLY}`);
  } catch (thrown) {
    throw stop.aborted ? stop.reason : thrown;
  } finally {
    await chunks.return();
  }
}

function unreadable(reason: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', reason);
}

/**
 * Reads one RDB file. A large value is spooled to disk, so the reader needs memory only for the
 * longest string.
 */
export class RdbReader extends Input {
  /** The clock to which the expiry times in the file refer. */
  clock: RemoteClock = new RemoteClock();
  /**
   * For a snapshot from replication: the database that is selected for the commands that follow it.
   */
  streamDatabase = 0;
  readonly #name: string;
  readonly #scope: Scope;
  readonly #report: Report;
  readonly #checksum = new Checksum();
  readonly #ready: { database: number; entries: Entry[] }[] = [];
  readonly #files: TemporaryFile[] = [];
  /** The bytes of the value that is being read. Those from `start` on are still in the buffer. */
  #value: { start: number; pieces: Buffer[]; length: number; file?: TemporaryFile } | undefined;
  /** The key whose value is being read. */
  #key: string | undefined;
  #version = 0;
  #database = 0;
  #deadline = NEVER;
  #hasEnded = false;

  constructor(name: string, scope: Scope, report: Report) {
    super();
    this.#name = name;
    this.#scope = scope;
    this.#report = report;
  }

  /**
   * Yields the keys of the file. Returns the bytes that it has read past the end of the file.
   *
   * @throws DleError
   */
  async *read(pieces: Pieces): AsyncGenerator<Batch, Buffer> {
    const reading = this.#readFile();
    try {
      for (;;) {
        const piece = await pieces(Math.max(PIECE_BYTES, 2 * this.left));
        const done = this.#readPiece(reading, piece);
        yield* this.#ready.splice(0);
        for (const file of this.#files.splice(0)) file.close();
        if (done) return this.bytes(this.left);
      }
    } finally {
      for (const file of [...this.#files, this.#value?.file]) file?.close();
    }
  }

  /**
   * Parses one more piece. Returns whether the file has ended. @throws DleError, which names the
   * key
   */
  #readPiece(reading: Reading, piece: Buffer | undefined): boolean {
    try {
      if (piece === undefined) throw unreadable('it is cut off: its end is missing');
      this.feed(piece, false);
      const { done } = reading.next();
      if (!this.#hasEnded) this.#checksum.add(this.buffer.subarray(0, this.at));
      this.#keepValue();
      return done === true;
    } catch (cause) {
      const { code, message } = DleError.from(cause, 'DLE_INVALID_ARGUMENT');
      const key = this.#key;
      const place =
        key === undefined ? '' : ` at the key ${quoted(key)} in database ${this.#database}`;
      throw new DleError(code, `cannot read ${this.#name}${place}: ${message}`, { cause });
    }
  }

  *#readFile(): Reading {
    const head = yield* this.take(() => this.text(9));
    const version = /^(?:REDIS|VALKEY)(\d+)$/.exec(head)?.[1];
    if (version === undefined) {
      const isLog = /^(?:\*\d|#TS|file )/.test(head);
      throw unreadable(isLog ? APPEND_ONLY : 'it is no RDB file');
    }
    this.#version = Number(version);
    for (;;) {
      const code = yield* this.take(() => this.byte());
      if (code === OPCODES.end) break;
      if (code === OPCODES.moduleData) yield* this.#skipModule();
      else if (code >= OPCODES.slot) yield* this.take(() => this.#readOther(code));
      else yield* this.#readKey(code);
      this.#key = undefined;
    }
    if (this.#version < FIRST_WITH_CHECKSUM) return;
    this.#hasEnded = true;
    const expected = this.#checksum.add(this.buffer.subarray(0, this.at)).bytes;
    const stored = yield* this.take(() => this.bytes(8));
    // A Redis with `rdbchecksum no` stores zero as the checksum.
    if (stored.equals(expected) || stored.every((byte) => byte === 0)) return;
    throw unreadable('it is damaged: the checksum is wrong');
  }

  #readOther(code: number): void {
    const inTime = (unixMs: number): number => unixMs - this.clock.offsetMs;
    if (code === OPCODES.expiry) this.#deadline = inTime(Number(this.signed(8)));
    else if (code === OPCODES.expiryInSeconds) this.#deadline = inTime(1_000 * this.unsigned(4));
    else if (code === OPCODES.database) this.#database = this.length();
    else if (code === OPCODES.frequency) this.byte();
    else if (code === OPCODES.idleTime) this.length();
    else if (code === OPCODES.sizes) {
      const [keys] = [this.length(), this.length()];
      if (targetOf(this.#scope, this.#database) !== undefined) this.#report.total += keys;
    } else if (code === OPCODES.slot) {
      for (let left = 3; left > 0; left--) this.length();
      this.#report.notes.add('The file is from a cluster, and has only the keys of one node');
    } else if (code === OPCODES.function) {
      this.blob();
      this.#report.leaveFunctions(this.#scope);
    } else if (code === OPCODES.fact) {
      const [name, value] = [this.string(), this.string()];
      if (name === 'repl-stream-db') this.streamDatabase = Number(value);
      if (/^aof-(?:base|preamble)$/.test(name) && value === '1') {
        throw unreadable(APPEND_ONLY);
      }
    } else throw unreadable(`dle does not know the code ${code}`);
  }

  *#readKey(code: number): Reading {
    const key = yield* this.take(() => this.string());
    this.#key = key;
    const read = code === MODULE_VALUE ? undefined : this.#readerOf(code);
    const deadline = this.#deadline;
    this.#deadline = NEVER;
    const isInScope = targetOf(this.#scope, this.#database) !== undefined;
    if (!isInScope) this.#report.leave(this.#scope, this.#database, 1);
    const isWanted = isInScope && matches(this.#scope, key);
    if (read === undefined) {
      yield* this.#skipModule();
      if (isWanted) this.#add(without(key, OF_MODULE));
      return;
    }
    if (isWanted) this.#value = { start: this.at, pieces: [], length: 0 };
    let expires = false;
    yield* read(this, { fieldExpiry: () => (expires = true) });
    if (!isWanted) return;
    if (expires) this.#report.expiringFields++;
    this.#keepValue();
    const { pieces, file, length } = this.#value!;
    this.#value = undefined;
    const version = this.#version;
    if (file === undefined)
      return this.#add({ key, deadline, value: payloadOf(code, pieces, version) });
    this.#files.push(file);
    const value = partsIn({ code, version, length, read: file.read.bind(file) }, deadline);
    this.#add({ key, deadline, value });
  }

  /**
   * Returns the parser for a type code. Only the type says where a value ends, so an unknown one
   * makes the rest of the file unreadable.
   */
  #readerOf(code: number): ReturnType<typeof encodingOf>['read'] {
    try {
      return encodingOf(code, this.#version).read;
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_UNSUPPORTED')) throw thrown;
      throw unreadable(
        `dle has no type ${code} of RDB ${this.#version}, and cannot skip its value: delete the key, ` +
          'or import from the running server without --follow, which leaves it out',
      );
    }
  }

  /** Skips the data of a module: its id, and then items that each begin with their kind. */
  *#skipModule(): Reading {
    yield* this.take(() => this.length());
    const skipItem = (): boolean => {
      const kind = this.length();
      if (kind === 1 || kind === 2) this.length();
      else if (kind === 3 || kind === 4) this.skip(kind === 3 ? 4 : 8);
      else if (kind === 5) this.blob();
      else if (kind !== 0) throw unreadable('the data of a module is damaged');
      return kind !== 0;
    };
    while (yield* this.take(skipItem));
  }

  #keepValue(): void {
    const value = this.#value;
    if (value === undefined) return;
    value.pieces.push(this.buffer.subarray(value.start, this.at));
    value.length += this.at - value.start;
    value.start = 0;
    if (value.length <= PART_BYTES) return;
    value.file ??= new TemporaryFile();
    for (const piece of value.pieces.splice(0)) value.file.append(piece);
  }

  #add(entry: Entry): void {
    const last = this.#ready.at(-1);
    if (last?.database === this.#database && last.entries.length < BATCH_KEYS) {
      last.entries.push(entry);
    } else this.#ready.push({ database: this.#database, entries: [entry] });
  }
}
