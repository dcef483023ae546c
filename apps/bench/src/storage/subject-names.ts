/** The stores in which an application may keep its documents. */
export type Product = 'dle' | 'lmdb' | 'level' | 'sqlite';

/** The databases of a web backend, which have expiry and serve several processes. */
export type Backend = `${'dle' | 'deno' | 'sqlite'}-backend`;

/** The databases that have tables with indexes. */
export type Tables = `${'dle' | 'sqlite'}-tables`;

/** The programs of the subjects. */
export type SubjectKind =
  | `${Product}-application`
  | Backend
  | Tables
  | 'ClassicLevel'
  | 'DleLevel'
  | 'compared-cluster'
  | 'compared-redis'
  | 'compared-store'
  | 'dle'
  | 'dle-ordered'
  | 'dle-queues'
  | 'dle-text'
  | 'growth'
  | 'large'
  | 'level'
  | 'level-ordered'
  | 'lmdb'
  | 'lmdb-ordered'
  | 'lmdb-queues'
  | 'map'
  | 'raw'
  | 'upkeep';

interface SubjectPlan {
  readonly kind: SubjectKind;
  readonly env?: Readonly<Record<string, string>>;
  /** The subject whose directory this one opens as a second process. */
  readonly host?: SubjectName;
}

export type SubjectName =
  Exclude<SubjectKind, `compared-${string}`> | `${Backend | Tables}-guest` | 'dle-without-addon';

/** `node:sqlite` warns that it is experimental. */
const QUIET = { NODE_NO_WARNINGS: '1' };

/**
 * The measured subjects, each with its own process and directory. String keys have their own
 * subject. In one process the compiler would generate code for both key types, and a real
 * application has only one.
 */
export const SUBJECTS: Readonly<Record<SubjectName, SubjectPlan>> = {
  'dle-application': { kind: 'dle-application' },
  'lmdb-application': { kind: 'lmdb-application' },
  'level-application': { kind: 'level-application' },
  'sqlite-application': { kind: 'sqlite-application', env: QUIET },
  'dle-backend': { kind: 'dle-backend' },
  'deno-backend': { kind: 'deno-backend' },
  'sqlite-backend': { kind: 'sqlite-backend', env: QUIET },
  'dle-backend-guest': { kind: 'dle-backend', host: 'dle-backend' },
  'deno-backend-guest': { kind: 'deno-backend', host: 'deno-backend' },
  'sqlite-backend-guest': { kind: 'sqlite-backend', host: 'sqlite-backend', env: QUIET },
  'dle-tables': { kind: 'dle-tables' },
  'sqlite-tables': { kind: 'sqlite-tables', env: QUIET },
  'dle-tables-guest': { kind: 'dle-tables', host: 'dle-tables' },
  'sqlite-tables-guest': { kind: 'sqlite-tables', host: 'sqlite-tables', env: QUIET },
  DleLevel: { kind: 'DleLevel' },
  ClassicLevel: { kind: 'ClassicLevel' },
  dle: { kind: 'dle' },
  'dle-ordered': { kind: 'dle-ordered' },
  'dle-queues': { kind: 'dle-queues' },
  'dle-text': { kind: 'dle-text' },
  'dle-without-addon': { kind: 'dle', env: { DLE_NATIVE: '0' } },
  growth: { kind: 'growth' },
  large: { kind: 'large' },
  lmdb: { kind: 'lmdb' },
  'lmdb-ordered': { kind: 'lmdb-ordered' },
  'lmdb-queues': { kind: 'lmdb-queues' },
  level: { kind: 'level' },
  'level-ordered': { kind: 'level-ordered' },
  map: { kind: 'map' },
  raw: { kind: 'raw' },
  upkeep: { kind: 'upkeep' },
};
