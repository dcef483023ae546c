import { createHash } from 'node:crypto';
import { type Deadline, type Entry, NEVER } from './entry.js';
import { encodedIn, partsIn } from './payload.js';
import { Refused } from './replies.js';
import type { Source } from './source.js';
import type { Write } from './writes.js';

/**
 * Two expiries count as equal if they differ by at most this, because source and target are read at
 * different times.
 */
const TOLERANCE_MS = 5_000;
const PAIRS = ['HSET', 'ZADD'];

export const ONLY_IN_TARGET = 'only in the target; --delete removes them';

/**
 * Compares the entries with the selected database of the target. Returns a description for each key
 * that differs.
 */
export async function differences(
  entries: readonly Entry[],
  target: Source,
): Promise<Map<string, string | Refused>> {
  const found = new Map<string, string | Refused>();
  const byKey = new Map(entries.map((entry) => [entry.key, entry]));
  for await (const others of target.read([...byKey.keys()])) {
    for (const other of others) {
      try {
        const difference = await differenceOf(byKey.get(other.key)!, other);
        if (difference !== undefined) found.set(other.key, difference);
      } catch (thrown) {
        if (!(thrown instanceof Refused)) throw thrown;
        found.set(other.key, thrown);
      }
    }
  }
  return found;
}

async function differenceOf(ours: Entry, theirs: Entry): Promise<string | undefined> {
  const isSame = typeof ours.value === 'string' && ours.value === theirs.value;
  const [one, oneEnd] = isSame ? ['', ours.deadline] : await digestOf(ours);
  const [other, otherEnd] = isSame ? ['', theirs.deadline] : await digestOf(theirs);
  const now = performance.now();
  if (Math.max(oneEnd, otherEnd) < now + TOLERANCE_MS) return undefined;
  if (other === undefined) return 'missing in the target';
  if (one === undefined) return ONLY_IN_TARGET;
  if (one !== other) return 'with another value in the target';
  const isFar = (end: Deadline): boolean => end !== NEVER && end > 2 ** 51;
  const isClose = Math.abs(oneEnd - otherEnd) < TOLERANCE_MS || (isFar(oneEnd) && isFar(otherEnd));
  return oneEnd === otherEnd || isClose ? undefined : 'with another expiry in the target';
}

/**
 * Returns a hash of the value, and its deadline. The hash is the same for all encodings of a value,
 * and depends on the order of the members only for a list.
 */
async function digestOf({ value, deadline }: Entry): Promise<[string | undefined, Deadline]> {
  if (value instanceof Refused) throw value;
  if (value === undefined) return [undefined, 0];
  let sum = 0n;
  let place = 0;
  const take = async (writes: readonly Write[]): Promise<void> => {
    for (const write of writes) {
      for (const item of itemsOf(write)) {
        const hash = createHash('sha256').update(`${write[0]} ${write[0] === 'RPUSH' && place++}`);
        for (const word of item) hash.update(` ${word.length} ${word}`, 'latin1');
        sum += hash.digest().readBigUInt64LE();
      }
    }
  };
  const parts = typeof value === 'string' ? partsIn(encodedIn(value), deadline) : value;
  const end =
    typeof parts === 'function' ? await parts(take) : await take([parts]).then(() => deadline);
  return [`${sum}`, end];
}

/**
 * Splits a write into the items that are compared. It leaves out idle times, and the counters of
 * streams that Redis 6 lacks.
 */
function itemsOf([name, ...words]: Write): string[][] {
  if (name === 'RPUSH' || name === 'SADD') return words.map((word) => [word]);
  if (PAIRS.includes(name)) {
    const first = (word: string): string =>
      name === 'ZADD' ? `${Number(word.replace('inf', 'Infinity'))}` : word;
    return words.flatMap((word, at) => (at % 2 === 0 ? [[first(word), words[at + 1]!]] : []));
  }
  if (name === 'XCLAIM') return [words.toSpliced(4, 2)];
  if (name === 'XGROUP CREATE') return [words.slice(0, 2)];
  return [name === 'XSETID' ? words.slice(0, 1) : words];
}
