/* The requests on the connections that carry beats. */

/** The thread of a busy leader asks another member for its term. */
export const TERM = 'term';

/** A member asks the thread of its busy leader to renew a session. The raw part is its id. */
export const RENEW = 'renew';

/** A member asks the thread of a busy one to end its script. The answer has `killed`. */
export const KILL = 'kill';
