/**
 * Maximum size that a client may request for a page of a dump, in bytes. Pages of this size keep
 * the connection busy.
 */
export const MAX_DUMP_PAGE_BYTES: number = 4 * 1024 * 1024;

/** Maximum length of a cursor, in characters. */
export const MAX_CURSOR_LENGTH = 256;

/** Highest id of a node. */
export const MAX_NODE_ID = 0xffff_ffff;

/** Maximum length of `host:port`, in characters. A host name has at most 253. */
export const MAX_ADDRESS_LENGTH = 262;

/** Maximum number of keys that one call reads or changes. */
export const MAX_CALL_KEYS = 10_000;

/** Maximum size of the records that one call reads or changes, in bytes. */
export const MAX_CALL_BYTES: number = 12 * 1024 * 1024;

/**
 * Maximum length of a key that has a time to live, belongs to a session or names a lock, in bytes.
 */
export const MAX_OWNED_KEY_BYTES = 4_000;

/** Maximum number of calls that a session may have in progress. */
export const MAX_SLOTS = 1_024;
/** The same for a write session. A client has no more writes in progress than this. */
export const MAX_WRITE_SLOTS = 4_096;

export const SESSION_ID_BYTES = 12;

/** Length of a SHA-256 hash. */
export const TOKEN_HASH_BYTES = 32;

/**
 * Bounds of the time to live of a session, in milliseconds. The minimum is longer than an election.
 */
export const MIN_SESSION_TTL_MS = 5_000;
export const MAX_SESSION_TTL_MS = 600_000;

/** Maximum time to live of a key, in milliseconds: one hundred years. */
export const MAX_TTL_MS: number = 100 * 365 * 24 * 60 * 60 * 1_000;

/** Maximum time that a node waits for a change before it answers a watch, in milliseconds. */
export const MAX_WAIT_MS = 30_000;

/** The cluster version of clusters and nodes that report none. */
export const FIRST_CLUSTER_VERSION = 1;
/** The highest cluster version that this release supports. */
export const NEWEST_CLUSTER_VERSION = 10;
/** From this cluster version on, every leader knows write sessions. */
export const WRITE_SESSIONS_VERSION = 10;
