import { DleError } from '@dle/common';
import type { MemoryScale } from '@dle/common/internal';
import { FULL_REPLY_BYTES, MAX_REPLY_BYTES, replyAdvice } from './replies.js';

/** Maximum overhead of an encoded item of a reply, in bytes. */
export const ITEM_BYTES = 32;

/** @throws DleError `DLE_LIMIT` */
export function checkReplyLength(length: number): void {
  if (length <= MAX_REPLY_BYTES) return;
  const message = `a reply can have at most ${MAX_REPLY_BYTES} bytes: ask for less, or scan${replyAdvice(length)}`;
  throw new DleError('DLE_LIMIT', message);
}

/**
 * Checks the length of a reply at the leader, against the limit of the node that has forwarded the
 * command. `scale` belongs to that node.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function checkReplyFits(length: number, scale: MemoryScale): void {
  const most = scale.ofHeap(FULL_REPLY_BYTES);
  if (length <= most || most === FULL_REPLY_BYTES) return;
  const advice = scale.advice(most, FULL_REPLY_BYTES, length, 'The node of this connection');
  const message = `a reply can have at most ${most} bytes, and the call has changed nothing: ask for less`;
  throw new DleError('DLE_LIMIT', message + advice);
}
