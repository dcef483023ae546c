import { toBytes } from '@dle/common';
import type { ClientRequest, Transaction } from '@dle/protocol';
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
  slowLog.add(ms, wordsOf(call), { address: caller.address, name: '', token: caller.tokenId });
}

function wordsOf(call: ClientRequest | Transaction): Uint8Array[] {
  if (!('op' in call)) {
    const operations = [...call.whenMet, ...call.otherwise].slice(0, MAX_OPERATIONS);
    return [toBytes('dle.txn'), ...operations.flatMap((one) => [toBytes(one.type), ...keyOf(one)])];
  }
  if (call.op !== 'put' || call.puts.count === 0)
    return [toBytes(`dle.${call.op}`), ...keyOf(call)];
  const { puts } = call;
  const start = puts.payloadAt(0);
  return [toBytes('dle.put'), puts.bytes.subarray(start, start + puts.keyLengthAt(0))];
}

function keyOf(part: object): Uint8Array[] {
  const { key, range } = part as { key?: unknown; range?: { gte: Uint8Array } };
  const first = key ?? range?.gte;
  return first instanceof Uint8Array ? [first] : [];
}
