/** Tools for the other packages of this repository. They may change in any release. */

export { ADMIN_ROLE, UNKNOWN_ACTION } from './access.js';
export { checkChangedOnce } from './changed-once.js';
export { type CountPage, countRequest, countResult, parseCountPage } from './counts.js';
export { keepCursorRequest } from './dumps.js';
export { UNKNOWN_FIELD } from './field-reader.js';
export { LOCKS_PER_PAGE } from './held-locks.js';
export { writeNumber, writeUint32 } from './integers.js';
export { notAValue, withLabel } from './labels.js';
export {
  FIRST_CLUSTER_VERSION,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  MAX_NODE_ID,
  MAX_OWNED_KEY_BYTES,
  MAX_SESSION_TTL_MS,
  MAX_SLOTS,
  MAX_TTL_MS,
  MAX_WAIT_MS,
  MAX_WRITE_SLOTS,
  MIN_SESSION_TTL_MS,
  NEWEST_CLUSTER_VERSION,
  SESSION_ID_BYTES,
  WRITE_SESSIONS_VERSION,
} from './limits.js';
export {
  DEGRADED_NOTICE,
  LEADER_HINT,
  UNKNOWN_CONDITION,
  UNKNOWN_LIFETIME,
  UNKNOWN_OP,
  UNKNOWN_OPERATION,
} from './message.js';
export { orderStateIn, outOfOrder } from './order.js';
export { lacksResults } from './outcomes.js';
export { checkKeyLength, checkValueLength } from './payload.js';
export { MAX_PUTS, PutsEncoder, putBytes } from './puts.js';
export {
  CURRENT_WORKER,
  decodeJob,
  doneUntil,
  encodeJob,
  freeAtIn,
  idOf,
  isPosition,
  JOB_STATES,
  type JobRecord,
  MAX_PRIORITY,
  positionIn,
  QUEUES,
  QueueKeys,
  serialIn,
  serialOf,
  sortable,
  stalledJob,
  WORKER,
} from './queues.js';
export { isLeadersRead, READ_LEVELS, tooManyBytes } from './reads.js';
export { withOrder } from './requests.js';
export {
  HOLDER_MARK,
  isWriteSession,
  WRITE_SESSION_TTL_MS,
  writeSessionId,
} from './session-calls.js';
export { MAX_HOLDER_BYTES, readLock } from './sessions.js';
export { spareVoters } from './status.js';
export { encodedPutRequest, encodePutIndexes, indexOfPut, readPutIndexes } from './writes.js';
