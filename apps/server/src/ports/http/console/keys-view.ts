import type { Client } from '@dle/client';
import { type Clock, isDleError, toBytes } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { KeyChangesView, KeyChangeView, ValueView, WrittenView } from '@dle/console/internal';
import type { FoundEntry } from '@dle/protocol';
import { collectionType } from './collection-view.js';
import { matches, patternIn } from './key-list.js';
import type { KeyReader } from './key-reader.js';
import { bufferOf, fieldsIn, hexIn, invalid, type Query, SHOWN_BYTES, toHex } from './query.js';

/** How much of each changed value it shows. */
const PREVIEW_BYTES = 200;
/** Maximum number of changes in one answer. */
const MAX_CHANGES = 200;

/** How long one request may search the log, in milliseconds. What it has not read is left out. */
export const SEARCH_MS = 3_000;

/** Returns the start of a value, unless the console already has it in the revision `known`. */
export async function viewValue(reader: KeyReader, query: Query): Promise<ValueView> {
  const { client } = reader;
  const key = hexIn(query, 'key');
  const known = Number(query.get('known'));
  // Check the revision first, so that a large value is not read again at each refresh.
  for await (const { revision } of client.range({ key }, { keysOnly: true })) {
    if (revision === known) return { revision };
  }
  const { value, revision, ttlMs, isLabel } = await shownEntry(client, key);
  if (value === undefined) return { revision };
  const start = value.subarray(0, SHOWN_BYTES).toBase64();
  const expiresAt = ttlMs === undefined ? undefined : timeOfDay() + ttlMs;
  const collection = isLabel ? await collectionType(reader, key) : undefined;
  return { revision, value: { bytes: value.length, start, expiresAt, ttlMs, collection } };
}

/** Reads a key. The console shows a label in place of the value. */
async function shownEntry(
  client: Client,
  key: Uint8Array,
): Promise<FoundEntry & { readonly isLabel?: true }> {
  try {
    return await client.entry(key);
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_WRONG_TYPE')) throw thrown;
    const { label, revision, ttlMs } = thrown.details as {
      label: string;
      revision: number;
      ttlMs?: number;
    };
    return { value: toBytes(label), revision, ttlMs, isLabel: true };
  }
}

export async function readValue(client: Client, query: Query): Promise<Uint8Array> {
  const value = await client.get(hexIn(query, 'key'));
  if (value === undefined) throw invalid('the key does not exist');
  return value;
}

/**
 * Returns the changes after the revision `after`, or none yet if there is no `after`. `applied` is
 * the newest revision that this node knows.
 */
export async function listChanges(
  { client, clock }: { readonly client: Pick<Client, 'watch'>; readonly clock: Clock },
  query: Query,
  applied: number,
): Promise<KeyChangesView> {
  const after = query.has('after') ? Number(query.get('after')) : applied;
  if (after >= applied) return { revision: after, changes: [], hasGap: false };
  const prefix = hexIn(query, 'prefix');
  const pattern = patternIn(query);
  const changes: KeyChangeView[] = [];
  let hasGap = false;
  const timeout = new AbortController();
  const { signal } = timeout;
  const cancelTimer = clock.setTimer(() => timeout.abort(), SEARCH_MS);
  /** Reads until `isEnough`, and returns the revision that it has reached. */
  const read = async (from: number, isEnough: () => boolean): Promise<number> => {
    for await (const event of client.watch({ prefix }, { after: from, until: applied, signal })) {
      const wanted = event.changes.filter(
        ({ key }) => pattern === undefined || matches(bufferOf(key), prefix.length, pattern),
      );
      if (wanted.length > MAX_CHANGES) hasGap = true;
      for (const change of wanted.slice(-MAX_CHANGES)) {
        const { key, label, revision } = change;
        const value = label === undefined ? change.value : toBytes(label);
        changes.push({
          key: toHex(key),
          revision,
          start: value && toHex(value.subarray(0, PREVIEW_BYTES)),
          bytes: value?.length,
        });
      }
      if (changes.splice(0, changes.length - MAX_CHANGES).length > 0) hasGap = true;
      if (isEnough()) return event.revision;
    }
    return applied;
  };
  try {
    const reached = await read(after, () => hasGap);
    // If there were too many changes, jump to the newest ones, because people want to see what is
    // being written now.
    if (reached < applied) await read(Math.max(reached, applied - MAX_CHANGES), () => false);
  } catch (thrown) {
    if (!signal.aborted && !isDleError(thrown, 'DLE_HISTORY_GONE')) throw thrown;
    hasGap = true;
  } finally {
    cancelTimer();
  }
  return { revision: applied, changes, hasGap: hasGap || signal.aborted };
}

/**
 * Stores a value, or deletes the key if `request` has none. Refuses to replace a value that is
 * newer than the one that the person has seen.
 */
export async function writeValue(reader: KeyReader, request: string): Promise<WrittenView> {
  const { client } = reader;
  const { key, value, revision: ifRevision } = fieldsIn(request);
  const isValid = typeof key === 'string' && typeof ifRevision === 'number';
  if (!isValid || !['string', 'undefined'].includes(typeof value)) {
    throw invalid('a write needs a key, a revision, and a text or nothing as its value');
  }
  const bytes = Buffer.from(key, 'hex');
  // If the key becomes a collection after this check, `ifRevision` fails. A new key needs no check.
  if (value !== undefined && ifRevision > 0 && (await collectionType(reader, bytes))) {
    throw invalid('this key is a Redis collection: change it with a Redis client');
  }
  const written =
    value === undefined
      ? await client.del(bytes, { ifRevision, exactlyOnce: true })
      : await client.put(bytes, `${value}`, { ifRevision, ttlMs: 'keep', exactlyOnce: true });
  return { revision: written.revision };
}
