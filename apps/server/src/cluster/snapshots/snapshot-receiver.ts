import { type Clock, DleError, equalBytes, isDleError, type Logger } from '@dle/common';
import { TaskQueue } from '@dle/common/internal';
import type { Answer, Control, Rpc } from '@dle/net';
import type { TransferStatus } from '@dle/protocol';
import type { LogProposal, RaftNode } from '@dle/raft';
import { type Floor, LogStore } from '@dle/storage';
import {
  discardImport,
  type ImportOptions,
  type SnapshotChunk,
  type SnapshotImporter,
  segmentBytesFor,
  type Vfs,
} from '@dle/storage/internal';
import { mayCompress } from '../../base/shared/cluster-version.js';
import {
  type BeginRequest,
  type ChunkRequest,
  parseSnapshotRequest,
  type SnapshotRequest,
  snapshotRefused,
  type TransferId,
} from './messages.js';
import { TransferMeter } from './transfer-meter.js';

/**
 * After this time without a message, the transfer is abandoned and its disk space freed, in
 * milliseconds. It is twice the time after which the sender gives up.
 */
const IDLE_MS = 60_000;

export interface SnapshotReceiverComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly vfs: Vfs;
  /** @throws DleError `DLE_UNAVAILABLE` while Raft does not run */
  readonly raft: () => RaftNode<LogProposal>;
  /** Called each time the disk has no space for a snapshot. */
  readonly full: (shortage: DiskShortage) => void;
  /**
   * Replaces the replica by a complete snapshot. Returns false if the snapshot is no longer needed.
   */
  readonly install: (importer: SnapshotImporter, floor: Floor) => Promise<boolean>;
}

export interface SnapshotReceiverOptions
  extends Required<Omit<ImportOptions, 'floor' | 'compression'>> {
  readonly directory: string;
  /** Whether to compress a snapshot whose cluster version allows it. Default false. */
  readonly compression?: boolean;
}

/** The disk space that is missing for a snapshot. */
export interface DiskShortage {
  /** Identifies the snapshot. */
  readonly floor: Floor;
  /** Approximate size of all records on this disk. */
  readonly totalBytes: number;
  readonly missingBytes: number;
}

interface Transfer {
  from: number;
  term: number;
  readonly floor: Floor;
  readonly importer: SnapshotImporter;
  /** Approximate size of all records on this disk. The meter counts the bytes of the chunks. */
  readonly totalBytes: number;
  readonly meter: TransferMeter;
  cancelTimer: () => void;
}

/**
 * Receives snapshots from leaders and stores them beside the current replica. Receives one snapshot
 * at a time. A snapshot from a newer leader replaces an older one.
 */
export class SnapshotReceiver {
  readonly #components: SnapshotReceiverComponents;
  readonly #options: SnapshotReceiverOptions;
  #transfer: Transfer | undefined;
  /** Requests run one after the other, so that each sees the position and the free space. */
  readonly #queue = new TaskQueue();
  #shortage: DiskShortage | undefined;
  #received = 0;
  /**
   * The transfer is already logged. Set until a snapshot is installed, so retries are not logged
   * again.
   */
  #isLogged = false;
  #closed = false;

  /** Cancels the timer that deletes a partial snapshot from an earlier run of the node. */
  readonly #cancelCleanup: () => void;

  constructor(components: SnapshotReceiverComponents, options: SnapshotReceiverOptions) {
    this.#components = components;
    this.#options = options;
    const { clock, logger, vfs } = components;
    this.#cancelCleanup = clock.setTimer(() => {
      this.#queue
        .run(() => discardImport(vfs, options.directory))
        .catch((thrown: unknown) => {
          const { code, message } = DleError.from(thrown);
          logger.warn({ code }, `a partial snapshot could not be deleted: ${message}`);
        });
    }, IDLE_MS);
  }

  /** Number of snapshots installed since the node started. */
  get received(): number {
    return this.#received;
  }

  /** Set if the last snapshot was refused because the disk had no space for it. */
  get shortage(): DiskShortage | undefined {
    return this.#shortage;
  }

  get underWay(): TransferStatus | undefined {
    if (this.#transfer === undefined) return undefined;
    const { from, floor, meter } = this.#transfer;
    return { peer: from, index: floor.index, ...meter.status };
  }

  /** Answers a request of the lane `snapshot`. */
  async handle(control: Control, raw: Uint8Array, rpc: Rpc): Promise<Answer> {
    const request = parseSnapshotRequest(control, raw);
    return { control: await this.#dispatch(request, rpc.hello.node ?? 0) };
  }

  /** Refuses to begin or install a snapshot from now on. */
  refuse(): void {
    this.#closed = true;
  }

  /** Interrupts the current transfer, which can be resumed after a restart. Idempotent. */
  close(): Promise<void> {
    this.#closed = true;
    this.#cancelCleanup();
    return this.#queue.run(() => this.#end((importer) => importer.close()));
  }

  #dispatch(request: SnapshotRequest, from: number): Promise<Control> {
    switch (request.op) {
      case 'snapshotBegin':
        return this.#queue.run(() => this.#begin(request, from));
      case 'snapshotChunk':
        return this.#queue.run(() => this.#receiveChunk(request));
      case 'snapshotFinish':
        return this.#queue.run(() => this.#finish(request));
    }
  }

  async #begin(request: BeginRequest, from: number): Promise<Control> {
    const { term, floor, bytes } = request;
    this.#checkOpen();
    const raft = this.#components.raft();
    if (raft.stopped !== undefined) throw raft.stopped;
    this.#refuseStale(term, raft);
    if (!raft.core.needsSnapshot(floor)) throw notWanted(floor, raft);
    this.#cancelCleanup();
    let transfer = this.#transfer;
    if (transfer === undefined || !isSame(transfer.floor, floor)) {
      await this.#end((importer) => importer.close());
      transfer = await this.#open(request);
      this.#transfer = transfer;
    }
    // A new leader resumes the transfer of the previous one if the snapshot is the same.
    transfer.from = from;
    transfer.term = term;
    this.#restartTimer(transfer);
    const { after, isComplete } = transfer.importer;
    this.#components.logger[this.#isLogged ? 'debug' : 'info'](
      { from, index: floor.index, bytes, resumed: after !== undefined },
      `receiving a snapshot at index ${floor.index}`,
    );
    this.#isLogged = true;
    return { after, complete: isComplete };
  }

  async #open({ floor, bytes, storedBytes = bytes }: BeginRequest): Promise<Transfer> {
    const { directory, storeId } = this.#options;
    const { vfs } = this.#components;
    const compression = this.#options.compression === true && mayCompress(floor);
    const totalBytes = compression ? storedBytes : bytes;
    const segmentSize = this.#segmentBytes(totalBytes);
    const importer = await LogStore.beginImport(
      directory,
      { storeId, segmentSize, floor, compression },
      { vfs },
    );
    // For a resumed transfer, the space is checked chunk by chunk, because its remaining size is
    // not known.
    const isNew = importer.after === undefined && !importer.isComplete;
    const missingBytes = isNew ? this.#missingBytes(totalBytes, totalBytes) : 0;
    if (missingBytes > 0) {
      await importer.abandon();
      throw this.#refuseForSpace({ floor, totalBytes, missingBytes });
    }
    this.#shortage = undefined;
    const meter = new TransferMeter(this.#components.clock, bytes);
    const common = { from: 0, term: 0, meter, cancelTimer: () => {} };
    return { ...common, floor, importer, totalBytes };
  }

  async #receiveChunk({ chunk, ...id }: ChunkRequest): Promise<Control> {
    const transfer = this.#transferOf(id);
    this.#refuseStale(id.term, this.#components.raft());
    try {
      await this.#write(transfer, chunk);
    } catch (thrown) {
      const { code, message } = DleError.from(thrown);
      if (!isDleError(thrown, 'DLE_INVALID_ARGUMENT', 'DLE_CLOSED')) throw thrown;
      throw snapshotRefused('elsewhere', `${code}: ${message}`, { cause: thrown });
    }
    transfer.meter.add(chunk.records.length);
    this.#restartTimer(transfer);
    return {};
  }

  async #write(transfer: Transfer, chunk: SnapshotChunk): Promise<void> {
    const { floor, importer, totalBytes, meter } = transfer;
    const bytes = chunk.records.length + importer.unwrittenBytes;
    const hasSpace = this.#missingBytes(bytes, totalBytes) <= 0;
    try {
      if (hasSpace) return await importer.write(chunk);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    }
    const missingBytes = this.#missingBytes(
      Math.max(bytes, Math.ceil(totalBytes * meter.remainingPart)),
      totalBytes,
    );
    // The partial snapshot would only keep the disk full.
    await this.#abandon(transfer);
    throw this.#refuseForSpace({ floor, totalBytes, missingBytes: Math.max(1, missingBytes) });
  }

  async #finish(id: TransferId): Promise<Control> {
    this.#checkOpen();
    const { floor, importer, cancelTimer } = this.#transferOf(id);
    this.#refuseStale(id.term, this.#components.raft());
    if (!importer.isComplete)
      throw snapshotRefused('elsewhere', 'the snapshot is not complete yet');
    cancelTimer();
    let isFull = false;
    try {
      const isInstalled = await this.#components.install(importer, floor);
      if (!isInstalled) throw notWanted(floor, this.#components.raft());
      this.#received++;
      this.#isLogged = false;
      return { index: floor.index };
    } catch (thrown) {
      isFull = isDleError(thrown, 'DLE_DISK_FULL');
      throw thrown;
    } finally {
      this.#transfer = undefined;
      await (isFull ? importer.abandon() : importer.close());
    }
  }

  /** Returns the segment size of the store that a snapshot of `totalBytes` becomes. */
  #segmentBytes(totalBytes: number): number {
    return segmentBytesFor(totalBytes, this.#options.segmentSize);
  }

  /**
   * Returns how many bytes of disk space are missing for `bytes` more of a snapshot of
   * `totalBytes`. The result is 0 or negative if there is enough. One segment stays free for the
   * log, which keeps growing during the transfer.
   */
  #missingBytes(bytes: number, totalBytes: number): number {
    const free = this.#components.vfs.freeBytes(this.#options.directory);
    return bytes + this.#segmentBytes(totalBytes) - free;
  }

  #refuseForSpace(shortage: DiskShortage): DleError {
    const { floor, totalBytes, missingBytes } = shortage;
    this.#shortage = shortage;
    this.#components.full(shortage);
    const message =
      `the disk needs ${missingBytes} more free bytes for the snapshot at index ${floor.index} of ` +
      `${totalBytes} bytes`;
    return new DleError('DLE_DISK_FULL', message, { retryable: true });
  }

  #checkOpen(): void {
    if (this.#closed) throw new DleError('DLE_CLOSED', 'the node is stopping', { retryable: true });
  }

  #refuseStale(term: number, raft: RaftNode<LogProposal>): void {
    const known = Math.max(raft.core.term, this.#transfer?.term ?? 0);
    if (term >= known) return;
    throw snapshotRefused(
      'stale',
      `this node knows a leader of term ${known}, which is newer than ${term}`,
    );
  }

  #transferOf({ term, index }: TransferId): Transfer {
    const transfer = this.#transfer;
    if (transfer?.term === term && transfer.floor.index === index) return transfer;
    throw snapshotRefused(
      'elsewhere',
      `no transfer of a snapshot at index ${index} has started in term ${term}`,
    );
  }

  #restartTimer(transfer: Transfer): void {
    transfer.cancelTimer();
    transfer.cancelTimer = this.#components.clock.setTimer(() => {
      void this.#queue.run(() => this.#abandon(transfer));
    }, IDLE_MS);
  }

  async #abandon(transfer: Transfer): Promise<void> {
    if (this.#transfer === transfer) await this.#end((importer) => importer.abandon());
  }

  async #end(how: (importer: SnapshotImporter) => Promise<void>): Promise<void> {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    this.#transfer = undefined;
    transfer.cancelTimer();
    await how(transfer.importer);
  }
}

function notWanted({ index }: Floor, { core }: RaftNode<LogProposal>): DleError {
  const { commit } = core;
  const message = `this node already has entry ${index}: its commit index is ${commit}`;
  return snapshotRefused('notWanted', message, { commit });
}

function isSame(one: Floor, other: Floor): boolean {
  return one.index === other.index && one.term === other.term && equalBytes(one.state, other.state);
}
