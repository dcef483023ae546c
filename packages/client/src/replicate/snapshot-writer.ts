import { type Clock, DleError, isDleError, type Random, randomId } from '@dle/common';
import type { KeyRange } from '../base/key-range.js';
import type { TxnOperation } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import type { Lock } from '../sessions/locks.js';
import type { Applier } from './applier.js';
import { type Head, START } from './layout.js';
import type { MachineLog } from './machine-log.js';

/** How long a copy leaves the snapshot to another one that holds the lock, in milliseconds. */
const TAKEN_MS = 1_000;
/** How long it waits after a snapshot has failed. */
const FAILED_MS = 5_000;

export interface SnapshotWriterComponents {
  readonly client: KvCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: MachineLog;
  readonly applier: Applier<unknown>;
  /** Aborts when the copy ends. */
  readonly signal: AbortSignal;
  readonly sync: () => Promise<void>;
  readonly report: (error: unknown) => void;
}

/**
 * Keeps the log bounded: stores a snapshot, and deletes what it replaces. A lock lets one copy at a
 * time do so, and fences its writes. Each run also deletes what an interrupted one has left.
 */
export class SnapshotWriter {
  readonly #components: SnapshotWriterComponents;
  readonly #intervalBytes: number;
  #notBefore = Number.NEGATIVE_INFINITY;
  #writing: Promise<void> | undefined;

  constructor(components: SnapshotWriterComponents, intervalBytes: number) {
    this.#components = components;
    this.#intervalBytes = intervalBytes;
  }

  /** Pending while this copy writes a snapshot. Never rejects. */
  get writing(): Promise<void> | undefined {
    return this.#writing;
  }

  /** Starts a snapshot if one is due. */
  consider(unsaved: number, snapshotBytes: number): void {
    const { clock, signal, report } = this.#components;
    if (!this.#isDue(unsaved, snapshotBytes) || clock.now() < this.#notBefore) return;
    this.#writing ??= this.#withLock()
      .catch((thrown: unknown) => {
        this.#notBefore = clock.now() + FAILED_MS;
        if (!signal.aborted) report(thrown);
      })
      .finally(() => {
        this.#writing = undefined;
      });
  }

  /** A large state waits for as many bytes of commands, so that snapshots at most double the writes. */
  #isDue(unsaved: number, snapshotBytes: number): boolean {
    return unsaved >= Math.max(this.#intervalBytes, snapshotBytes);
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
      if (!this.#isDue(state.unsaved, state.head?.bytes ?? 0)) return;
      await this.#deleteReplaced(lock, state.head);
      const head = await this.#writeParts(lock, state.head).catch(async (thrown: unknown) => {
        const canDelete = !signal.aborted && !isDleError(thrown, 'DLE_LOCK_LOST');
        if (canDelete) await this.#deleteReplaced(lock, state.head).catch(report);
        throw thrown;
      });
      // If this write fails, it may still take effect until the lock ends. So the parts of both
      // snapshots stay, and the next run deletes those that the head does not name.
      await this.#change(lock, [
        { put: log.keys.head, value: JSON.stringify(head) },
        { increment: log.keys.unsaved, by: -state.unsaved },
      ]);
      await this.#deleteReplaced(lock, head);
    } finally {
      this.#release(lock);
    }
  }

  /** Returns the head that names the parts. */
  async #writeParts(lock: Lock, old: Head | undefined): Promise<Head> {
    const { log, applier, random, signal, sync } = this.#components;
    const { keys } = log;
    // The state then has the commands that `unsaved` counts, and those of the old snapshot.
    await sync();
    signal.throwIfAborted();
    const id = randomId(random);
    let [parts, bytes] = [0, 0];
    const place = await applier.snapshot((value) => {
      bytes += value.length;
      return this.#change(lock, [{ put: keys.part(id, parts++), value }]);
    });
    // The commands since the old snapshot stay, so that a copy that lags a little need not restore.
    const floor = old?.place ?? START;
    return { id, place, floor, parts, bytes, version: applier.version };
  }

  async #change(lock: Lock, operations: readonly TxnOperation[]): Promise<void> {
    const { client, log, signal } = this.#components;
    const txn = { if: [{ held: lock }, log.isSame], do: operations };
    if ((await client.txn(txn, { signal })).succeeded) return;
    throw new DleError('DLE_LOCK_LOST', 'this copy has lost the lock for writing a snapshot');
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
          ];
    const options = { inParts: true, whileHeld: lock, signal };
    await Promise.all(ranges.map((range) => client.deleteRange(range, options)));
  }

  /** Does not wait: without a cluster, a release takes until the session ends. */
  #release(lock: Lock): void {
    lock.release().catch(this.#components.report);
  }
}
