export {
  type Caller,
  type ChangedKey,
  type Command,
  DATABASES,
  type Endpoint,
  type Following,
  type KeyChange,
  type Master,
  type Protocol,
  type QueuedCall,
  REPORTS_CALLS,
  REPORTS_EXPIRY,
  REPORTS_KEYS,
  type ReplyRest,
  type RunOptions,
  type Step,
  type TopicKind,
  type Watch,
} from './backend.js';
export { Collection, type CollectionType, type HeadSummary } from './collections/collection.js';
export type { CollectionHost } from './collections/pages.js';
export type { CollectionStore, StoredString, StringStore } from './keyspace.js';
export type { MinimalBackend as Backend } from './minimal-backend.js';
export {
  type MinimalKeyspace as Keyspace,
  runStepWithDefaults as runStep,
} from './minimal-keyspace.js';
export { type SlowCall, SlowLog } from './port/admin/slow-log.js';
export type { PortSocket } from './port/connection/port-socket.js';
export type {
  CommandKind,
  ConnectionMemory,
  HostedConnection,
  Outcome,
  PortHost,
} from './port/host.js';
export { RedisPort, type RedisPortOptions } from './port/redis-port.js';
export { errorReply } from './protocol/errors.js';
export { StepMessages } from './protocol/messages.js';
export { abortedReply, MAX_RUN_BYTES } from './protocol/replies.js';
export { decodeSteps, encodeSteps } from './protocol/steps.js';
