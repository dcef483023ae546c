export * from './access.js';
export * from './backups.js';
export { ByteReader } from './byte-reader.js';
export { ByteWriter } from './byte-writer.js';
export { checkChangedOnce } from './changed-once.js';
export * from './commands.js';
export * from './dumps.js';
export * from './held-locks.js';
export { writeUint32 } from './integers.js';
export * from './labels.js';
export * from './limits.js';
export * from './members.js';
export {
  DEGRADED_NOTICE,
  type Envelope,
  LEADER_HINT,
  type LeaderHint,
  UNKNOWN_CONDITION,
  UNKNOWN_OP,
  UNKNOWN_OPERATION,
} from './message.js';
export { type OrderMark, orderStateIn, outOfOrder } from './order.js';
export * from './outcomes.js';
export { checkPairs, type Pair, PairsWriter, pairBytes, readPairs } from './pairs.js';
export { parseRequest } from './parse-request.js';
export { checkKeyLength, checkValueLength, payloadChecksum } from './payload.js';
export { MAX_PUTS, newPut, type Put, type Puts, putBytes } from './puts.js';
export * from './queues.js';
export * from './ranges.js';
export * from './reads.js';
export * from './requests.js';
export * from './sessions.js';
export * from './status.js';
export * from './time.js';
export * from './transactions.js';
export * from './usage.js';
export * from './watches.js';
export * from './writes.js';
