import { concatBytes, DleError } from '@dle/common';
import type { Sliced } from '@dle/common/internal';
import type { ReplyRest } from '../backend.js';
import { errorReply } from './errors.js';
import { checkReplyLength } from './reply-limits.js';

/**
 * Returns `replies` with the last reply completed from `rest`, for a caller that cannot take a
 * reply in slices.
 */
export function* withRest(
  replies: readonly Uint8Array[],
  rest: ReplyRest | undefined,
): Sliced<readonly Uint8Array[]> {
  if (rest === undefined) return replies;
  const slices = replies.slice(-1);
  try {
    let length = slices[0]!.length;
    for (let slice = rest.next(); slice !== undefined; slice = rest.next()) {
      length += slice.length;
      checkReplyLength(length);
      slices.push(slice);
      yield;
    }
    return replies.with(-1, concatBytes(slices));
  } catch (thrown) {
    return replies.with(-1, errorReply(DleError.from(thrown)));
  } finally {
    rest.close();
  }
}
