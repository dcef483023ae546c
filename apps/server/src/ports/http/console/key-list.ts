/** Lists keys as a tree or by a pattern, and counts them. Each request does a bounded part. */
import { concatBytes, MAX_KEY_BYTES } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import type { KeysView, KeyView, SizesView, SizeView } from '@dle/console/internal';
import type { KeyReader } from './key-reader.js';
import { bufferOf, fromHex, hexIn, type Query, toHex } from './query.js';

const ROWS_PER_PAGE = 100;
/** The size of a page whose rows are sorted by size. */
const SIZED_PER_PAGE = 1_000;
const SEPARATORS = Buffer.from('/:');
/** After this time, a request begins no further read, in milliseconds. */
const WORK_MS = 1_500;
/** Maximum number of keys that one request compares with a pattern. */
const MAX_SEARCHED = 100_000;
/** Maximum number of keys that one request counts. */
const MAX_COUNTED = 20_000;
/** After values of this size, a request reads no further ones. */
const MAX_READ_BYTES: number = 16 * 1024 * 1024;
/** This many keys are described with one batch of commands. */
const DESCRIBED_AT_ONCE = 10;

/**
 * Returns a page of the keys that begin with `prefix`, after the key `after`. With `tree`, keys
 * with a further separator appear as their folder. With `match`, the parts of a pattern that follow
 * the prefix, only keys that match appear. With `sized`, a page is longer, and ends before the
 * first key whose size is unknown.
 */
export async function listKeys(reader: KeyReader, query: Query): Promise<KeysView> {
  const prefix = hexIn(query, 'prefix');
  const after = query.has('after') ? hexIn(query, 'after') : undefined;
  const pattern = patternIn(query);
  if (!query.has('tree')) return search(reader, prefix, [prefix], after, pattern ?? [Buffer.of()]);
  const granted = reader.grantedBelow(prefix);
  if (granted !== undefined && pattern === undefined) {
    return { keys: [], folders: granted.map(toHex), hasMore: false, isLimited: true };
  }
  const isSized = query.has('sized');
  const found =
    pattern === undefined
      ? await listLevel(reader, prefix, after, isSized ? SIZED_PER_PAGE : ROWS_PER_PAGE)
      : await search(reader, prefix, granted ?? [prefix], after, pattern);
  const keys = await describe(reader, found.keys);
  const view = { ...found, ...(granted && { isLimited: true }) };
  if (!isSized || keys.length === 0 || keys.length === found.keys.length)
    return { ...view, keys: [...keys, ...found.keys.slice(keys.length)] };
  const last = keys.at(-1)!.key;
  const folders = (found.folders ?? []).filter((folder) => folder < last);
  return { keys, folders, hasMore: true, last };
}

/** Returns the parts of the pattern that follow the prefix, if the request has a pattern. */
export function patternIn(query: Query): Buffer[] | undefined {
  return query
    .get('match')
    ?.split(',')
    .map((part) => fromHex(part, 'match'));
}

/**
 * Lists the keys and folders directly below `prefix`. It skips the keys in each folder, so its time
 * does not depend on their number.
 */
async function listLevel(
  { client, clock }: KeyReader,
  prefix: Buffer,
  after: Buffer | undefined,
  rows: number,
): Promise<KeysView> {
  const [keys, folders]: [KeyView[], string[]] = [[], []];
  const [lt, until] = [prefixEnd(prefix), clock.now() + WORK_MS];
  const behind = (key: Buffer): Uint8Array | undefined => {
    const folder = folderOf(key, prefix);
    return folder === undefined ? successorOf(key) : prefixEnd(folder);
  };
  let last = after;
  const page = (hasMore: boolean): KeysView => ({
    keys,
    folders,
    hasMore,
    last: last && toHex(last),
  });
  for (let gte = after === undefined ? prefix : behind(after); gte !== undefined;) {
    let count = 0;
    const options = { keysOnly: true, limit: ROWS_PER_PAGE + 1 };
    for await (const entry of client.range({ gte, lt }, options)) {
      count++;
      const key = bufferOf(entry.key);
      const folder = folderOf(key, prefix);
      if (folder !== undefined && last?.equals(folder)) continue;
      if (keys.length + folders.length === rows) return page(true);
      if (folder !== undefined) folders.push(toHex(folder));
      else keys.push({ key: toHex(key), revision: entry.revision });
      last = Buffer.from(folder ?? key);
    }
    if (count < options.limit) break;
    if (clock.now() > until) return page(true);
    gte = behind(last!);
  }
  return page(false);
}

/** Returns the start of a key up to the first separator after the prefix, if it has one. */
function folderOf(key: Buffer, prefix: Buffer): Buffer | undefined {
  for (let at = prefix.length; at < key.length; at++) {
    if (key[at] === SEPARATORS[0] || key[at] === SEPARATORS[1]) return key.subarray(0, at + 1);
  }
  return undefined;
}

/** Returns the lowest key after `key`, if there is one. */
function successorOf(key: Uint8Array): Uint8Array | undefined {
  return key.length < MAX_KEY_BYTES ? concatBytes([key, Buffer.of(0)]) : prefixEnd(key);
}

/** `within`: the sorted prefixes to search, which all begin with `prefix`. */
async function search(
  { client, clock }: KeyReader,
  prefix: Buffer,
  within: readonly Buffer[],
  after: Buffer | undefined,
  pattern: readonly Buffer[],
): Promise<KeysView> {
  const keys: KeyView[] = [];
  const until = clock.now() + WORK_MS;
  const matchesAll = pattern.every(({ length }) => length === 0);
  const limit = matchesAll ? ROWS_PER_PAGE + 1 : MAX_SEARCHED;
  let searched = 0;
  for (const part of within) {
    const range = { prefix: part, gt: after };
    for await (const { key, revision } of client.range(range, { keysOnly: true, limit })) {
      if (matches(bufferOf(key), prefix.length, pattern)) {
        if (keys.length === ROWS_PER_PAGE) return { keys, hasMore: true };
        keys.push({ key: toHex(key), revision });
      }
      if (++searched === limit || (searched % 1_000 === 0 && clock.now() > until)) {
        return { keys, hasMore: true, last: toHex(key) };
      }
    }
  }
  return { keys, hasMore: false };
}

/**
 * Whether a key matches a pattern: from `start` on, it contains the `parts` in order, with any
 * bytes before each, and ends with the last one.
 */
export function matches(key: Buffer, start: number, parts: readonly Buffer[]): boolean {
  let at = start;
  for (let place = 0; place < parts.length - 1; place++) {
    const found = key.indexOf(parts[place]!, at);
    if (found < 0) return false;
    at = found + parts[place]!.length;
  }
  const end = parts.at(-1)!;
  return key.length - end.length >= at && end.equals(key.subarray(key.length - end.length));
}

/**
 * Returns the keys with their types, sizes and remaining times. That reads the values, so it
 * returns only the first keys if they are large.
 */
async function describe({ redis, clock }: KeyReader, keys: readonly KeyView[]): Promise<KeyView[]> {
  const described: KeyView[] = [];
  const until = clock.now() + WORK_MS;
  let read = 0;
  try {
    while (described.length < keys.length && read < MAX_READ_BYTES && clock.now() < until) {
      const some = keys.slice(described.length, described.length + DESCRIBED_AT_ONCE);
      const names = some.map(({ key }) => Buffer.from(key, 'hex'));
      const types = (await redis(names.map((name) => ['TYPE', name]))).map(String);
      const replies = await redis(
        names.flatMap((name, at) => [
          types[at] === 'string' ? ['STRLEN', name] : ['MEMORY', 'USAGE', name],
          ['PTTL', name],
        ]),
      );
      for (const [at, key] of some.entries()) {
        const [bytes = 0, ttlMs] = replies.slice(2 * at) as (number | undefined)[];
        const type = types[at] as KeyView['type'] | 'none';
        if (type === 'string') read += bytes;
        const facts = type === 'none' ? {} : { type, bytes, ttlMs: ttlMs! < 0 ? undefined : ttlMs };
        described.push({ ...key, ...facts });
      }
    }
  } catch (thrown) {
    // A key has got another type between the commands. The next refresh describes it.
    if (!`${thrown}`.includes('WRONGTYPE')) throw thrown;
  }
  return described;
}

/**
 * Counts the next keys that begin with `prefix`, after the key `after`. With the work that is left,
 * it begins the counts of the prefixes `also`.
 */
export async function measureKeys({ client, clock }: KeyReader, query: Query): Promise<SizesView> {
  const until = clock.now() + WORK_MS;
  let [left, isLate] = [MAX_COUNTED, false];
  const isEnough = (): boolean => {
    isLate = clock.now() > until;
    return isLate;
  };
  const measure = async (prefix: Buffer, gt?: Buffer): Promise<SizeView> => {
    const { keys, bytes, last } = await client.measure({ prefix, gt }, { limit: left, isEnough });
    left -= keys;
    return { keys, bytes, last: last && (isLate || left === 0) ? toHex(last) : undefined };
  };
  const after = query.has('after') ? hexIn(query, 'after') : undefined;
  const first = await measure(hexIn(query, 'prefix'), after);
  const also: SizeView[] = [];
  for (const prefix of query.getAll('also')) {
    if (left === 0 || isEnough()) break;
    also.push(await measure(fromHex(prefix, 'also')));
  }
  return { ...first, also };
}
