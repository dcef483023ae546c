import { type Clock, DleError, isDleError, type Random } from '@dle/common';
import { randomId, SnapshotPatience, STALLED_SNAPSHOT_DELAY_MS } from '@dle/common/internal';
import type { FoundEntry } from '@dle/protocol';
import type { KeyRange } from '../base/key-range.js';
import type { TxnOperation } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import type { Lock } from '../sessions/locks.js';
import type { AnswerCheck } from './answer-check.js';
import type { Applier } from './applier.js';
import { type Head, type Place, START } from './layout.js';
import type { MachineLog } from './machine-log.js';
import { lateError } from './replica-errors.js';

/**
 * If another replica holds the lock, this replica waits this many milliseconds before it tries
 * again.
 */
const TAKEN_MS = 1_000;
/** The delay after a failed snapshot, in milliseconds. */
const FAILED_MS = 5_000;
/**
 * If `submitVersion` has prevented a snapshot for this many intervals, the replica reports that.
 */
const OVERDUE_INTERVALS = 4;

export interface SnapshotSettings {
  readonly intervalBytes: number;
  /** Whether there are early snapshots: after the first group, and whenever the log has doubled. */
  readonly startsEarly: boolean;
  readonly submitVersion: number;
}

export interface SnapshotWriterComponents {
  readonly client: KvCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: MachineLog;
  readonly applier: Applier<unknown>;
  readonly check: AnswerCheck;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  readonly sync: () => Promise<void>;
  readonly report: (error: unknown) => void;
}

/**
 * Keeps the log bounded: it stores a snapshot, and deletes the commands and parts that the snapshot
 * replaces. A lock lets only one replica at a time do so, and fences its writes. Each run also
 * deletes what an interrupted run has left behind.
 */
export class SnapshotWriter {
  readonly #components: SnapshotWriterComponents;
  readonly #settings: SnapshotSettings;
  readonly #patience: SnapshotPatience;
  #hasToldOverdue = false;
  #notBefore = Number.NEGATIVE_INFINITY;
  #writing: Promise<void> | undefined;

  constructor(components: SnapshotWriterComponents, settings: SnapshotSettings) {
    this.#components = components;
    this.#settings = settings;
    this.#patience = new SnapshotPatience(components);
  }

  /** Pending while this replica writes a snapshot. Never rejects. */
  get writing(): Promise<void> | undefined {
    return this.#writing;
  }

  /** Starts a snapshot if one is due. */
  consider(unsaved: number, head: Head | undefined): void {
    const { clock, check, signal, report } = this.#components;
    if (!this.#isDue(unsaved, head) || check.isDisputed || clock.now() < this.#notBefore) return;
    if (this.#wouldStopOldCode(head)) {
      if (unsaved >= OVERDUE_INTERVALS * this.#intervalAfter(head)) this.#tellOverdue(unsaved);
      return;
    }
    this.#writing ??= this.#withLock()
      .catch((thrown: unknown) => {
        this.#notBefore = Math.max(this.#notBefore, clock.now() + FAILED_MS);
        if (!signal.aborted && !isDleError(thrown, 'DLE_COPIES_DIFFER')) report(thrown);
      })
      .finally(() => {
        this.#writing = undefined;
      });
  }

  /**
   * Returns after how many bytes of commands the next snapshot is due. That is at least the size of
   * the last one, so that snapshots at most double the writes.
   */
  #intervalAfter(head: Head | undefined): number {
    return Math.max(this.#settings.intervalBytes, head?.bytes ?? 0);
  }

  #isDue(unsaved: number, head: Head | undefined): boolean {
    if (unsaved >= this.#intervalAfter(head)) return true;
    if (!this.#settings.startsEarly) return false;
    if (head === undefined) return true;
    return head.early !== undefined && unsaved >= Math.max(2 * head.early, head.bytes);
  }

  /**
   * Whether a snapshot of this replica would stop code of `submitVersion`. That code cannot restore
   * it, and may be deployed again.
   */
  #wouldStopOldCode(head: Head | undefined): boolean {
    const { submitVersion } = this.#settings;
    return (
      submitVersion < this.#components.applier.version && (head?.version ?? 0) <= submitVersion
    );
  }

  #tellOverdue(unsaved: number): void {
    if (this.#hasToldOverdue) return;
    this.#hasToldOverdue = true;
    const message =
      `${unsaved} bytes of commands wait for a snapshot, and a replica with submitVersion takes ` +
      'none: deploy without that option';
    this.#components.report(new DleError('DLE_LIMIT', message));
  }

  async #withLock(): Promise<void> {
    const { client, clock, log, signal, report } = this.#components;
    const lock = await client.tryLock(log.keys.lock, { signal });
    if (lock === undefined) {
      this.#notBefore = clock.now() + TAKEN_MS;
      return;
    }
    try {
      const state = await log.state({ signal });
      if (!this.#isDue(state.unsaved, state.head) || state.difference !== undefined) return;
      const isEarly = state.unsaved < this.#intervalAfter(state.head);
      await this.#deleteReplaced(lock, state.head);
      const written = await this.#writeParts(lock, state.head).catch(async (thrown: unknown) => {
        const canDelete = !signal.aborted && !isDleError(thrown, 'DLE_LOCK_LOST');
        try {
          if (canDelete) await this.#deleteReplaced(lock, state.head);
        } catch (failure) {
          // The lost lock is then also the reason why the snapshot has failed.
          if (isDleError(failure, 'DLE_LOCK_LOST')) throw failure;
          report(failure);
        }
        throw thrown;
      });
      const head = isEarly ? { ...written, early: state.unsaved } : written;
      // If this write fails, it may still take effect until the lock ends. So the parts of both
      // snapshots stay, and the next run deletes those that the head does not name.
      await this.#change(lock, [
        { put: log.keys.head, value: JSON.stringify(head) },
        { increment: log.keys.unsaved, by: isEarly ? 0 : -state.unsaved },
      ]);
      await this.#deleteReplaced(lock, head);
    } finally {
      this.#release(lock);
    }
  }

  /** Stores the parts of a new snapshot, and returns its head, which the caller stores. */
  async #writeParts(lock: Lock, old: Head | undefined): Promise<Head> {
    const { log, applier, check, random, signal, sync } = this.#components;
    const { keys } = log;
    // Catch up first, so that the state has all commands that `unsaved` counts, and those of the
    // old snapshot.
    await sync();
    signal.throwIfAborted();
    const id = randomId(random);
    let [parts, bytes] = [0, 0];
    const settled = check.settling();
    const place = await this.#read((value) => {
      bytes += value.length;
      return this.#change(lock, [{ put: keys.part(id, parts++), value }]);
    });
    // Wait for any difference to be found. If this replica has answered a command wrongly, its
    // snapshot must not replace that command.
    await settled();
    // The commands since the old snapshot stay, so that a replica that lags a little need not
    // restore.
    const floor = old === undefined || old.early !== undefined ? START : old.place;
    return { id, place, floor, parts, bytes, version: applier.version };
  }

  /** Passes the parts to `store`, and gives up if the machine takes too long for a chunk. */
  #read(store: (part: Uint8Array) => Promise<void>): Promise<Place> {
    const { applier, clock } = this.#components;
    return this.#patience.watch(
      ({ signal, onChunk, excuse }) =>
        applier.snapshot({ signal, onChunk, store: (part) => excuse(() => store(part)) }),
      (limitMs) => {
        this.#notBefore = clock.now() + STALLED_SNAPSHOT_DELAY_MS;
        return lateError('snapshot has returned no further data', limitMs);
      },
    );
  }

  async #change(lock: Lock, operations: readonly TxnOperation[]): Promise<void> {
    const { client, log, signal } = this.#components;
    const { differs } = log.keys;
    const tests = [{ held: lock }, log.isSame, { key: differs, absent: true } as const];
    const txn = { if: tests, do: operations, else: [{ get: differs }] };
    const { succeeded, results } = await client.txn(txn, { signal });
    if (succeeded) return;
    if ((results[0] as FoundEntry | undefined)?.revision) {
      throw new DleError('DLE_COPIES_DIFFER', 'replicas that differ store no snapshot');
    }
    throw new DleError('DLE_LOCK_LOST', 'this replica has lost the lock for writing a snapshot');
  }

  /** Deletes the parts of other snapshots than `head`, and the commands before its floor. */
  async #deleteReplaced(lock: Lock, head: Head | undefined): Promise<void> {
    const { client, log, signal } = this.#components;
    const { keys } = log;
    const ranges: KeyRange[] =
      head === undefined
        ? [{ prefix: keys.parts }]
        : [
            { gte: keys.parts, lt: `${keys.parts}${head.id}/` },
            { gte: `${keys.parts}${head.id}0`, lt: keys.partsEnd },
            { gte: keys.log, lt: keys.log + head.floor },
            { gte: keys.answers, lt: keys.answers + head.floor },
          ];
    const options = { inParts: true, whileHeld: lock, signal };
    await Promise.all(ranges.map((range) => client.deleteRange(range, options)));
  }

  /**
   * Releases the lock without waiting. If the cluster cannot be reached, a release takes until the
   * session ends.
   */
  #release(lock: Lock): void {
    lock.release().catch(this.#components.report);
  }
}
