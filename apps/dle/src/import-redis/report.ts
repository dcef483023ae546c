import { Refused } from './replies.js';

/** The summary names so many keys for each reason, with so many bytes of each. */
const SHOWN_KEYS = 10;
const SHOWN_BYTES = 100;

/** `kept`: dle has the key already. `gone`: it has expired or was deleted since it was listed. */
export type Outcome = 'copied' | 'kept' | 'gone' | Refused;

/** What an import has done so far. Its size does not depend on the number of keys. */
export class Report {
  /** The keys that the source had at the start. */
  total = 0;
  /** The keys that have an outcome. */
  done = 0;
  bytes = 0;
  copied = 0;
  kept = 0;
  gone = 0;
  /** The keys in databases that were not asked for. */
  otherKeys = 0;
  /** The hashes of the source that have fields with an expiry of their own. */
  expiringFields = 0;
  readonly missingCommands: string[] = [];
  /** The database of the source that is being copied. */
  database = 0;
  readonly #skipped = new Map<string, { count: number; readonly keys: string[] }>();

  /** Whether nothing was left behind. */
  get isComplete(): boolean {
    return this.#skipped.size === 0 && this.expiringFields === 0;
  }

  add(key: string, outcome: Outcome): void {
    this.done++;
    if (outcome instanceof Refused) this.skip(reasonOf(outcome), 1, key);
    else this[outcome]++;
  }

  skip(reason: string, count: number, key?: string): void {
    const skipped = this.#skipped.get(reason) ?? { count: 0, keys: [] };
    this.#skipped.set(reason, skipped);
    skipped.count += count;
    if (key === undefined || skipped.keys.length === SHOWN_KEYS) return;
    skipped.keys.push(`${quoted(key)} in database ${this.database}`);
  }

  summary(): string {
    const lines = [`${keys(this.copied)} copied`];
    const add = (count: number, text: string): void => {
      if (count > 0) lines.push(`${keys(count)} ${text}`);
    };
    add(this.kept, 'already in dle, and left unchanged; --replace overwrites them');
    add(this.gone, 'expired or deleted during the import');
    add(this.otherKeys, 'in other databases; a URL without a number copies all');
    add(this.expiringFields, 'with fields that expire in the source, and do not expire in dle');
    for (const [reason, { count, keys: shown }] of this.#skipped) {
      add(count, `NOT copied: ${reason}`);
      for (const key of shown) lines.push(`  ${key}`);
      if (shown.length > 0 && count > shown.length)
        lines.push(`  and ${count - shown.length} more`);
    }
    if (this.missingCommands.length > 0) {
      const names = this.missingCommands.toSorted().join(', ');
      lines.push(`Clients of the source use commands that dle does not have: ${names}`);
    }
    return `${lines.join('\n')}\n`;
  }
}

/** Some errors name the key, and would each be a reason of their own. */
function reasonOf({ message }: Refused): string {
  if (message.startsWith('NOPERM'))
    return 'the user of the source or the role in dle has no access';
  if (message.startsWith('NOGROUP')) return 'a consumer group was destroyed during the import';
  return message;
}

function keys(count: number): string {
  return count === 1 ? '1 key' : `${count} keys`;
}

/** As `redis-cli` shows and reads a key. */
function quoted(key: string): string {
  const text = key
    .slice(0, SHOWN_BYTES)
    .replace(/[^ -~]|["\\]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${text}${key.length > SHOWN_BYTES ? '…' : ''}"`;
}
