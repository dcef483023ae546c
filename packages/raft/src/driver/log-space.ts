import { type Clock, DleError, type Logger } from '@dle/common';
import type { EntryBatch, Message } from '../core/types.js';
import type { LogPort, Proposal } from './ports.js';

/**
 * The space that is reserved for a membership change. It exceeds the largest configuration entry.
 */
export const CONFIGURATION_RESERVE: number = 64 * 1024;

/** How often a refused reservation is retried while no other entries arrive, in milliseconds. */
const RETRY_MS = 100;

export interface LogSpaceComponents<P extends Proposal> {
  readonly log: LogPort<P>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reserves space in the log before the core promises entries to other nodes. Writes a line to the
 * application's log only when the state changes, because entries may be refused many times a
 * second.
 */
export class LogSpace<P extends Proposal> {
  /** The last `AppendRequest.heldByAll` that has arrived. */
  heldByAll = 0;
  readonly #components: LogSpaceComponents<P>;
  readonly #timeoutMs: number;
  /** Why the log refuses entries. Undefined if it accepts them. */
  refusal: DleError | undefined;
  /** The smallest number of bytes that was refused. */
  #refusedBytes = 0;
  #overdueAt = 0;
  #nextRetry = 0;
  #isExhausted = false;

  /** @param timeoutMs how long the log may refuse entries before `overdue` reports it. */
  constructor(components: LogSpaceComponents<P>, timeoutMs: number) {
    this.#components = components;
    this.#timeoutMs = timeoutMs;
  }

  get isDiskFull(): boolean {
    return this.refusal?.code === 'DLE_DISK_FULL';
  }

  /** Whether the full disk has refused the last entries that would have freed space. */
  get isExhausted(): boolean {
    return this.#isExhausted && this.isDiskFull;
  }

  /** Reserves `bytes` bytes for `entries`. Returns the error if the log refuses them. */
  reserve(
    bytes: number,
    entries?: EntryBatch | readonly P[],
    isVital?: boolean,
  ): DleError | undefined {
    const { clock, logger } = this.#components;
    // Reserves at least the size that was refused before, because the success of a smaller
    // reservation does not show that the disk has space again.
    const error = this.#tryReserve(Math.max(bytes, this.#refusedBytes));
    if (error === undefined) {
      if (this.refusal !== undefined) logger.info({}, 'the log accepts entries again');
      this.refusal = undefined;
      this.#refusedBytes = 0;
      this.#isExhausted = false;
      return undefined;
    }
    if (this.refusal === undefined) {
      logger.error({ code: error.code }, `the log accepts no entries: ${error.message}`);
      this.#overdueAt = clock.now() + this.#timeoutMs;
    }
    this.refusal = error;
    this.#refusedBytes ||= bytes;
    // Tries again with only these entries. They may be smaller, or may be allowed to use the
    // reserve.
    const refusal = this.#tryReserve(bytes, entries, isVital);
    if (refusal !== undefined) this.#refusedBytes = Math.min(bytes, this.#refusedBytes);
    return refusal;
  }

  /**
   * Reserves space for a batch of proposals. If the disks of a majority are full, only proposals
   * that free space are accepted. All proposals of a batch then have the same `givesBack`.
   */
  reserveProposals(
    { bytes, proposals }: { readonly bytes: number; readonly proposals: readonly P[] },
    isClusterFull: boolean,
  ): DleError | undefined {
    // A refused atomic entry group does not mark the disk as full: ordinary entries may still fit.
    const refusal = proposals[0]!.isGroup
      ? this.#tryReserve(bytes, proposals)
      : this.reserve(bytes, proposals);
    if (proposals[0]!.givesBack) this.#isExhausted = refusal !== undefined;
    if (refusal !== undefined) return proposalError(refusal);
    if (!isClusterFull || proposals[0]!.givesBack) return undefined;
    const message = 'the disks of a majority are full: delete data and try again';
    return new DleError('DLE_DISK_FULL', message, { retryable: true });
  }

  /**
   * Decodes the entries of a message and reserves space for them. Returns undefined if they are
   * damaged or the log refuses them. The message then counts as lost.
   */
  receive(message: Message, bytes: Uint8Array): EntryBatch | undefined {
    const { log, logger } = this.#components;
    try {
      const entries = log.decode(bytes);
      const isVital =
        message.type === 'appendRequest' &&
        (message.lastIndex <= message.commit || message.givesBack === true);
      const refusal = this.reserve(bytes.length, entries, isVital);
      if (isVital) {
        this.#isExhausted = refusal !== undefined;
        this.heldByAll = Number.isSafeInteger(message.heldByAll) ? message.heldByAll! : 0;
      }
      return refusal === undefined ? entries : undefined;
    } catch (thrown) {
      const error = DleError.from(thrown);
      const fields = { code: error.code, peer: message.from };
      logger.error(fields, `invalid entries were refused: ${error.message}`);
      return undefined;
    }
  }

  /**
   * Retries a refused reservation from time to time. Without this, the node would not notice free
   * space while no entries arrive.
   */
  retry(): void {
    if (this.refusal === undefined) return;
    const now = this.#components.clock.now();
    if (now < this.#nextRetry) return;
    this.#nextRetry = now + RETRY_MS;
    this.reserve(this.#refusedBytes);
  }

  /** Returns the error if the log has refused entries for `timeoutMs`, once per such period. */
  overdue(): DleError | undefined {
    const now = this.#components.clock.now();
    if (this.refusal === undefined || now < this.#overdueAt) return undefined;
    this.#overdueAt = now + this.#timeoutMs;
    return this.refusal;
  }

  #tryReserve(
    bytes: number,
    entries?: EntryBatch | readonly P[],
    isVital?: boolean,
  ): DleError | undefined {
    try {
      this.#components.log.reserve(bytes, entries, isVital);
      return undefined;
    } catch (thrown) {
      return DleError.from(thrown);
    }
  }
}

/** Returns the error for a caller whose proposal the log has refused. */
export function proposalError(cause: DleError): DleError {
  if (cause.code !== 'DLE_IO' && cause.code !== 'DLE_TOO_MANY_SEGMENTS') return cause;
  // These errors become retryable, because another node may be able to write the entries.
  const message = `the log of this node accepts no entries: ${cause.message}`;
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, cause });
}
