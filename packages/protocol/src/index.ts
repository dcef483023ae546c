export {
  type AccessChange,
  type AccessList,
  type AccessPage,
  type AccessRequest,
  accessRequest,
  accessResult,
  type Grants,
  parseAccessChange,
  parseAccessList,
  type Role,
  type TokenInfo,
} from './access.js';
export {
  type BackupPart,
  type BackupRequest,
  backupRequest,
  backupResult,
  type NoteBackupRequest,
  noteBackupRequest,
  parseBackupPart,
} from './backups.js';
export { ByteReader } from './byte-reader.js';
export { ByteWriter } from './byte-writer.js';
export {
  type CommandsRequest,
  type CommandsResult,
  commandsRequest,
  commandsResult,
  type EarlierCall,
  type EventFlagsRequest,
  eventFlagsRequest,
  parseCommandsResult,
  type QuestionRequest,
  questionRequest,
} from './commands.js';
export {
  type DumpPage,
  dumpRequest,
  dumpResult,
  emptyResult,
  type Omitted,
  parseDumpPage,
  type ReleaseRequest,
  releaseRequest,
} from './dumps.js';
export {
  type LockStatus,
  type LocksRequest,
  type LocksResult,
  locksRequest,
  locksResult,
  parseLocksResult,
} from './held-locks.js';
export {
  type AddMemberRequest,
  addMemberRequest,
  type ChangeResult,
  changeResult,
  type FinishUpgradeRequest,
  finishUpgradeRequest,
  type MembershipRequest,
  type MembersNotice,
  membersNotice,
  type PromoteMemberRequest,
  parseChangeResult,
  parseMembersNotice,
  parseTransferResult,
  promoteMemberRequest,
  type RemoveMemberRequest,
  type ReplaceMemberRequest,
  removeMemberRequest,
  replaceMemberRequest,
  type TransferRequest,
  type TransferResult,
  transferRequest,
  transferResult,
} from './members.js';
export type { Envelope, LeaderHint } from './message.js';
export type { OrderMark } from './order.js';
export {
  type EncodedOutcome,
  encodeOutcome,
  type FailedCondition,
  type FoundEntry,
  type OperationResult,
  type Outcome,
  parseTransactionsResult,
  readFound,
  type TransactionsResult,
  transactionsResult,
  writeFound,
} from './outcomes.js';
export { type Pair, PairsWriter, readPairs } from './pairs.js';
export { parseRequest } from './parse-request.js';
export { payloadChecksum } from './payload.js';
export { newPut, type Put, type Puts } from './puts.js';
export type { JobState, QueueCounts } from './queues.js';
export {
  type KeyBounds,
  type KeyEntry,
  parseRangePage,
  RangeEntries,
  type RangePage,
  type RangeRequest,
  rangeRequest,
  rangeResult,
  readRangeEntries,
} from './ranges.js';
export {
  type GetRequest,
  type GetResult,
  getRequest,
  getResult,
  parseGetResult,
  parseReadResult,
  type ReadLevel,
  type ReadRequest,
  type ReadResult,
  readKeys,
  readRequest,
  readResult,
} from './reads.js';
export { type ClientRequest, forwardRequest, type LeaderRequest } from './requests.js';
export type { Repeatable, SessionCall } from './session-calls.js';
export {
  type KeepAliveRequest,
  keepAliveRequest,
  type LockCall,
  type LockRequest,
  type LockResult,
  lockRequest,
  lockResult,
  parseLockResult,
} from './sessions.js';
export {
  type MemberKind,
  type MemberStatus,
  type NodeRole,
  type NodeStatus,
  parseStatus,
  type RepairStatus,
  type SnapshotsStatus,
  type StatusRequest,
  statusRequest,
  type TransferStatus,
} from './status.js';
export { parseTimeResult, type TimeRequest, type TimeResult, timeResult } from './time.js';
export {
  type Condition,
  encodeTransactions,
  type Lifetime,
  type Operation,
  readTransactions,
  type Transaction,
  type TransactionsRequest,
  transactionsRequest,
  type WaitRequest,
  waitRequest,
} from './transactions.js';
export {
  type NodeUsage,
  parseUsage,
  type UsageMinute,
  type UsageRequest,
  usageRequest,
} from './usage.js';
export {
  parseWatchPage,
  type RevisionGroup,
  type WatchAnswer,
  type WatchPage,
  type WatchRequest,
  type WrittenChange,
  watchRequest,
  watchRequests,
  watchResult,
  writeChange,
} from './watches.js';
export {
  type DelRequest,
  type DelResult,
  delRequest,
  delResult,
  type PutRequest,
  type PutResult,
  parseDelResult,
  parsePutResult,
  putRequest,
  putResult,
} from './writes.js';
