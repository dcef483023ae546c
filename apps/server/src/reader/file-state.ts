import { ASK_NODE, type AskNode, type FilePages, type FileReads } from '@dle/client/internal';
import { type Clock, concatBytes, isDleError, type Random, StoredBytes } from '@dle/common';
import { EMPTY_BYTES, endOfTurn, pooledCopy, timeOfDayOn } from '@dle/common/internal';
import { type Envelope, parseRequest, type RangeRequest, type ReadResult } from '@dle/protocol';
import { LogStore } from '@dle/storage';
import {
  NodeFollower,
  type RecordView,
  resultOf,
  run,
  type ScanTask,
  type Vfs,
} from '@dle/storage/internal';
import { readEntries, readValue } from '../state/reads/key-reads.js';
import { RangeReader } from '../state/reads/range-reader.js';
import { pageAnswer, queryOf } from '../state/reads/range-requests.js';
import { type Membership, membershipOf } from '../state/records/membership.js';
import {
  DATABASE_KEYS,
  type Deadline,
  deadlineIn,
  isDeadlineKey,
  isSystemKey,
} from '../state/records/system-keys.js';
import { type RecordKinds, Tally } from '../state/records/tally.js';
import { CommittedLog } from './committed-log.js';
import { NEEDS_NODE, ReaderTime } from './reader-time.js';

/** Memory for the blocks of hint files. The page cache has them too, and all processes share that. */
const KEY_CACHE_BYTES = 16 * 1024 * 1024;

/** Only a key index can count records. */
const ANY_KIND: RecordKinds = {
  mayHaveLifetimes: true,
  mayHaveDeadlines: true,
  mayHavePagedStrings: true,
};

export interface FileStateComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly vfs: Vfs;
  /** Whether no node runs, so that the files have to answer everything. */
  readonly isAlone: () => boolean;
}

export interface FileStateOptions {
  readonly nodeFolder: string;
  readonly hasIndex: boolean;
  /** As in `NodeFollowerOptions`. */
  readonly isRecovered: boolean;
  /** Ends the opening. */
  readonly signal: AbortSignal;
}

/** The committed state in the files of a node, which it reads with the node's own code. */
export class FileState implements FileReads {
  readonly store: LogStore;
  readonly counts: RecordKinds;
  readonly follower: NodeFollower;
  readonly hasIndex: boolean;
  readonly #components: FileStateComponents;
  readonly #log: CommittedLog;
  readonly #time: ReaderTime;
  readonly #tally: Tally;
  #membership: { readonly of: object | undefined; readonly is: Membership | undefined } | undefined;
  /** The number of ranges that have begun and not ended. */
  #ranges = 0;
  #onLastRange: (() => void) | undefined;

  /** The state may be behind the files. Rejects as `LogStore.open` does. */
  static async open(
    components: FileStateComponents,
    options: FileStateOptions,
  ): Promise<FileState> {
    const { clock, random, vfs } = components;
    const tally = new Tally();
    const store = await LogStore.open(
      options.nodeFolder,
      { readOnly: true, replicated: true, keyCacheBytes: KEY_CACHE_BYTES },
      { clock, random, vfs, counter: tally, following: options },
    );
    try {
      // The first range scan sorts the keys of the newest segment, and a read would block for that.
      if (!options.hasIndex) await store.count({ limit: 1 });
      return new FileState(components, options, store, tally);
    } catch (thrown) {
      await store.close();
      throw thrown;
    }
  }

  private constructor(
    components: FileStateComponents,
    { hasIndex, isRecovered }: FileStateOptions,
    store: LogStore,
    tally: Tally,
  ) {
    this.#components = components;
    this.store = store;
    this.hasIndex = hasIndex;
    this.#tally = tally;
    this.counts = hasIndex ? tally : ANY_KIND;
    this.#log = new CommittedLog(store);
    this.#time = new ReaderTime({ ...components, store });
    const flushed = (index: number): void => {
      store.apply(this.#log.commit(index), undefined, this.#count);
      if (!hasIndex) this.#time.noteDeadline();
    };
    flushed(0);
    this.follower = new NodeFollower(store, { flushed, isRecovered });
  }

  /** Undefined if the node has not formed its cluster yet. */
  get membership(): Membership | undefined {
    const { configuration } = this.#log;
    if (this.#membership === undefined || this.#membership.of !== configuration)
      this.#membership = { of: configuration, is: membershipOf(configuration) };
    return this.#membership.is;
  }

  get hasRanges(): boolean {
    return this.#ranges > 0;
  }

  get(key: Uint8Array): StoredBytes | undefined | AskNode {
    try {
      return asStored(readValue(this, key, this.#time));
    } catch (thrown) {
      return this.#leaveToNode(thrown);
    }
  }

  read(keys: readonly Uint8Array[]): ReadResult | AskNode {
    try {
      const found = readEntries(this, keys, this.#timeIfNeeded);
      const entries = found.map(({ value, revision, ttlMs }) => ({
        value: asStored(value),
        revision,
        ttlMs,
      }));
      return { index: this.store.appliedIndex, entries };
    } catch (thrown) {
      return this.#leaveToNode(thrown);
    }
  }

  pages({ control, raw }: Envelope, isSettled: boolean): FilePages | AskNode {
    const { store, counts } = this;
    try {
      const request = parseRequest(control, joined(raw)) as RangeRequest;
      const expiredAt = this.#timeIfNeeded?.expiredAt(request.range, isSettled);
      return this.#pagesOf(request, new RangeReader(store, queryOf(request, counts, expiredAt)));
    } catch (thrown) {
      return this.#leaveToNode(thrown);
    }
  }

  /** Closes the files when the last range has ended. They fail once `endsRanges` resolves. Never rejects. */
  async close(endsRanges: Promise<unknown>): Promise<void> {
    // A caller may just have been told that this state is current.
    await endOfTurn(this.#components.clock);
    if (this.hasRanges) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onLastRange = resolve;
      await Promise.race([promise, endsRanges]);
    }
    // The files were only read, so a failed close loses nothing.
    await this.follower.close().catch(() => {});
    await this.store.close().catch(() => {});
  }

  get #timeIfNeeded(): ReaderTime | undefined {
    return this.counts.mayHaveDeadlines ? this.#time : undefined;
  }

  #pagesOf(request: RangeRequest, reader: RangeReader): FilePages {
    const { store } = this;
    const otherKeys = request.op === 'dump' ? store.count(DATABASE_KEYS) : 0;
    if (otherKeys !== 0) otherKeys.catch(() => {});
    this.#ranges++;
    return {
      next: () => run(this.#page(request, reader, otherKeys)),
      close: () => {
        reader.close();
        if (--this.#ranges === 0) this.#onLastRange?.();
      },
    };
  }

  *#page(
    request: RangeRequest,
    reader: RangeReader,
    otherKeys: number | Promise<number>,
  ): ScanTask<Awaited<ReturnType<FilePages['next']>>> {
    const page = yield* resultOf(reader.next(request.maxBytes));
    const count = page.hasMore ? 0 : yield* resultOf(otherKeys);
    const facts = { otherKeys: () => count, timesOf: this.#timesOf };
    const { control, raw } = pageAnswer(request, page, page.hasMore ? 'more' : undefined, facts);
    return { control, raw: joined(raw) as StoredBytes };
  }

  readonly #timesOf = (deadlines: readonly (Deadline | undefined)[]): number[] => {
    const now = Math.floor(timeOfDayOn(this.#components.clock));
    return deadlines.map((lifetime) => (lifetime ? now + this.#time.ttlMs({ lifetime })! : 0));
  };

  /** The node reports damage to its operator, and may be able to read what this process cannot. */
  #leaveToNode(thrown: unknown): AskNode {
    const isOfFiles = isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT', 'DLE_IO', 'DLE_CLOSED');
    if (thrown === NEEDS_NODE || (isOfFiles && !this.#components.isAlone())) return ASK_NODE;
    throw thrown;
  }

  readonly #count = (record: RecordView, by: 1 | -1): void => {
    const { bytes, keyStart, keyLength } = record;
    if (!isSystemKey(bytes, keyStart)) return;
    this.#tally.add(bytes, keyStart, keyStart + keyLength, by);
    if (by > 0 && isDeadlineKey(record.key)) this.#time.noteDeadline(deadlineIn(record.key));
  };
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  return parts.length > 1 ? concatBytes(parts) : (parts[0] ?? EMPTY_BYTES);
}

/** The store returns `StoredBytes`, but the value of a paged string is put together. */
function asStored(value: Uint8Array | undefined): StoredBytes | undefined {
  return value === undefined || value instanceof StoredBytes ? value : pooledCopy(value);
}
