import { DleError } from '@dle/common';
import { badRequest } from './field-reader.js';
import { readNumber, writeNumber } from './integers.js';

/*
 * An order mark, as described in FORMAT.md ("Order marks").
 *
 *    0        8     16         24      25
 *    ├ writer ┼ era ┼ sequence ┼ flags ┤
 */
export const ORDER_MARK_BYTES = 25;
const FLAG_FIRST = 1;
const FLAG_KEEPS_OUTCOMES = 2;

/** The place of one attempt of a write among those of its client. */
export interface OrderMark {
  /** The random id of the client. */
  readonly writer: number;
  /** The era of the leader's table of writers; only that leader accepts the write. 0 if unknown. */
  readonly era: number;
  /** Rises by one with each attempt. */
  readonly sequence: number;
  /**
   * Whether no earlier attempt of the client is in flight. If false, the previous attempt must have
   * begun at the leader.
   */
  readonly isFirst: boolean;
  /**
   * Whether the slot must also store an outcome that changed nothing, because later writes may run
   * before a retry.
   */
  readonly keepsOutcomes: boolean;
}

/** The field of the requests that keep their order. */
export interface Ordered {
  readonly order?: OrderMark | undefined;
}

/** What the leader knows of a writer whose write it has refused. */
interface OrderState {
  readonly era: number;
  /** The last attempt that has begun, or 0. */
  readonly sequence: number;
}

export function writeOrderMark(bytes: Uint8Array, at: number, mark: OrderMark): Uint8Array {
  writeNumber(bytes, at, mark.writer);
  writeNumber(bytes, at + 8, mark.era);
  writeNumber(bytes, at + 16, mark.sequence);
  bytes[at + 24] = (mark.isFirst ? FLAG_FIRST : 0) | (mark.keepsOutcomes ? FLAG_KEEPS_OUTCOMES : 0);
  return bytes;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function readOrderMark(bytes: Uint8Array, at: number): OrderMark {
  const flags = bytes[at + 24];
  if (flags === undefined || flags > (FLAG_FIRST | FLAG_KEEPS_OUTCOMES)) throw invalidMark();
  const writer = readNumber(bytes, at);
  const era = readNumber(bytes, at + 8);
  const sequence = readNumber(bytes, at + 16);
  if (!Number.isSafeInteger(Math.max(writer, era, sequence))) throw invalidMark();
  return {
    writer,
    era,
    sequence,
    isFirst: (flags & FLAG_FIRST) !== 0,
    keepsOutcomes: (flags & FLAG_KEEPS_OUTCOMES) !== 0,
  };
}

/** Returns the error for a write that would overtake an earlier write or follow a later write. */
export function outOfOrder({ era, sequence }: OrderState): DleError {
  const message = 'the write is not the next one of its client; send it again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true, details: { era, sequence } });
}

/** Returns the leader's state from an error of `outOfOrder`, and undefined for other errors. */
export function orderStateIn({ details }: DleError): OrderState | undefined {
  const { era, sequence } = details ?? {};
  return typeof era === 'number' && typeof sequence === 'number' ? { era, sequence } : undefined;
}

function invalidMark(): DleError {
  return badRequest('the order mark is invalid');
}
