import { latin1Between } from '@dle/common/internal';
import { DATABASES } from '@dle/redis';
import type { KeyCounter } from '@dle/storage/internal';
import {
  type ClockName,
  clockOfKind,
  databaseOf,
  dueIn,
  isSystemKey,
  KINDS,
  kindOf,
  SYSTEM_KEYS,
  TAG_BYTES,
} from './system-keys.js';

/**
 * Raise it when `Tally` counts differently, so that a node does not load counts of the old kind.
 */
const TALLY_VERSION = 1;

interface SavedTally extends Pick<Tally, 'all' | 'deadlines' | 'expiring'> {
  readonly version: number;
  readonly kinds: readonly number[];
  readonly sessions: readonly string[];
  readonly receipts: readonly string[];
}

/** Which kinds of records a state may have. Reads do not look for the others. */
export type RecordKinds = Pick<
  Tally,
  'mayHaveLifetimes' | 'mayHaveDeadlines' | 'mayHavePagedStrings'
>;

/** Counts the records that the cluster stores for itself, under system keys. */
export class Tally implements KeyCounter {
  all = 0;
  /** The number of records of each kind, indexed by `kindOf(key)`. */
  readonly kinds: Float64Array = new Float64Array(256);
  /** The ids of the sessions as Latin-1 text. A new leader needs them before any range scan. */
  readonly sessions: Set<string> = new Set();
  /** The ids of the receipts of pops. A range scan would have to skip all deleted ones. */
  readonly receipts: Set<string> = new Set();
  deadlines = 0;
  /** By Redis database: the numbers of deadlines, and the sums of their times. */
  readonly expiring: Record<'deadlines' | 'dues', Record<ClockName, number>>[] = Array.from(
    { length: DATABASES },
    () => ({ deadlines: { slow: 0, real: 0 }, dues: { slow: 0, real: 0 } }),
  );

  /** Whether a key may have a time to live or an owner, or be a collection. */
  get mayHaveLifetimes(): boolean {
    return this.kinds[KINDS.lifetime]! > 0;
  }

  get mayHaveDeadlines(): boolean {
    return this.deadlines > 0;
  }

  get mayHavePagedStrings(): boolean {
    return this.kinds[KINDS.paged]! > 0;
  }

  reset(): void {
    Object.assign(this, new Tally());
  }

  save(): SavedTally {
    const { all, deadlines, expiring, kinds, sessions, receipts } = this;
    const lists = { kinds: [...kinds], sessions: [...sessions], receipts: [...receipts] };
    return { version: TALLY_VERSION, all, deadlines, expiring, ...lists };
  }

  load(saved: unknown): boolean {
    const { version, kinds, sessions, receipts, ...sums } = (saved ?? {}) as SavedTally;
    if (version !== TALLY_VERSION) return false;
    this.kinds.set(kinds);
    Object.assign(this, sums, { sessions: new Set(sessions), receipts: new Set(receipts) });
    return true;
  }

  /** Counts the key from `start` to `end`. A start counts millions, so most make no object. */
  add(bytes: Uint8Array, start: number, end: number, by: 1 | -1): void {
    if (!isSystemKey(bytes, start) || end - start < SYSTEM_KEYS.gte.length) return;
    this.all += by;
    const kind = end - start < TAG_BYTES ? 0 : kindOf(bytes, start);
    this.kinds[kind]! += by;
    if (kind === KINDS.session) toggle(this.sessions, latin1Between(bytes, start + TAG_BYTES, end));
    else if (kind === KINDS.receipt && bytes[end - 1] === 0)
      toggle(this.receipts, latin1Between(bytes, start + TAG_BYTES, end - 1));
    const clock = clockOfKind(kind);
    const keyStart = start + TAG_BYTES + 8;
    if (clock === undefined || end < keyStart) return;
    const due = dueIn(bytes, start);
    const database = end - keyStart < TAG_BYTES ? 0 : databaseOf(bytes, keyStart);
    const { deadlines, dues } = this.expiring[database ?? 0]!;
    this.deadlines += by;
    deadlines[clock] += by;
    dues[clock] += by * due;
  }
}

/** Unlike an add and a delete, two calls cancel each other in either order, as the counts do. */
function toggle(texts: Set<string>, text: string): void {
  if (!texts.delete(text)) texts.add(text);
}
