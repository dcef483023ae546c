import { checkOptions, type StoredBytes } from '@dle/common';
import { type FoundEntry, parseReadResult, type ReadResult, readRequest } from '@dle/protocol';
import { isLeadersRead } from '@dle/protocol/internal';
import { copyBytes } from '../base/bytes.js';
import { type CallOptions, READ_OPTIONS, type ReadOptions } from '../base/client-options.js';
import type { Calls, Request } from '../transport/calls.js';

/** The value of a key with its revision. */
export interface Entry extends FoundEntry {
  /** Undefined if the key does not exist. */
  readonly value: StoredBytes | undefined;
  /** The revision at which the key was read. Later writes are not visible. */
  readonly asOf: number;
}

/** Returns a revision that includes every write that was acknowledged before this call. */
export async function readRevision(
  calls: Calls,
  name: string,
  options: CallOptions,
): Promise<number> {
  const request = { name, envelope: readRequest([], 'linearizable'), idempotent: true };
  return (await calls.askLeader(request, parseReadResult, options)).index;
}

export async function readEntry(
  calls: Calls,
  key: Uint8Array,
  options: ReadOptions | undefined,
): Promise<Entry> {
  return (await readEntries(calls, [key], options))[0]!;
}

/** Returns the entries of `keys` in the same order, all read at one revision. */
export async function readEntries(
  calls: Calls,
  keys: readonly Uint8Array[],
  options: ReadOptions | undefined,
): Promise<readonly Entry[]> {
  checkOptions(options, READ_OPTIONS, 'entry');
  const { level = 'linearizable' } = options ?? {};
  const parse: Request<ReadResult>['parse'] = ({ control, raw }, connection) => {
    const result = parseReadResult(control, raw, keys.length);
    if (isLeadersRead(level)) calls.components.pool.followLeader(connection, result.leader);
    return result;
  };
  const envelope = readRequest(keys, level);
  const request = { name: 'read', envelope, idempotent: true, route: calls.route(level), parse };
  const { timeoutMs, signal } = calls.limits(options);
  const ask = (own: AbortSignal | undefined) => calls.perform(request, { timeoutMs, signal: own });
  const files = calls.files(level, signal);
  const { index: asOf, entries } = await (files?.read({
    fromFiles: (reads) => reads.read(keys),
    fromNode: ask,
    lookups: keys.length,
    signal,
    starts: calls.components.readStarts,
  }) ?? ask(signal));
  const isAlone = entries.length === 1;
  return entries.map(({ value, revision, ttlMs }) => {
    const own = isAlone ? (value as StoredBytes | undefined) : value && copyBytes(value);
    return { value: own, revision, ttlMs, asOf };
  });
}
