import type { FieldReader } from './field-reader.js';

/**
 * A message of `@dle/net`. The control part is encoded with MessagePack, and the raw parts are sent
 * unchanged.
 */
export interface Envelope {
  readonly control: Readonly<Record<string, unknown>>;
  /** Sent one after the other, without a copy. Do not change them before the request has ended. */
  readonly raw: readonly Uint8Array[];
}

/** The fields of every request that a member may forward to the leader. */
export interface Forwardable {
  /**
   * Whether a member has forwarded the request. The receiver answers it or refuses it, and never
   * forwards it again.
   */
  readonly forwarded: boolean;
  /** SHA-256 of the client's token, if it has one. Only accepted from members. */
  readonly caller?: Uint8Array | undefined;
}

/**
 * The name of the field that holds the leader's `host:port`. It is in the `details` of the errors
 * `DLE_NOT_LEADER` and `DLE_UNAVAILABLE`, and in the results that a follower forwards. If a failed
 * node knows no leader, it names any other member. Following the hint saves a hop, and is optional.
 */
export const LEADER_HINT = 'leader';

/** The `op` of the message in which a degraded or cut-off node asks a client to prefer other nodes. */
export const DEGRADED_NOTICE = 'degraded';

export interface LeaderHint {
  /** `host:port` of the leader. Undefined if the leader itself has answered. */
  readonly leader?: string | undefined;
}

/**
 * Begins the reason for which a node refuses an unknown request. Clients recognize nodes of earlier
 * releases by this text, so it must not change.
 */
export const UNKNOWN_OP = 'unknown op: ';

/** These texts do the same for a transaction with an unknown condition or operation. */
export const UNKNOWN_CONDITION = 'unknown condition';
export const UNKNOWN_OPERATION = 'unknown operation';
export const UNKNOWN_LIFETIME = 'unknown lifetime';

/** Returns the address of the leader, if the answer names it. */
export function readHint(fields: FieldReader): string | undefined {
  return fields.optionalText(LEADER_HINT);
}
