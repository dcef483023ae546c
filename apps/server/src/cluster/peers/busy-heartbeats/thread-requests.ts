/* The requests on the connections that carry busy heartbeats. */

/** The heartbeat thread of a busy leader asks another member for its term. */
export const TERM = 'term';

/**
 * A member asks the heartbeat thread of its leader to renew the session whose id is the raw part.
 */
export const RENEW = 'renew';

/**
 * A member asks the heartbeat thread of a busy member to kill its script. The answer has `killed`.
 */
export const KILL = 'kill';
