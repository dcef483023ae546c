import { DleError, isDleError } from '@dle/common';
import {
  doubledDelay,
  endOfTurn,
  quickNow,
  randomId,
  SnapshotPatience,
  type SnapshotWatch,
  STALLED_SNAPSHOT_DELAY_MS,
  TaskQueue,
  untilAborted,
} from '@dle/common/internal';
import type { Control, MemberTransport } from '@dle/net';
import type { Floor } from '@dle/storage';
import type { VfsFile } from '@dle/storage/internal';
import type { RaftCore } from '../core/raft-core.js';
import type { LogBase, NodeId } from '../core/types.js';
import { SLICE_MS } from '../driver/applier.js';
import type { SnapshotTransfer } from '../driver/ports.js';
import { encodeBaseState } from '../log/configuration-codec.js';
import type { MemberData } from './member-data.js';
import type { MemberMachine } from './member-machine.js';
import type { Runtime } from './options.js';
import { CHUNK_BYTES, readSnapshot, type Snapshot, writeSnapshot } from './snapshot-file.js';
import type { SnapshotPhase } from './snapshot-turns.js';

/** The answer to the last chunk waits for `restore`. A lost connection ends the wait sooner. */
const CHUNK_TIMEOUT_MS = 600_000;
/** Each stall pauses the member, so the delay between them grows up to this many milliseconds. */
const LONGEST_DELAY_MS = 600_000;

export interface SnapshotsComponents extends Runtime {
  readonly data: MemberData;
  readonly machine: Pick<MemberMachine<unknown>, 'stateIndex' | 'isPaused' | 'snapshot'>;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
  readonly core: () => Omit<RaftCore, 'step'>;
  readonly request: MemberTransport['request'];
  /** Stops Raft at once, publishes the draft, and starts Raft again after the snapshot. */
  readonly install: (draft: VfsFile, snapshot: Snapshot) => Promise<void>;
}

/** Saves the snapshots of a member, sends them to others, and receives those of the leader. */
export class Snapshots implements SnapshotTransfer {
  readonly #components: SnapshotsComponents;
  readonly #intervalBytes: number;
  /** Saving and receiving take turns, so an older snapshot never replaces a newer one. */
  readonly #queue = new TaskQueue();
  readonly #patience: SnapshotPatience;
  #incoming: { readonly transfer: unknown; readonly draft: VfsFile } | undefined;
  #nextSaveAt = Number.NEGATIVE_INFINITY;
  #failures = 0;
  #stalls = 0;
  /** Whether the saved snapshot has turned out to be unreadable. */
  #isDamaged = false;

  constructor(components: SnapshotsComponents, intervalBytes: number) {
    this.#components = components;
    this.#intervalBytes = intervalBytes;
    this.#patience = new SnapshotPatience(components);
  }

  get index(): number {
    return this.#components.data.saved.index;
  }

  /** Raft must be running. */
  get phase(): SnapshotPhase {
    const { clock, machine } = this.#components;
    if (machine.isPaused) return 'paused';
    return clock.now() >= this.#nextSaveAt && this.#isDue() ? 'due' : 'idle';
  }

  /** Starts to save the snapshot that is due. */
  begin(): void {
    const { clock, logger, signal } = this.#components;
    this.#nextSaveAt = Number.POSITIVE_INFINITY;
    void this.#queue.run(async () => {
      try {
        await this.#save();
        this.#failures = 0;
        this.#stalls = 0;
        this.#nextSaveAt = clock.now();
      } catch (thrown) {
        if (signal.aborted) return;
        const err = DleError.from(thrown);
        logger.error(
          { code: err.code, err },
          `no snapshot was saved, so the log keeps growing: ${err.message}`,
        );
        const delayMs =
          err.code === 'DLE_TIMEOUT'
            ? doubledDelay(STALLED_SNAPSHOT_DELAY_MS, LONGEST_DELAY_MS, this.#stalls++)
            : doubledDelay(500, 60_000, this.#failures++);
        this.#nextSaveAt = clock.now() + delayMs;
      }
    });
  }

  async send(to: NodeId, _base: LogBase, _term: number, signal: AbortSignal): Promise<void> {
    const { data, random, request } = this.#components;
    let file: VfsFile | undefined;
    try {
      file = data.openSnapshot();
      const control = { op: 'snapshot', transfer: randomId(random), size: file.size() };
      for (let offset = 0; offset === 0 || offset < control.size; offset += CHUNK_BYTES) {
        const chunk = new Uint8Array(Math.min(CHUNK_BYTES, control.size - offset));
        await file.read(chunk, offset);
        await request(to, { ...control, offset }, chunk, { signal, timeoutMs: CHUNK_TIMEOUT_MS });
      }
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_IO')) this.#isDamaged = true;
      throw thrown;
    } finally {
      await file?.close();
    }
  }

  /** Stores a chunk, and installs the snapshot after the last one. A new transfer ends the old one. */
  receive({ transfer, offset, size }: Control, chunk: Uint8Array): Promise<void> {
    const { data, signal } = this.#components;
    return this.#queue.run(async () => {
      signal.throwIfAborted();
      if (offset === 0) {
        await this.#endTransfer();
        this.#incoming = { transfer, draft: data.draft('snapshot.receiving') };
      }
      const incoming = this.#incoming;
      if (incoming === undefined || incoming.transfer !== transfer) {
        throw new DleError('DLE_SNAPSHOT_REFUSED', 'the transfer was interrupted', {
          retryable: true,
        });
      }
      const { draft } = incoming;
      let continues = false;
      try {
        draft.writeSync([chunk], draft.size());
        continues = draft.size() < Number(size);
        if (!continues) await this.#install(draft);
      } finally {
        if (!continues) await this.#endTransfer();
      }
    });
  }

  /** Waits for the work in progress, after the signal has aborted. */
  close(): Promise<void> {
    return this.#queue.run(() => this.#endTransfer());
  }

  /** A large state is saved less often, so that snapshots write no more bytes than the log. */
  #isDue(): boolean {
    const { data, machine, core } = this.#components;
    const { index, bytes } = data.saved;
    if (this.#isDamaged) return true;
    if (machine.stateIndex <= index) return false;
    const unsavedBytes = core().bytesBetween(index + 1, machine.stateIndex);
    return unsavedBytes >= Math.max(this.#intervalBytes, bytes);
  }

  async #save(): Promise<void> {
    const { data, machine, core, signal, logger } = this.#components;
    signal.throwIfAborted();
    const { index, term, configuration } = core().baseAt(machine.stateIndex);
    const floor = { index, term, state: encodeBaseState(configuration) };
    const draft = data.draft('snapshot.saving');
    try {
      await this.#patience.watch((watch) => this.#write(draft, floor, watch), stalledError);
      await data.publish(draft, index);
      this.#isDamaged = false;
      logger.info(data.saved, `saved a snapshot at index ${index}`);
    } finally {
      await data.discard(draft);
    }
  }

  #write(draft: VfsFile, floor: Floor, { signal, onChunk, excuse }: SnapshotWatch): Promise<void> {
    const { machine, clock } = this.#components;
    let pausesAt = quickNow(clock) + SLICE_MS;
    const nextSlice = async (): Promise<void> => {
      await untilAborted(signal, endOfTurn(clock));
      pausesAt = quickNow(clock) + SLICE_MS;
    };
    const pause = () => (quickNow(clock) < pausesAt ? undefined : excuse(nextSlice));
    const onProgress = (): void => {
      onChunk();
      signal.throwIfAborted();
    };
    return machine.snapshot(
      (state) => writeSnapshot(draft, floor, state, pause, onProgress),
      signal,
    );
  }

  async #install(draft: VfsFile): Promise<void> {
    const { vfs, core, install, signal, logger, data } = this.#components;
    // The long flush happens while Raft still runs.
    await draft.datasync();
    const snapshot = await readSnapshot(vfs, draft.path);
    signal.throwIfAborted();
    if (!core().needsSnapshot(snapshot.floor)) return;
    await install(draft, snapshot);
    logger.info(data.saved, `installed a snapshot at index ${snapshot.floor.index}`);
  }

  async #endTransfer(): Promise<void> {
    if (this.#incoming !== undefined) await this.#components.data.discard(this.#incoming.draft);
    this.#incoming = undefined;
  }
}

function stalledError(limitMs: number): DleError {
  const message = `snapshot has returned no further data within ${limitMs} ms: check what it waits for`;
  return new DleError('DLE_TIMEOUT', message, { retryable: true });
}
