import { compareBytes, DleError } from '@dle/common';
import { PackedEntries } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import {
  ByteWriter,
  type ClientRequest,
  delResult,
  dumpResult,
  emptyResult,
  getResult,
  type KeyBounds,
  type Pair,
  PairsWriter,
  putResult,
  type RangeRequest,
  rangeResult,
  readKeys,
  readResult,
  type WatchRequest,
  type WrittenChange,
  watchResult,
  writeChange,
} from '@dle/protocol';
import { isLeadersRead } from '@dle/protocol/internal';

/** A pair without a revision has revision 1. */
interface StoredPair extends Pair {
  readonly revision?: number;
}

interface Snapshot {
  readonly index: number;
  readonly pairs: readonly StoredPair[];
  next: number;
}

/** A map that answers requests like a cluster. The nodes of a test share it. */
export class MemoryStore {
  readonly pairs = new Map<string, StoredPair>();
  readonly snapshots = new Map<string, Snapshot>();
  /** Maximum size of a page. A low value gives several pages with little data. */
  maxPageBytes: number = Number.POSITIVE_INFINITY;
  /** All changes, in order. */
  readonly #changes: WrittenChange[] = [];
  readonly #watches = new Set<() => void>();
  #index = 0;
  /** The revision up to which changes are forgotten. */
  #forgotten = 0;
  #lastCursor = 0;

  /** `leader`: the hint in the answer. */
  answer(request: ClientRequest, leader?: string): Answer {
    switch (request.op) {
      case 'put': {
        const index = this.#index + 1;
        for (const { key, value } of request.puts) {
          // Copied, because the request is a view of a received frame.
          const pair = { key: Buffer.from(key), value: Buffer.from(value) };
          this.pairs.set(idOf(key), { ...pair, revision: ++this.#index });
          this.#changed({ ...pair, revision: this.#index });
        }
        return putResult({ index, leader });
      }
      case 'del': {
        const key = Buffer.from(request.key);
        const existed = this.pairs.delete(idOf(key));
        const index = ++this.#index;
        if (existed) this.#changed({ key, value: undefined, revision: index });
        return delResult({ index, existed, leader });
      }
      case 'get':
        return getResult({
          value: this.pairs.get(idOf(request.key))?.value,
          // A node answers other reads itself, so the answer has no hint.
          leader: isLeadersRead(request.level) ? leader : undefined,
        });
      case 'dump':
      case 'range':
        return this.#page(request);
      case 'read': {
        const entries = readKeys(request.raw).map((key) => {
          const pair = this.pairs.get(idOf(key));
          return { value: pair?.value, revision: pair?.revision ?? 0, ttlMs: undefined };
        });
        return readResult({ index: this.#index, entries, leader });
      }
      case 'release':
        this.snapshots.delete(request.cursor);
        return emptyResult();
      default:
        throw new DleError('DLE_INTERNAL', 'a node answers that, not its store');
    }
  }

  /** Changes several keys in one revision, as a transaction does. Undefined deletes the key. */
  change(values: Readonly<Record<string, Uint8Array | string | undefined>>): number {
    const revision = ++this.#index;
    for (const [name, text] of Object.entries(values)) {
      const [key, value] = [Buffer.from(name), text === undefined ? undefined : Buffer.from(text)];
      if (value === undefined) this.pairs.delete(idOf(key));
      else this.pairs.set(idOf(key), { key, value, revision });
      this.#changes.push({ key, value, revision });
    }
    this.#answerWatches();
    return revision;
  }

  /** Forgets all changes so far, as a cluster does with old ones. */
  forget(): void {
    this.#forgotten = this.#index;
  }

  /** Answers when there is a change. Without `waitMs`, answers at once. */
  watch({ range, after, waitMs }: WatchRequest): Promise<Answer> {
    if (after < this.#forgotten) throw new DleError('DLE_HISTORY_GONE', 'forgotten');
    // The range is a view of a received frame.
    const [gte, lt] = [Buffer.from(range.gte), range.lt && Buffer.from(range.lt)];
    return new Promise((resolve) => {
      const look = (): void => {
        const writer = new ByteWriter();
        for (const change of this.#changes) {
          if (change.revision > after && isWithin(change.key, { gte, lt }))
            writeChange(writer, change);
        }
        if (writer.length === 0 && waitMs > 0) return;
        this.#watches.delete(look);
        resolve(watchResult({ through: this.#index, changes: [writer.finish()] }));
      };
      this.#watches.add(look);
      look();
    });
  }

  #changed(change: WrittenChange): void {
    this.#changes.push(change);
    this.#answerWatches();
  }

  #answerWatches(): void {
    for (const look of this.#watches) look();
  }

  #page(request: RangeRequest): Answer {
    const { op, cursor, maxBytes } = request;
    const snapshot =
      cursor === undefined
        ? { index: this.#index, pairs: this.#pairsOf(request), next: 0 }
        : this.snapshots.get(cursor);
    if (snapshot === undefined) throw new DleError('DLE_CURSOR_LOST', `no such dump: ${cursor}`);
    if (cursor !== undefined) this.snapshots.delete(cursor);
    const page = new PairsWriter(Math.min(maxBytes, this.maxPageBytes));
    const entries = new PackedEntries();
    while (snapshot.next < snapshot.pairs.length) {
      const { key, value, revision: index = 1 } = snapshot.pairs[snapshot.next]!;
      if (!page.add(key, value)) break;
      entries.push(request.keysOnly ? { key, index } : { key, value, index });
      snapshot.next++;
    }
    const { count, bytes: pairs } = page;
    const { index } = snapshot;
    const isLast = snapshot.next === snapshot.pairs.length;
    const following = isLast ? undefined : `cursor-${++this.#lastCursor}`;
    if (following !== undefined) this.snapshots.set(following, snapshot);
    if (op === 'dump') return dumpResult({ cursor: following, count, index, pairs });
    const parts = entries.pages.map(({ bytes }) => bytes);
    return rangeResult({ cursor: following, index }, parts);
  }

  #pairsOf(request: RangeRequest): StoredPair[] {
    const pairs = [...this.pairs.values()];
    if (request.op === 'dump') return pairs;
    const { range, reverse, limit } = request;
    const within = pairs.filter(({ key }) => isWithin(key, range));
    within.sort((a, b) => compareBytes(a.key, b.key));
    if (reverse) within.reverse();
    return within.slice(0, limit);
  }
}

function isWithin(key: Uint8Array, { gte, lt }: KeyBounds): boolean {
  return compareBytes(key, gte) >= 0 && !(lt && compareBytes(key, lt) >= 0);
}

function idOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}
