import { type Clock, DleError, type Logger } from '@dle/common';
import { assert, RateLimit, sleep, TransferWindow } from '@dle/common/internal';
import type { Rpc, TcpClient } from '@dle/net';
import type { TransferStatus } from '@dle/protocol';
import type { LogBase, NodeId, SnapshotTransfer } from '@dle/raft';
import type { SnapshotChunk, SnapshotExport } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import type { Replica } from '../../state/replica/replica.js';
import { encodeSnapshotRequest, parseProgress, type SnapshotRequest } from './messages.js';
import { TransferMeter } from './transfer-meter.js';

/**
 * A chunk has this size times the size of the window: 256 KiB on a slow link, and 1 MiB on a fast
 * one. Large chunks keep the rate up at a busy leader, which sends one in each turn.
 */
const CHUNK_STEP_BYTES: number = 128 * 1024;
/** Timeout for the answer to one chunk, in milliseconds. Allows for several slow flushes. */
const CHUNK_TIMEOUT_MS = 10_000;
/**
 * Timeout for the installation, in milliseconds. The receiver opens the new store, which takes some
 * seconds for ten million keys.
 */
const FINISH_TIMEOUT_MS = 120_000;
/** That timeout grows by a millisecond for this many bytes of the snapshot. */
const INSTALLED_BYTES_PER_MS = 10_000;
/**
 * After this time without an answer, the transfer is given up, in milliseconds. It is long enough
 * for a restart of the receiver. Raft requests another transfer when the receiver is back.
 */
const SILENT_MS = 30_000;
/** Delay between two attempts, in milliseconds. */
const RETRY_MS = 200;

export interface SnapshotSenderComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Opens a separate connection to a member. Returns undefined if the node is not a member. */
  readonly open: (to: NodeId) => TcpClient | undefined;
  /** Called when data in this node's own store is damaged. */
  readonly damaged: (error: DleError) => void;
}

export interface SnapshotSenderOptions {
  /** Shared by all transfers. */
  readonly bytesPerSecond: number;
  /** A fixed size for chunks, in bytes. A chunk has at least one record. */
  readonly chunkBytes?: number | undefined;
}

interface Transfer {
  readonly to: NodeId;
  readonly term: number;
  readonly base: SnapshotExport;
  readonly signal: AbortSignal;
  meter: TransferMeter;
  /** When the receiver last answered. */
  answeredAt: number;
}

/** Sends snapshots of the current replica to members that lack log entries. */
export class SnapshotSender {
  readonly limit: RateLimit;
  readonly #components: SnapshotSenderComponents;
  readonly #chunkBytes: number | undefined;
  readonly #underWay = new Set<Transfer>();
  /**
   * Members whose transfer is already logged. Removed on success, so retries are not logged again.
   */
  readonly #logged = new Set<NodeId>();
  #sent = 0;

  constructor(components: SnapshotSenderComponents, options: SnapshotSenderOptions) {
    this.#components = components;
    this.limit = new RateLimit(components, options.bytesPerSecond);
    this.#chunkBytes = options.chunkBytes;
  }

  /** Number of snapshots that other members have installed since this node started. */
  get sent(): number {
    return this.#sent;
  }

  get underWay(): TransferStatus[] {
    return Array.from(this.#underWay, ({ to, base, meter }) => {
      return { peer: to, index: base.index, ...meter.status };
    });
  }

  /** Returns the port through which Raft sends snapshots of `replica`. */
  portOf(replica: Replica): SnapshotTransfer {
    return {
      send: (to, base, term, signal) => this.#send(replica, { to, term, signal }, base),
    };
  }

  async #send(
    { store, log }: Replica,
    target: Pick<Transfer, 'to' | 'term' | 'signal'>,
    { index, ...rest }: LogBase,
  ): Promise<void> {
    const { clock, logger, open } = this.#components;
    // The view must be taken in this turn, before further entries are applied.
    const base = store.exportSnapshot(log.floorOf({ index, ...rest }).state);
    assert(
      base.index === index,
      `the snapshot must be at index ${index}, but the store is at ${base.index}`,
    );
    const meter = new TransferMeter(clock, base.bytes);
    const transfer: Transfer = { ...target, base, meter, answeredAt: clock.now() };
    const client = open(target.to);
    this.#underWay.add(transfer);
    const level = this.#logged.has(target.to) ? 'debug' : 'info';
    this.#logged.add(target.to);
    logger[level](
      { to: target.to, index, bytes: base.bytes },
      `sending a snapshot at index ${index}`,
    );
    try {
      if (client === undefined) throw unavailable(`node ${target.to} is not a member`);
      await this.#transfer(transfer, client);
      this.#logged.delete(target.to);
      this.#sent++;
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (isAlreadyThere(error, index)) return;
      throw error;
    } finally {
      this.#underWay.delete(transfer);
      base.close();
      await client?.close();
    }
  }

  /**
   * Retries until the snapshot is installed, an error is permanent, or the receiver is silent for
   * too long.
   */
  async #transfer(transfer: Transfer, client: TcpClient): Promise<void> {
    const { clock, logger } = this.#components;
    for (;;) {
      try {
        const rpc = await client.connect({ timeoutMs: SILENT_MS, signal: transfer.signal });
        return await this.#attempt(transfer, rpc);
      } catch (thrown) {
        const error = DleError.from(thrown);
        if (transfer.signal.aborted || !isTemporary(error)) throw error;
        if (clock.now() - transfer.answeredAt > SILENT_MS) throw error;
        logger.debug(
          { to: transfer.to, code: error.code },
          `the snapshot is interrupted: ${error.message}`,
        );
        await sleep(clock, RETRY_MS);
      }
    }
  }

  async #attempt(transfer: Transfer, rpc: Rpc): Promise<void> {
    const { term, base } = transfer;
    const { index } = base;
    const floor = { index, term: base.term, state: base.state };
    const { bytes, storedBytes } = base;
    const begin = { op: 'snapshotBegin', term, index, floor, bytes, storedBytes } as const;
    const progress = parseProgress(await this.#ask(transfer, rpc, begin, CHUNK_TIMEOUT_MS));
    if (!progress.complete) await this.#sendChunks(transfer, rpc, progress.after);
    const timeoutMs = FINISH_TIMEOUT_MS + Math.ceil(bytes / INSTALLED_BYTES_PER_MS);
    await this.#ask(transfer, rpc, { op: 'snapshotFinish', term, index }, timeoutMs);
  }

  /** Sends the records after the key `after`, and waits until the receiver has all of them. */
  async #sendChunks(transfer: Transfer, rpc: Rpc, after: Uint8Array | undefined): Promise<void> {
    const { clock } = this.#components;
    const { term, base, signal } = transfer;
    if (after === undefined) transfer.meter = new TransferMeter(clock, base.bytes);
    const window = new TransferWindow();
    const unanswered = new Set<Promise<void>>();
    let hasFailed = false;
    const send = async (chunk: SnapshotChunk): Promise<void> => {
      const sentAt = clock.now();
      const request = { op: 'snapshotChunk', term, index: base.index, chunk } as const;
      await this.#ask(transfer, rpc, request, CHUNK_TIMEOUT_MS);
      window.answered(clock.now() - sentAt);
      transfer.meter.add(chunk.records.length);
    };
    const read = (from: Uint8Array | undefined): Promise<SnapshotChunk> => {
      signal.throwIfAborted();
      // A larger chunk would be a burst far above a low limit.
      const burstBytes = Math.ceil(this.limit.bytesPerSecond / 4);
      const maxBytes = Math.min(window.size * CHUNK_STEP_BYTES, burstBytes);
      return this.#read(base, from, this.#chunkBytes ?? maxBytes);
    };
    let reading: Promise<SnapshotChunk> | undefined = read(after);
    while (reading !== undefined) {
      const chunk: SnapshotChunk = await reading;
      // The background thread reads on while this chunk waits. The next round reports its error.
      reading = chunk.next && read(chunk.next);
      reading?.catch(() => undefined);
      while (unanswered.size >= window.size) await Promise.race(unanswered);
      await this.limit.take(chunk.records.length);
      if (hasFailed) break;
      const answer = send(chunk);
      unanswered.add(answer);
      // A failed request stays in the set, so that the next wait throws its error.
      answer.then(
        () => unanswered.delete(answer),
        () => {
          hasFailed = true;
        },
      );
    }
    await Promise.all(unanswered);
  }

  async #read(base: SnapshotExport, after: Uint8Array | undefined, maxBytes: number) {
    try {
      return await base.read(after, maxBytes);
    } catch (thrown) {
      const error = DleError.from(thrown);
      this.#components.damaged(error);
      // `isTemporary` is false for this code, so that a local error is not retried.
      throw new DleError(
        'DLE_ABORTED',
        `the data for the snapshot cannot be read: ${error.message}`,
        {
          cause: error,
        },
      );
    }
  }

  async #ask(transfer: Transfer, rpc: Rpc, request: SnapshotRequest, timeoutMs: number) {
    const [control, raw] = encodeSnapshotRequest(request);
    const reply = await rpc.request(control, raw, { timeoutMs, signal: transfer.signal });
    transfer.answeredAt = this.#components.clock.now();
    return reply.control;
  }
}

/** Whether another attempt may succeed soon. */
function isTemporary({ code, retryable }: DleError): boolean {
  if (code === 'DLE_CONNECTION_LOST' || code === 'DLE_TIMEOUT') return true;
  // Freeing disk space takes longer than the retries.
  return retryable && code !== 'DLE_DISK_FULL';
}

/** Whether the receiver has refused the snapshot because it already has all its entries. */
function isAlreadyThere({ code, details }: DleError, index: number): boolean {
  const { reason, commit } = details ?? {};
  return code === 'DLE_SNAPSHOT_REFUSED' && reason === 'notWanted' && Number(commit) >= index;
}
