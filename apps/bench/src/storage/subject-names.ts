/** The stores in which an application may keep its documents. */
export type Product = 'dle' | 'lmdb' | 'level' | 'sqlite';

/** The programs of the subjects. */
export type SubjectKind =
  | `${Product}-application`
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
}

export type SubjectName = Exclude<SubjectKind, `compared-${string}`> | 'dle-without-addon';

/**
 * The measured subjects, each with its own process and directory. String keys have their own
 * subject. In one process the compiler would generate code for both key types, and a real
 * application has only one.
 */
export const SUBJECTS: Readonly<Record<SubjectName, SubjectPlan>> = {
  'dle-application': { kind: 'dle-application' },
  'lmdb-application': { kind: 'lmdb-application' },
  'level-application': { kind: 'level-application' },
  'sqlite-application': { kind: 'sqlite-application', env: { NODE_NO_WARNINGS: '1' } },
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
