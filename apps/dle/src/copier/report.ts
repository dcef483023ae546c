import { ONLY_IN_TARGET } from './compare.js';
import type { Entry } from './entry.js';
import { Refused } from './replies.js';
import type { Scope } from './scope.js';

/** The summary shows at most this many keys for each reason, and `SHOWN_BYTES` of each key. */
const SHOWN_KEYS = 10;
const SHOWN_BYTES = 100;
export const KEPT_DIFFERS = 'of those with another value or expiry in the source';
const OF_ONE_COPY = [
  'total',
  'done',
  'bytes',
  'copied',
  'gone',
  'otherKeys',
  'expiringFields',
] as const;

/**
 * What the copy has done with a key. `kept`: the target already has the key. `gone`: the key has
 * expired or was deleted since it was listed.
 */
export type Outcome =
  'copied' | 'kept' | 'gone' | 'equal' | { readonly difference: string } | Refused;

/** What a copy has done so far. Its size does not depend on the number of keys. */
export class Report {
  /** The number of keys that the source had at the start. */
  total = 0;
  /** The number of keys that have an outcome. */
  done = 0;
  bytes = 0;
  /** The size of a source that is a file, and how much of it is read. */
  totalBytes: number | undefined;
  readBytes = 0;
  copied = 0;
  kept = 0;
  gone = 0;
  equal = 0;
  deleted = 0;
  /** The number of keys in databases that were not selected for the copy. */
  otherKeys = 0;
  /** If the source is dle, the number of keys of its tables, queues and machines: none is copied. */
  nativeKeys = 0;
  /** The number of hashes in the source that have fields with their own expiry. */
  expiringFields = 0;
  /**
   * `changes` counts the changes that were followed. The target has all changes up to `inStepAt`.
   */
  changes = 0;
  inStepAt: number | undefined;
  readonly missingCommands: string[] = [];
  /** Sentences for the summary. `notes` leave the exit code at 0, and `problems` do not. */
  readonly notes: Set<string> = new Set();
  readonly problems: Set<string> = new Set();
  #hasFunctions = false;
  readonly #kind: ReportKind;
  readonly #faults = new Map<string, { count: number; readonly keys: string[] }>();

  constructor(kind: ReportKind) {
    this.#kind = kind;
  }

  /** Whether the exit code is 0. */
  get isComplete(): boolean {
    const fails = (text: string): boolean =>
      this.#kind.isStrict || (text !== ONLY_IN_TARGET && text !== KEPT_DIFFERS);
    if ([...this.#faults.keys()].some(fails) || this.#needsPartial) return false;
    return this.problems.size + this.expiringFields === 0;
  }

  /** Whether the copy has left something out on purpose, and the user has not asked for that. */
  get #needsPartial(): boolean {
    const hasLeftOut = this.#hasFunctions || this.nativeKeys > 0 || this.#faults.has(KEPT_DIFFERS);
    return hasLeftOut && !this.#kind.isPartial;
  }

  /** Resets the outcomes when the copy starts over. */
  restart(): void {
    for (const count of OF_ONE_COPY) this[count] = 0;
    this.inStepAt = undefined;
    this.missingCommands.length = 0;
    this.problems.clear();
    this.#faults.clear();
  }

  add(database: number, { key, value }: Entry, outcome: Outcome): void {
    this.done++;
    if (typeof value === 'string') this.bytes += value.length;
    if (typeof outcome === 'string') this[outcome]++;
    else if (outcome instanceof Refused) this.refuse(database, key, outcome);
    else this.fault(outcome.difference, 1, database, key);
  }

  refuse(database: number, key: string, reason: Refused): void {
    const verb = this.#kind.verifies ? 'compared' : 'copied';
    this.fault(`NOT ${verb}: ${reasonOf(reason)}`, 1, database, key);
  }

  /** Counts the keys of a database that is not copied. */
  leave({ databases }: Scope, database: number, count: number): void {
    const advice = `copy it with --database ${database}, and end the target's URL with a free one`;
    if (databases !== undefined) this.otherKeys += count;
    else this.fault(`NOT copied: dle has no database ${database}: ${advice}`, count, database);
  }

  /** Notes that the source has functions. A user who has selected keys does not expect them. */
  leaveFunctions({ databases, match }: Scope): void {
    this.#hasFunctions = databases === undefined && match === undefined;
  }

  /** Counts keys that have a problem. In the summary, `text` follows their number. */
  fault(text: string, count: number, database: number, key?: string): void {
    const fault = this.#faults.get(text) ?? { count: 0, keys: [] };
    this.#faults.set(text, fault);
    const shown = key !== undefined && `${quoted(key)} in database ${database}`;
    if (shown && fault.keys.includes(shown)) return;
    fault.count += count;
    if (shown && fault.keys.length < SHOWN_KEYS) fault.keys.push(shown);
  }

  summary(): string {
    const { verifies, target } = this.#kind;
    const lines = [verifies ? `${keys(this.equal)} equal` : `${keys(this.copied)} copied`];
    const add = (count: number, text: string): void => {
      if (count > 0) lines.push(`${keys(count)} ${text}`);
    };
    if (this.inStepAt !== undefined) lines.push(`${this.changes} changes followed`);
    add(this.deleted, 'deleted, which only the target had');
    add(this.gone, `expired or deleted during the ${target === 'dle' ? 'import' : 'export'}`);
    add(this.otherKeys, 'in other databases; a URL without a number copies all');
    add(
      this.nativeKeys,
      'of the tables, queues and machines of dle left out; dle dump writes them',
    );
    add(this.expiringFields, 'with fields that expire in the source, and do not expire in dle');
    add(this.kept, `already in ${target}, and left unchanged; --replace overwrites them`);
    for (const [text, { count, keys: shown }] of this.#faults) {
      add(count, text);
      for (const key of shown) lines.push(`  ${key}`);
      if (shown.length > 0 && count > shown.length)
        lines.push(`  and ${count - shown.length} more`);
    }
    if (this.missingCommands.length > 0) {
      const names = this.missingCommands.toSorted().join(', ');
      lines.push(`Clients of the source use commands that dle does not have: ${names}`);
    }
    if (this.#hasFunctions) lines.push('The functions of the source are not copied: dle has none');
    if (this.#needsPartial) lines.push('If you want to leave that out, pass --partial');
    return `${[...lines, ...this.problems, ...this.notes].join('\n')}\n`;
  }
}

interface ReportKind {
  readonly target: 'dle' | 'Redis';
  /** Whether the target must equal the source, and have no other keys. */
  readonly isStrict: boolean;
  readonly verifies: boolean;
  /** Whether the user accepts that the copy leaves out what it is not meant to write. */
  readonly isPartial: boolean;
}

/**
 * Returns the reason under which the summary groups an error. Errors that name their key get a
 * general text, so that each does not become a separate reason.
 */
function reasonOf({ message }: Refused): string {
  if (message.startsWith('NOPERM')) return 'the user in Redis or the role in dle has no access';
  if (message.startsWith('NOGROUP')) return 'a consumer group was destroyed during the copy';
  return message;
}

function keys(count: number): string {
  return count === 1 ? '1 key' : `${count} keys`;
}

/** Quotes a key in the form that `redis-cli` prints and reads. */
export function quoted(key: string): string {
  const text = key
    .slice(0, SHOWN_BYTES)
    .replace(/[^ -~]|["\\]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${text}${key.length > SHOWN_BYTES ? '…' : ''}"`;
}
