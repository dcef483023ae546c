import type { AppendRequest, CoreEffect } from '../core/types.js';
import type { LogPort, Proposal } from './ports.js';

/** An effect that changes the log. */
export type WriteEffect = Extract<CoreEffect, { readonly write: number }>;

/** Writes to the log what the core asks for, and maps the tickets of the log to write numbers. */
export class EffectWriter<P extends Proposal> {
  readonly #log: LogPort<P>;
  /** Unflushed writes, in order. */
  readonly #unflushed: { readonly write: number; readonly ticket: number }[] = [];
  /** The last write, if it has proposed entries. */
  #proposed: { readonly firstIndex: number; readonly bytes: number } | undefined;

  constructor(log: LogPort<P>) {
    this.#log = log;
  }

  /** @param proposals the content of an `appendProposed` effect; otherwise empty. */
  write(effect: WriteEffect, proposals: readonly P[]): void {
    this.#unflushed.push({ write: effect.write, ticket: this.#append(effect, proposals) });
    let bytes = 0;
    for (const proposal of proposals) bytes += proposal.bytes;
    this.#proposed =
      effect.type === 'appendProposed' ? { firstIndex: effect.firstIndex, bytes } : undefined;
  }

  /** Whether the last write is waiting for the flush of an earlier write. */
  get isFlushing(): boolean {
    return this.#unflushed.length > 1;
  }

  /** Returns the size of the last proposed entries, if `request` begins with them. */
  proposedBytes({ previousIndex, lastIndex }: AppendRequest): number | undefined {
    const isLast = this.#proposed?.firstIndex === previousIndex + 1 && lastIndex > previousIndex;
    return isLast ? this.#proposed!.bytes : undefined;
  }

  /**
   * Records that the log has flushed `ticket`. Returns the number of the last write that this has
   * made durable, or undefined if there is none.
   */
  flushed(ticket: number): number | undefined {
    const unflushed = this.#unflushed;
    let write: number | undefined;
    while (unflushed.length > 0 && unflushed[0]!.ticket <= ticket) write = unflushed.shift()!.write;
    return write;
  }

  #append(effect: WriteEffect, proposals: readonly P[]): number {
    switch (effect.type) {
      case 'saveVote':
        return this.#log.saveVote(effect.term, effect.vote, effect.lostData);
      case 'appendNoop':
        return this.#log.appendNoop(effect.index, effect.term, effect.replaces);
      case 'appendConfiguration':
        return this.#log.appendConfiguration(effect.configuration, effect.index, effect.term);
      case 'appendProposed':
        return this.#log.appendProposed(proposals, effect.firstIndex, effect.term);
      case 'appendReceived':
        return this.#log.appendReceived(effect.entries, effect.fromIndex, effect.replaces);
    }
  }
}
