import { DleError, isDleError } from '@dle/common';
import type { Condition, KeyBounds, KeyEntry } from '@dle/protocol';
import { boundsOf } from '../base/key-range.js';
import { type Written, writtenWith } from '../base/written.js';
import type { Calls } from '../transport/calls.js';
import { readRange } from './ranges.js';

/** The maximum number of keys, and of their bytes, that one step of `deleteInParts` deletes. */
const PART_KEYS = 1_000;
const PART_BYTES: number = 1024 * 1024;

/** The progress of `deleteRange` with `inParts`. */
export interface DeleteProgress {
  /** Number of keys that are deleted so far. */
  readonly deleted: number;
}

export interface PartsOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly onProgress: ((progress: DeleteProgress) => void) | undefined;
  /** Called once the starting revision is known. Keys written after that are not deleted. */
  readonly onBegun: () => void;
  /**
   * Deletes `keys` in one step if all conditions are met. Returns the revision, or undefined if a
   * key has changed.
   */
  readonly deleteKeys: (
    keys: readonly Uint8Array[],
    conditions: readonly Condition[],
  ) => Promise<number | undefined>;
}

/**
 * Deletes the keys of a range in several steps. It deletes only what was in the range when it
 * began: a key that is written meanwhile stays.
 *
 * @throws DleError of the step that has failed; `details.deleted` is the number of keys that are
 *   deleted
 */
export async function deleteInParts(
  calls: Calls,
  { gte, lt }: KeyBounds,
  { deleteKeys, onBegun, onProgress, ...limits }: PartsOptions,
): Promise<Written & DeleteProgress> {
  let from: Uint8Array | undefined = gte;
  let began: number | undefined;
  let revision = 0;
  let deleted = 0;
  try {
    while (from !== undefined) {
      const found = await nextEntries(calls, { gte: from, lt }, limits);
      if (found.length === 0) break;
      if (began === undefined) onBegun();
      began ??= found[0]!.asOf;
      const old = found.filter((entry) => entry.revision <= began!);
      const keys = old.map(({ key }) => key);
      const conditions = old.map(({ key, revision: expected }) => {
        return { type: 'revision', key, revision: expected } as const;
      });
      const done = keys.length === 0 ? revision : await deleteKeys(keys, conditions);
      // One of the keys was written meanwhile. The step is repeated, and then leaves that key out.
      if (done === undefined) continue;
      revision = done;
      deleted += keys.length;
      onProgress?.({ deleted });
      from = boundsOf({ key: found.at(-1)!.key }, 'deleteRange').lt;
    }
  } catch (thrown) {
    throw afterDeletes(thrown, deleted, 'keys');
  }
  return writtenWith(revision, { deleted });
}

async function nextEntries(
  calls: Calls,
  bounds: KeyBounds,
  limits: Pick<PartsOptions, 'timeoutMs' | 'signal'>,
): Promise<KeyEntry[]> {
  const { signal, timeoutMs } = limits;
  const given = signal === undefined ? { timeoutMs } : { timeoutMs, signal };
  const found: KeyEntry[] = [];
  let bytes = 0;
  for await (const entry of readRange(calls, bounds, {
    limit: PART_KEYS,
    keysOnly: true,
    ...given,
  })) {
    found.push(entry);
    bytes += entry.key.length;
    if (bytes >= PART_BYTES) break;
  }
  return found;
}

/** Returns the error of a call that deletes in steps. After the first, the call has had an effect. */
export function afterDeletes(cause: unknown, deleted: number, what: string): unknown {
  if (deleted === 0 || !isDleError(cause)) return cause;
  const message = `${deleted} ${what} are deleted, and the others are not: ${cause.message}`;
  const details = { ...cause.details, deleted };
  const { code, retryable } = cause;
  return new DleError(code, message, { cause, retryable, details, effect: 'unknown' });
}
