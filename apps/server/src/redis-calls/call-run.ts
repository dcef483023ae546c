import type { DleError } from '@dle/common';
import type { EarlierCall, SessionCall } from '@dle/protocol';
import type { StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import type { RedisWrite } from './group-commit.js';
import type { OrderedCall } from './ordered-call.js';

export type Call = OrderedCall<CallRun>;

/**
 * The steps of a connection, or of a group, from their first attempt to their replies.
 *
 * | state         | how to tell it                     | what follows                             |
 * | ------------- | ---------------------------------- | ---------------------------------------- |
 * | first attempt | no `failedAt`, no `outcome`        | the calls behind it may go ahead         |
 * | ended         | `outcome`                          | it is handled when it is the oldest call |
 * | refused       | `failedAt`, no `doubt`             | a retry, unless the client is gone       |
 * | in doubt      | `doubt`, and with a slot `isRetry` | a retry, which gets what the slot holds  |
 */
export interface CallRun extends StepsCall {
  call: SessionCall | undefined;
  isRetry: boolean;
  from: Uint8Array | undefined;
  after: EarlierCall | undefined;
  /** Whether the steps can change something, and so should run through a slot. */
  readonly wantsSlot: boolean;
  /** When the first attempt failed. */
  failedAt: number | undefined;
  /** When an attempt last found a leader. If none has, when the call began to wait for a leader. */
  ledAt: number;
  /** The error of an attempt that may have taken effect. */
  doubt: DleError | undefined;
  /** The term of the last attempt. */
  term: number;
  /** The term of the first leader that was lost while it had these steps. */
  lostTerm: number | undefined;
  readonly write: RedisWrite;
  readonly isGone: RedisWrite['isGone'];
  readonly late: RedisWrite['late'];
  /** The calls that the group commit has merged into this run. Undefined for a single call. */
  readonly parts: readonly Call[] | undefined;
  /** The merged calls, or the single call. */
  readonly calls: readonly Call[];
  /** The outcome of the first attempt, while it waits for the calls in front of it or behind it. */
  outcome: DleError | StepsResult | undefined;
}

/** Whether another attempt can have another outcome. */
export function mayRetry({ retryable, effect }: DleError): boolean {
  return retryable || effect === 'unknown';
}
