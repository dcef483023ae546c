import type { StoredBytes } from '@dle/common';
import type { KeyEntry } from '@dle/protocol';
import type { CallOptions } from '../base/client-options.js';
import type { Test } from '../kv/txn.js';
import type { KvCalls } from '../kv-calls.js';
import type { LoggedGroup } from './applier.js';
import {
  baseOf,
  type Difference,
  decodeGroup,
  FORMAT,
  type Head,
  type MachineKeys,
  type Place,
  parseDifference,
  parseHead,
  parseSkips,
  placeOf,
  revisionOf,
  START,
} from './layout.js';
import { changedKeysError, stoppedError } from './replica-errors.js';

/** A replica that catches up holds up to this many bytes of the log in memory. */
const PAGE_BYTES: number = 4 * 1024 * 1024;
const PAGE_GROUPS = 5_000;

export interface LogState {
  readonly head: Head | undefined;
  /** Bytes of the log since the snapshot. */
  readonly unsaved: number;
  readonly difference: Difference | undefined;
  /** The commands that an operator has told all replicas to skip. */
  readonly skips: ReadonlyMap<Place, readonly number[]>;
  readonly asOf: number;
}

/**
 * The log of a machine in the cluster, from its creation until its keys are deleted or replaced.
 */
export class MachineLog {
  readonly keys: MachineKeys;
  /**
   * The revision of the key `id`. A log that is created again or loaded from a dump has another.
   */
  readonly id: number;
  /** The condition that the key `id` still has that revision. Every write includes it. */
  readonly isSame: Test;
  readonly #client: KvCalls;
  readonly #base: number;

  /** Creates the log if it does not exist. @throws DleError `DLE_COPY_STOPPED` */
  static async open(client: KvCalls, keys: MachineKeys, limits: CallOptions): Promise<MachineLog> {
    let id = await client.entry(keys.id, limits);
    if (id.value === undefined) {
      const isEmpty = { range: { prefix: keys.prefix }, absent: true } as const;
      // `FLUSHDB` recognizes a machine by these two keys.
      const first = [
        { put: keys.id, value: FORMAT },
        { put: keys.unsaved, value: '0' },
      ];
      await client.txn({ if: [isEmpty], do: first }, limits);
      id = await client.entry(keys.id, limits);
    }
    if (id.value === undefined) {
      throw stoppedError('keys', `${keys.id} is missing, but other keys have its prefix`);
    }
    if (String(id.value) !== FORMAT) {
      throw stoppedError('version', `${keys.id} names a format that needs a newer release of dle`);
    }
    const last = await lastEntry(client, keys, limits);
    if (last === undefined) return new MachineLog(client, keys, id.revision, 0);
    const place = keys.placeIn(last.key);
    const isLoaded = place !== placeOf(baseOf(place), last.revision);
    // An older dump was loaded over the log, so commands in between may be missing.
    if (!isLoaded && last.revision < id.revision) throw changedKeysError();
    return new MachineLog(client, keys, id.revision, isLoaded ? revisionOf(place) : baseOf(place));
  }

  private constructor(client: KvCalls, keys: MachineKeys, id: number, base: number) {
    this.keys = keys;
    this.id = id;
    this.isSame = { key: keys.id, revision: id };
    this.#client = client;
    this.#base = base;
  }

  /** Appends a group exactly once. Returns undefined if the log was deleted or replaced. */
  async append(
    value: Uint8Array,
    limits: CallOptions,
  ): Promise<{ place: Place; unsaved: number } | undefined> {
    const { keys, isSame } = this;
    const append = keys.appendTo(this.#base);
    const count = { increment: keys.unsaved, by: append.length + value.length };
    const txn = { if: [isSame], do: [{ append, value }, count] };
    const { succeeded, revision, results } = await this.#client.txn(txn, limits);
    return succeeded ? { place: this.placeAt(revision), unsaved: Number(results[1]) } : undefined;
  }

  /** Returns the place of a group that is appended at this revision of the cluster. */
  placeAt(revision: number): Place {
    return placeOf(this.#base, revision);
  }

  /** Returns the place of the last group. That group is never deleted. */
  async end(limits: CallOptions): Promise<Place> {
    const last = await lastEntry(this.#client, this.keys, limits);
    return last === undefined ? START : this.keys.placeIn(last.key);
  }

  /** @throws DleError `DLE_COPY_STOPPED` */
  async state(limits: CallOptions): Promise<LogState> {
    const { keys } = this;
    const [id, head, unsaved, differs, skip] = await this.#client.getMany(
      [keys.id, keys.head, keys.unsaved, keys.differs, keys.skip],
      limits,
    );
    if (id!.revision !== this.id) throw changedKeysError();
    return {
      head: parseHead(head!.value),
      unsaved: Number(unsaved!.value ?? 0),
      difference: parseDifference(differs!.value),
      skips: parseSkips(skip!.value),
      asOf: id!.asOf,
    };
  }

  /**
   * Reads the next page of groups. Groups that were deleted are silently missing: only the `floor`
   * of a later `state` reveals that.
   */
  async page(
    after: Place,
    limits: CallOptions,
  ): Promise<{ groups: LoggedGroup[]; isLast: boolean }> {
    const { keys } = this;
    const range = { gte: `${keys.log}${after}\0`, lt: keys.logEnd };
    const entries = this.#client.range(range, { ...limits, limit: PAGE_GROUPS });
    const groups: LoggedGroup[] = [];
    let bytes = 0;
    for await (const { key, value } of entries) {
      groups.push({ ...decodeGroup(value!), place: keys.placeIn(key) });
      bytes += value!.length;
      if (bytes >= PAGE_BYTES) break;
    }
    return { groups, isLast: bytes < PAGE_BYTES && groups.length < PAGE_GROUPS };
  }

  part(head: Head, number: number, limits: CallOptions): Promise<StoredBytes | undefined> {
    return this.#client.get(this.keys.part(head.id, number), limits);
  }
}

async function lastEntry(
  client: KvCalls,
  { log }: MachineKeys,
  limits: CallOptions,
): Promise<KeyEntry | undefined> {
  const options = { ...limits, reverse: true, limit: 1, keysOnly: true };
  for await (const entry of client.range({ prefix: log }, options)) return entry;
  return undefined;
}
