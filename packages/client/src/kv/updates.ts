import {
  type AsyncUpdater,
  DleError,
  isDleError,
  type OptionNames,
  StoredBytes,
} from '@dle/common';
import { bytesOf, valueAfterUpdate } from '@dle/common/internal';
import type { Bytes } from '../base/bytes.js';
import { CALL_OPTIONS } from '../base/client-options.js';
import { describeDuration } from '../base/duration.js';
import { checkGuarded } from '../base/guards.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import { type Written, writtenWith } from '../base/written.js';
import type { PutOptions } from '../sessions/write-options.js';
import type { Calls } from '../transport/calls.js';
import { readEntry } from './reads.js';
import type { UpdateOrder } from './update-order.js';
import type { Writes } from './writes.js';

/** Options of `update`. */
export type UpdateOptions = Omit<PutOptions, 'ifRevision' | 'ifExists' | 'exactlyOnce'>;

const OPTIONS: OptionNames<UpdateOptions> = {
  ttlMs: true,
  session: true,
  whileHeld: true,
  ...CALL_OPTIONS,
};

/** After a conflict, an update is retried for this many times its timeout. */
const PATIENCE = 3;

export type Change = AsyncUpdater<StoredBytes, Bytes>;

export interface UpdatesComponents {
  readonly calls: Calls;

  readonly writes: Writes;
  readonly turns: UpdateOrder;
}

/** Reads a value, changes it and writes it back with compare-and-swap. */
export class Updates {
  readonly #components: UpdatesComponents;

  constructor(components: UpdatesComponents) {
    this.#components = components;
  }

  /** See `Client.update`. */
  async update(
    key: Uint8Array,
    change: Change,
    options: UpdateOptions | undefined,
  ): Promise<Written & { value: StoredBytes | undefined }> {
    checkGuarded(options, OPTIONS, 'update');
    const { calls, turns } = this.#components;
    const { clock } = calls.components;
    const limits = calls.limits(options);
    const { signal } = limits;
    const patienceMs = PATIENCE * limits.timeoutMs;
    const turn = await turns.take(key, signal);
    try {
      let deadline: number | undefined;
      for (let attempts = 1; ; attempts++) {
        const result = await this.#attempt(key, change, attempts === 1, options);
        if (!isDleError(result)) return result;
        deadline ??= clock.now() + patienceMs;
        if (clock.now() >= deadline) throw tooManyConflicts(patienceMs, attempts, result);
        if (await turn.extend(limits)) continue;
        await backOff(calls.components, BACKOFFS.conflict, attempts, signal);
      }
    } finally {
      turn.end();
    }
  }

  /**
   * Returns the error if another client has changed the key meanwhile. Each request has the whole
   * timeout: with the rest of it, a write could be sent without time for its answer.
   */
  async #attempt(
    key: Uint8Array,
    change: Change,
    byLease: boolean,
    options: UpdateOptions = {},
  ): Promise<(Written & { value: StoredBytes | undefined }) | DleError> {
    const { calls, writes } = this.#components;
    const { ttlMs, session, ...common } = options;
    const { whileHeld: _, ...limits } = common;
    const level = byLease ? 'lease' : 'linearizable';
    // The first read may use the leader's lease, because the write checks the revision. If the
    // update ends without a write, `isCurrent` confirms the value with a linearizable read.
    const { value: before, revision } = await readEntry(calls, key, { ...limits, level });
    const isCurrent = async (): Promise<boolean> =>
      !byLease || (await readEntry(calls, key, limits)).revision === revision;
    let next: Bytes | undefined;
    try {
      next = valueAfterUpdate(await change(before), before !== undefined);
    } catch (thrown) {
      if (await isCurrent().catch(() => true)) throw thrown;
      return changedMeanwhile();
    }
    const value = next === undefined ? undefined : new StoredBytes(bytesOf(next, 'value'));
    if (value === undefined && before === undefined) {
      return (await isCurrent()) ? writtenWith(revision, { value }) : changedMeanwhile();
    }
    const checked = { ifRevision: revision, exactlyOnce: true };
    const lifetime = ttlMs === undefined && session === undefined ? { ttlMs: 'keep' as const } : {};
    try {
      const result =
        value === undefined
          ? await writes.del(key, { ...common, ...checked })
          : await writes.put(key, value, { ...options, ...lifetime, ...checked });
      return writtenWith(result.revision, { value });
    } catch (thrown) {
      if (isDleError(thrown, 'DLE_CONFLICT')) return thrown;
      throw thrown;
    }
  }
}

function changedMeanwhile(): DleError {
  return new DleError('DLE_CONFLICT', 'another client has changed the key during the update');
}

function tooManyConflicts(timeoutMs: number, attempts: number, cause: DleError): DleError {
  const message =
    `the update did not succeed within ${describeDuration(timeoutMs)}: ` +
    `other clients changed the key during each of ${attempts} attempts`;
  return new DleError('DLE_TIMEOUT', message, { cause, retryable: true });
}
