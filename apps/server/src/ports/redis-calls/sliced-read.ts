import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES, sleep, withTime } from '@dle/common/internal';
import type { MemoryAccount } from '@dle/net';
import type { Protocol, ReplyRest, Step } from '@dle/redis';
import { readInSlices, thresholds } from '@dle/redis/internal';
import { type DiskWaits, Rounds } from '../../base/shared/disk-waits.js';
import { RETRY_MS } from '../../base/shared/waits.js';
import type { PinnedState } from '../../state/records/pinned-state.js';
import type { ApiParts } from '../api/client-api.js';
import type { RedisKeyspace } from '../redis-steps/redis-keyspace.js';
import type { StepsResult } from '../redis-steps/steps-write.js';

/**
 * A read ends if its client reads nothing for one to two of these periods, in milliseconds, because
 * its snapshot keeps files on disk that compaction has replaced.
 */
const IDLE_MS = 300_000;

/** The maximum number of disk waits before one slice. Each wait loads one more level of a tree. */
const MAX_WAITS = 8;

/** About what a read holds without large items: its slice, its pages and its snapshot. */
const BASE_BYTES = 256 * 1024;

interface Components
  extends Pick<ApiParts, 'admission' | 'busy' | 'clock' | 'toClientError' | 'turns'> {
  readonly disk: DiskWaits;
  readonly all: SlicedReads;
}

/** Lets the large reads of a node wait for memory. */
export class SlicedReads {
  /** Only `SlicedRead` changes this. */
  running = 0;
  readonly #components: ApiParts;

  constructor(components: ApiParts) {
    this.#components = components;
  }

  /**
   * Calls `begin` when memory is not short. A read would otherwise be refused after its first
   * slice, and such attempts take the time that the running reads need to finish. One read may
   * always run, because the commands behind it may be what takes the memory.
   *
   * @throws DleError `DLE_OVERLOADED`
   */
  async whenRoom(begin: () => SlicedRead | Promise<SlicedRead>): Promise<SlicedRead> {
    const { admission, clock, stepTimeoutMs } = this.#components;
    const attempt = () => (admission.memory.hasRoom(0, this.running === 0) ? begin() : undefined);
    for (const end = clock.now() + stepTimeoutMs; clock.now() < end; await sleep(clock, RETRY_MS)) {
      const begun = await withTime(this.#components, attempt);
      if (begun !== undefined) return begun;
    }
    throw admission.memory.shortage();
  }
}

/** A large read that is sent in slices. It sees one snapshot, and advances as its client reads. */
export class SlicedRead implements ReplyRest {
  readonly #components: Components;
  readonly #state: PinnedState;
  readonly #keyspace: RedisKeyspace;
  readonly #slices: Iterator<Uint8Array>;
  readonly #memory: MemoryAccount;
  readonly #first: Uint8Array | undefined;
  /** Each function prefetches the next pages of one walk through a collection. */
  #walks: readonly (() => void)[] = [];
  /** The waits for the disk since the last slice. */
  #waits = 0;
  #failure: unknown;
  #hasMoved = true;
  #isClosed = false;
  #cancelTimer: () => void = () => {};

  /** Reads the keys of the step, and the first slice. `keyspace` shows `state`. */
  constructor(
    components: Components,
    state: PinnedState,
    keyspace: RedisKeyspace,
    { step, protocol }: { readonly step: Step; readonly protocol: Protocol },
  ) {
    this.#components = components;
    this.#state = state;
    this.#keyspace = keyspace;
    this.#slices = readInSlices(step, keyspace, protocol)!;
    this.#memory = components.admission.memory.openForWork();
    try {
      this.#first = this.#read();
    } catch (thrown) {
      this.#memory.close();
      throw thrown;
    }
    components.all.running++;
  }

  /**
   * Resolves with the first bytes of the reply. Until then, an error can still replace the reply.
   */
  async begin(): Promise<StepsResult> {
    await this.#state.prepare();
    let first = this.#first;
    while (first?.length === 0) {
      await this.ready();
      if (this.#waits === 0) first = await withTime(this.#components, () => this.#read());
    }
    this.#review();
    return { replies: [first ?? EMPTY_BYTES], slices: this };
  }

  next(): Uint8Array | undefined {
    if (this.#isClosed) {
      throw new DleError('DLE_TIMEOUT', `the client has not read its reply for ${IDLE_MS} ms`);
    }
    this.#hasMoved = true;
    try {
      return this.#read();
    } catch (thrown) {
      throw this.#components.toClientError(thrown);
    }
  }

  ready(): Promise<void> | undefined {
    const { disk } = this.#components;
    const isNeeded = this.#waits > 0 || disk.cold.isLikely;
    if (this.#isClosed || this.#failure !== undefined || !isNeeded) return undefined;
    const wanted = disk.missing(new Rounds(), () => {
      this.#keyspace.keys.beginStep();
      if (this.#waits < MAX_WAITS) for (const lookAhead of this.#walks) lookAhead();
    });
    this.#waits = wanted.size === 0 ? 0 : this.#waits + 1;
    if (wanted.size === 0) return undefined;
    return disk.load(wanted).catch((thrown: unknown) => {
      this.#failure = thrown;
      this.#waits = 0;
    });
  }

  close(): void {
    if (!this.#isClosed) this.#components.all.running--;
    this.#isClosed = true;
    this.#cancelTimer();
    this.#memory.close();
    this.#state.close();
  }

  #read(): Uint8Array | undefined {
    this.#failure ??= this.#state.failure;
    if (this.#failure !== undefined) throw this.#failure;
    this.#keyspace.keys.beginStep();
    // A slice is a busy section, because the first slice looks up all keys, which can be many.
    const { busy } = this.#components;
    busy.begin();
    try {
      const { done, value } = this.#slices.next();
      this.#walks = this.#state.takeWalks();
      if (!done) this.#count(value);
      return done ? undefined : value;
    } finally {
      busy.end();
    }
  }

  /**
   * Counts the largest item so far, and its encoding. An empty slice is that of a search, which
   * keeps what it finds.
   *
   * @throws DleError `DLE_OVERLOADED`
   */
  #count(slice: Uint8Array): void {
    const item = Math.min(this.#keyspace.keys.work.largest, MAX_VALUE_BYTES);
    const found = slice.length === 0 ? thresholds.keptSearchBytes : 0;
    const more = BASE_BYTES + found + 2 * item - this.#memory.bytes;
    if (more > 0) this.#memory.take(more);
  }

  #review(): void {
    if (!this.#hasMoved) this.close();
    else this.#cancelTimer = this.#components.clock.setTimer(() => this.#review(), IDLE_MS);
    this.#hasMoved = false;
  }
}
