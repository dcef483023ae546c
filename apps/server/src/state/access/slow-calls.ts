import { toBytes } from '@dle/common';
import { type ClientRequest, readKeys, readTransactions, type Transaction } from '@dle/protocol';
import { QueueKeys } from '@dle/protocol/internal';
import type { SlowLog } from '@dle/redis';
import type { Caller } from './access.js';

/** The slow log shows at most this many operations of a transaction. */
const MAX_OPERATIONS = 15;

/** Adds a call of a native client to the slow log if it was slow. Values are left out. */
export function noteIfSlow(
  slowLog: SlowLog,
  ms: number,
  caller: Caller,
  call: ClientRequest | Transaction,
): void {
  if (!slowLog.isSlow(ms)) return;
  slowLog.add(ms, wordsOf(call), sourceOf(caller));
}

export function sourceOf(caller: Caller): Parameters<SlowLog['add']>[2] {
  return { address: caller.address, name: '', token: caller.tokenId };
}

/** Returns the first key of a request, or the beginning of its range. */
export function firstKeyOf(request: ClientRequest): Uint8Array | undefined {
  if (request.op === 'put') {
    const { puts } = request;
    if (puts.count === 0) return undefined;
    const start = puts.payloadAt(0);
    return puts.bytes.subarray(start, start + puts.keyLengthAt(0));
  }
  try {
    if (request.op === 'read') return readKeys(request.raw)[0];
    if (request.op !== 'txn') return keyOf(request)[0];
    const { whenMet, otherwise, conditions } = readTransactions(request.raw)[0]!;
    return [...whenMet, ...otherwise, ...conditions].flatMap(keyOf)[0];
  } catch {
    // The client gets the error for its invalid request.
    return undefined;
  }
}

function wordsOf(call: ClientRequest | Transaction): Uint8Array[] {
  if (!('op' in call)) {
    const operations = [...call.whenMet, ...call.otherwise].slice(0, MAX_OPERATIONS);
    return [toBytes('dle.txn'), ...operations.flatMap((one) => [toBytes(one.type), ...keyOf(one)])];
  }
  const key = firstKeyOf(call);
  return [toBytes(`dle.${call.op}`), ...(key === undefined ? [] : [key])];
}

function keyOf(part: object): Uint8Array[] {
  const { key, from, range, queue } = part as {
    key?: unknown;
    from?: unknown;
    range?: { gte: Uint8Array };
    queue?: string;
  };
  if (queue) return [toBytes(new QueueKeys(queue).start)];
  const first = key ?? range?.gte ?? ('to' in part ? from : undefined);
  return first instanceof Uint8Array ? [first] : [];
}
