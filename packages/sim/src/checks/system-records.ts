/** Prefix of system keys (apps/server/FORMAT.md), with one character for each byte. */
const PREFIX = '\xffdle';

/** The next character, by kind of record. */
const LETTERS = {
  session: 's',
  slot: 'r',
  receipt: 'h',
  owned: 'o',
  lifetime: 't',
  deadline: 'd',
  realDeadline: 'x',
  lock: 'l',
  clock: 'c',
  page: 'p',
  dropped: 'z',
  script: 'y',
  scriptAge: 'v',
  events: 'e',
  eventFlags: 'f',
  backupTime: 'b',
  master: 'm',
  timeOfDay: 'w',
  stringPage: 'q',
  pagedString: 'P',
  endedString: 'Z',
} as const;

export type SystemRecord = keyof typeof LETTERS;

export function isSystemKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** Returns the system key of a record. */
export function systemKey(kind: SystemRecord, name: string): string {
  return PREFIX + LETTERS[kind] + name;
}

/** Returns the name in a system key. Undefined for a key of another kind. */
export function nameIn(kind: SystemRecord, key: string): string | undefined {
  const mark = PREFIX + LETTERS[kind];
  return key.startsWith(mark) ? key.slice(mark.length) : undefined;
}

/** Prefix of the keys that only the Redis clients change. */
export const OF_REDIS = 'r/';
/** The nodes never undo a pop from these keys, so that a model knows their state exactly. */
export const EXACT: string = `${OF_REDIS}exact/`;
/** Prefix of those whose expiry outlasts a run. A late command may create one after its end. */
export const POPPED: string = `${OF_REDIS}popped/`;
/** The keys of the Redis databases from 1 on have their number in place of a letter. */
const DATABASES = 16;
/** A lifetime record with a collection is longer than all others. */
const MIN_COLLECTION_BYTES = 18;
/** Added to the first byte of the lifetime record of a paged string. */
const STRING_FLAG = 128;
/** Added to the first byte of a lifetime record that `touch` has written. */
const TOUCHED_FLAG = 64;

/** Whether a stored key is that of a client, in any Redis database. */
export function isOfClient(key: string): boolean {
  return !isSystemKey(key) || key.charCodeAt(PREFIX.length) < DATABASES;
}

/** Whether a stored key is one of the Redis clients, in any database. */
export function isOfRedis(key: string): boolean {
  return isSystemKey(key) ? key.charCodeAt(PREFIX.length) < DATABASES : key.startsWith(OF_REDIS);
}

export interface LifetimeParts {
  readonly lifetime: Uint8Array;
  /** Only of a Redis collection. */
  readonly idAndHead?: Uint8Array;
  /** Only of a paged string. */
  readonly stringHead?: Uint8Array;
}

export function partsOf(record: Uint8Array): LifetimeParts {
  if (record.length < MIN_COLLECTION_BYTES) return { lifetime: record };
  const end = 1 + (record[0]! % TOUCHED_FLAG);
  const [lifetime, rest] = [record.subarray(1, end), record.subarray(end)];
  if (record[0]! >= STRING_FLAG) return { lifetime, stringHead: rest };
  return record[0]! >= TOUCHED_FLAG ? { lifetime } : { lifetime, idAndHead: rest };
}
