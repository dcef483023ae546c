import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { failedAssertion } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import type { Puts } from '@dle/protocol';
import { MAX_CALL_BYTES, MAX_CALL_KEYS } from '@dle/protocol/internal';
import type { GroupProposal, LogProposal } from '@dle/raft';
import { type EntryBatchBuilder, MAX_ENTRY_RECORDS, recordBytes } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { LatestState } from './latest-state.js';
import { type PutEntries, type PutsSlot, writePuts } from './put-entries.js';
import { type ClockName, type Deadline, isSystemKey } from './system-keys.js';

const NONE: readonly never[] = [];
/** The maximum number of records of one call. One more is reserved for the outcome in its slot. */
const MAX_CALL_RECORDS = MAX_ENTRY_RECORDS - 1;

/** Called once, with the answer to the client or with an error. */
export interface Settle {
  (error: DleError | undefined, answer: Answer | undefined): void;
  /** To be called when the request begins to wait for others. See `DeferredAnswer.wait`. */
  wait?(): void;
}

/** A write at the leader. */
export interface Write {
  /**
   * Adds the entries of the write to the batch, as its last step. `batch.state` contains all
   * earlier writes. If it throws, the write settles with that error. Called again if the log
   * refuses the batch because the disk is full.
   */
  evaluate(batch: Batch): void;
  /**
   * Called once. Without an error, the entries of the write and everything that it has read are
   * committed, and also applied if this node still leads. `error.effect` says whether the write may
   * have taken effect.
   */
  settle(error: DleError | undefined): void;
  /**
   * Finds the cold records that the write needs: see `DiskWaits`. A write with this method waits
   * for them while other writes proceed. Its `evaluate` may throw `NOT_IN_MEMORY`, but only before
   * it has added an entry that must not be repeated.
   */
  rehearse?(round: number): void;
  /** Called when the disk has read those records. `evaluate` follows when this has resolved. */
  loaded?(): Promise<void>;
  /** Set by `evaluate` if the write only reads. The leader's lease is then enough to confirm it. */
  readonly isRead?: boolean;
  /** Set by `evaluate`: the size of the reply that the write holds until it settles. */
  readonly replyBytes?: number;
  /**
   * While this write waits for the disk, later writes with the same lane wait behind it. They must
   * have `rehearse` too.
   */
  readonly lane?: number | string | object | undefined;
}

/** Queues a write of the leader itself with `push`, and resolves when it has settled. */
export function evaluated(
  push: (write: Write) => void,
  evaluate: Write['evaluate'],
): Promise<void> {
  return new Promise((resolve, reject) => {
    push({ evaluate, settle: (error) => (error === undefined ? resolve() : reject(error)) });
  });
}

export interface DraftRecord {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  /** CRC-32 of key and value, if the client has sent one. */
  readonly checksum: number | undefined;
}

/** The records of one entry. A draft has no effect until it is added to a batch. */
export class EntryDraft {
  /** The keys that the entry assigns to a session, and the bytes of the deletes of these keys. */
  readonly owned = { keys: 0, bytes: 0 };
  /** Whether the entry contains the time of the cluster. */
  isStamped = false;
  /** The maximum number of client keys that the entry may change. */
  maxKeys: number = MAX_CALL_KEYS;
  /** The records that are not encoded yet. */
  readonly open: DraftRecord[] = [];
  /** Whether the next record counts against the limits of the call. */
  protected isCounting = true;
  readonly #isBounded: boolean;
  #records = 0;
  #accepted: (() => void)[] | undefined;
  #next: Write[] | undefined;
  #earliest: Partial<Record<ClockName, Deadline>> | undefined;
  #clientKeys = 0;
  bytes = 0;
  /** Whether the entry frees disk space: it only deletes, or frees more than it adds (`weigh`). */
  givesBack = true;

  /** `isBounded`: the limits for the changes of one call apply. */
  constructor(isBounded: boolean = true) {
    this.#isBounded = isBounded;
  }

  get accepted(): readonly (() => void)[] {
    return this.#accepted ?? NONE;
  }

  get next(): readonly Write[] {
    return this.#next ?? NONE;
  }

  /** The records of the draft, provided that it is a single entry and no atomic entry group. */
  get changes(): readonly DraftRecord[] {
    return this.open;
  }

  get isEmpty(): boolean {
    return this.#records === 0;
  }

  get records(): number {
    return this.#records;
  }

  /** Calls `callback` when the entry is in the log. */
  whenAccepted(callback: () => void): void {
    this.#accepted ??= [];
    this.#accepted.push(callback);
  }

  /** Calls `set` with the earliest deadline of each clock when the entry is in the log. */
  noteDeadline(deadline: Deadline, set: (deadline: Deadline) => void): void {
    this.#earliest ??= {};
    const earliest = this.#earliest;
    const { clock, due } = deadline;
    if (earliest[clock] === undefined) this.whenAccepted(() => set(earliest[clock]!));
    if (due < (earliest[clock]?.due ?? Number.POSITIVE_INFINITY)) earliest[clock] = deadline;
  }

  /** Evaluates `write` directly after this entry. */
  evaluateNext(write: Write): void {
    this.#next ??= [];
    this.#next.push(write);
  }

  /** Adds a put. Each key may be added only once. @throws DleError `DLE_LIMIT` */
  put(key: Uint8Array, value: Uint8Array, checksum?: number): void {
    this.givesBack = false;
    this.#add({ key, value, checksum });
  }

  /** Like `put`, for a record that is written as part of a delete. A full disk accepts it. */
  putFreeing(key: Uint8Array, value: Uint8Array): void {
    this.#add({ key, value, checksum: undefined });
  }

  /** Adds a delete. Each key may be added only once. @throws DleError `DLE_LIMIT` */
  delete(key: Uint8Array): void {
    this.#add({ key, value: undefined, checksum: undefined });
  }

  /** Puts a record that does not count against the limits of the call: the outcome of the call. */
  putBeside(key: Uint8Array, value: Uint8Array): void {
    this.isCounting = false;
    this.put(key, value);
  }

  /**
   * Sets `givesBack`, so that a full disk accepts the entry, if the records so far replace or
   * delete more bytes than they add. `freed` counts further bytes that are freed in the background.
   */
  weigh(state: LatestState, freed: number): void {
    // A large step whose first pieces are already encoded cannot be weighed.
    if (this.givesBack || this.open.length < this.#records) return;
    let gain = freed;
    for (const { key, value } of this.open) {
      const old = state.locate(key)?.value;
      if (old !== undefined) gain += recordBytes(key.length, old.length);
      if (value !== undefined) gain -= recordBytes(key.length, value.length);
    }
    this.givesBack = gain > 0;
  }

  /**
   * Checks that the old records of the changed keys are in memory. Applying the entry reads them,
   * and a wait for the disk there would delay every read.
   *
   * @throws DleError `NOT_IN_MEMORY`
   */
  requireOldRecords(state: LatestState): void {
    if (state.looksAhead) state.requireOldRecords(this.open);
  }

  /** Adds the records to `state`, with the index of the entry. */
  addTo(state: LatestState, index: number): void {
    for (const { key, value } of this.open) state.addPending(key, value, index);
  }

  write(builder: EntryBatchBuilder): void {
    writeRecords(builder, this.open);
  }

  /**
   * Puts the following records into a new entry. Only a `LargeDraft` can have several entries.
   *
   * @throws DleError `DLE_LIMIT` for any other draft
   */
  endEntry(): void {
    throw tooManyChanges(this.maxKeys);
  }

  /** Notes that the next records produce `bytes` more in watches: the value of a paged string. */
  noteWatched(_bytes: number): void {}

  /** Returns the atomic entry group if the records need several entries. Call it at the end. */
  finishGroup(): GroupProposal | undefined {
    return undefined;
  }

  /** Called before a record of `bytes` bytes is added. @throws DleError `DLE_LIMIT` */
  protected admit({ key }: DraftRecord, _bytes: number): void {
    if (!this.#isBounded || !this.isCounting) return;
    if (!isSystemKey(key)) this.#clientKeys++;
    if (this.bytes > MAX_CALL_BYTES || this.#clientKeys > this.maxKeys) {
      throw tooManyChanges(this.maxKeys);
    }
    if (this.#records < MAX_CALL_RECORDS) return;
    throw new DleError('DLE_LIMIT', `one call can write at most ${MAX_CALL_RECORDS} records`);
  }

  #add(record: DraftRecord): void {
    const valueBytes = record.value?.length ?? 0;
    if (valueBytes > MAX_VALUE_BYTES) {
      const message = `a record can have at most ${MAX_VALUE_BYTES} bytes: use smaller members`;
      throw new DleError('DLE_LIMIT', message);
    }
    const bytes = recordBytes(record.key.length, valueBytes);
    this.bytes += bytes;
    this.admit(record, bytes);
    this.#records++;
    this.open.push(record);
  }
}

export function writeRecords(builder: EntryBatchBuilder, records: readonly DraftRecord[]): void {
  for (const { key, value, checksum } of records) {
    if (value === undefined) builder.delete(key);
    else builder.put(key, value, checksum);
  }
}

/**
 * Entries that are proposed together. Each one is made from the state after the entries before it.
 */
export class Batch implements LogProposal {
  readonly state: LatestState;
  /** Whether the log is known to take only entries that delete. */
  readonly isDiskFull: boolean;
  readonly firstIndex: number;
  readonly term: number;
  /** Index of the next entry. */
  index: number;
  /** The atomic entry group of a large step. It ends the batch, and is proposed after the rest. */
  group:
    | { readonly proposal: GroupProposal; readonly draft: EntryDraft; write?: Write }
    | undefined;
  /** The evaluated writes in log order, without that of `group`. */
  readonly writes: Write[] = [];
  /** Called for each added single entry, as soon as later writes can see it. */
  onAdded: ((draft: EntryDraft) => void) | undefined;
  readonly #parts: (EntryDraft | PutEntries)[] = [];
  readonly sizes: number[] = [];
  /** For each of `writes`, whether it has added entries. */
  readonly #changing: boolean[] = [];
  readonly #accepted: (() => void)[] = [];
  readonly #next: Write[] = [];
  bytes = 0;
  /** The size of the replies of `writes`. */
  replyBytes = 0;
  givesBack = true;
  #isSettled = false;

  constructor(state: LatestState, firstIndex: number, term: number, isDiskFull: boolean) {
    this.state = state;
    this.term = term;
    this.isDiskFull = isDiskFull;
    this.firstIndex = firstIndex;
    this.index = firstIndex;
  }

  get isEmpty(): boolean {
    return this.sizes.length === 0;
  }

  /** Adds an entry and returns its index. */
  add(draft: EntryDraft): number {
    if (this.group !== undefined) throw failedAssertion('an atomic entry group ends its batch');
    const { index } = this;
    const proposal = draft.finishGroup();
    if (proposal !== undefined) {
      this.group = { proposal, draft };
      return index;
    }
    draft.addTo(this.state, index);
    this.#parts.push(draft);
    this.sizes.push(draft.bytes);
    this.index++;
    this.bytes += draft.bytes;
    this.givesBack &&= draft.givesBack;
    for (const callback of draft.accepted) this.#accepted.push(callback);
    for (const write of draft.next) this.#next.push(write);
    this.onAdded?.(draft);
    return index;
  }

  /** Adds an entry for each put. None of the keys may have a lifetime. */
  addPuts(puts: Puts, slot?: PutsSlot): void {
    this.state.addPuts(puts, this.index);
    this.#parts.push({ puts, slot });
    for (let place = 0; place < puts.count; place++) {
      // The first entry marks the slot as begun, and the last one as done.
      const mark = place === puts.count - 1 ? slot?.done : place === 0 ? slot?.begun : undefined;
      let size = recordBytes(0, puts.lengthAt(place));
      if (mark !== undefined) size += recordBytes(slot!.key.length, mark.length);
      this.sizes.push(size);
      this.bytes += size;
    }
    this.index += puts.count;
    this.givesBack = false;
    if (slot !== undefined) this.state.addPending(slot.key, slot.done, this.index - 1);
  }

  /** Evaluates `write` next, before all writes in the queue. */
  evaluateNext(write: Write): void {
    this.#next.push(write);
  }

  takeNext(): readonly Write[] {
    return this.#next.length === 0 ? NONE : this.#next.splice(0);
  }

  /** Notes that `write` was evaluated. `index` is what `Batch.index` was before. */
  noteWrite(write: Write, index: number): void {
    if (this.group !== undefined) this.group.write = write;
    else {
      this.writes.push(write);
      this.replyBytes += write.replyBytes ?? 0;
      this.#changing.push(this.index > index);
    }
  }

  /** Passes the outcome of the entries on to `writes`. */
  settle(error: DleError | undefined): void {
    if (this.#isSettled) throw failedAssertion('a batch has one outcome');
    this.#isSettled = true;
    for (let place = 0; place < this.writes.length; place++) {
      const isOwn = error === undefined || this.#changing[place] || error.effect === 'none';
      this.writes[place]!.settle(isOwn ? error : leaderChanged(error));
    }
  }

  /** To be called when the entries are in the log. */
  accepted(): void {
    for (const callback of this.#accepted) callback();
  }

  write(builder: EntryBatchBuilder): void {
    for (let place = 0; place < this.#parts.length; place++) {
      const part = this.#parts[place]!;
      if (place > 0) builder.endEntry();
      if (part instanceof EntryDraft) part.write(builder);
      else writePuts(builder, part);
    }
  }
}

export function tooManyChanges(maxKeys: number): DleError {
  const message = `one call can change at most ${maxKeys} keys and ${MAX_CALL_BYTES} bytes`;
  return new DleError('DLE_LIMIT', message);
}

/**
 * Returns the retryable error for a write that has changed nothing, even if other writes of its
 * batch may have taken effect.
 */
export function leaderChanged(cause?: DleError): DleError {
  return unavailable('the leader has changed; try again', cause);
}
