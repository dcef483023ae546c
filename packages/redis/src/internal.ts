/** Tools for the other packages of this repository. They may change in any release. */
export type { Backend, Cover, CoveredPops, DatabaseSize, Receipt, TopicKind } from './backend.js';
export { Page as CollectionPage } from './collections/page.js';
export type { ReadAhead, Subtree } from './collections/pages.js';
export { copyReadable, isWhole } from './collections/salvage.js';
export { summaryOf } from './collections/summary.js';
export { keysOf } from './commands/command-keys.js';
export { giveBackOf, isPop, mayCover } from './commands/give-back.js';
export { matchesGlob } from './commands/glob.js';
export { isListing, type KeyListing, listingOf } from './commands/key-listing.js';
export { isFlush } from './commands/keys.js';
export { readInSlices } from './commands/read-in-slices.js';
export { Removals } from './commands/removals.js';
export {
  hasBlocked,
  hasScript,
  isOnMembers,
  isOnPart,
  isReadOnly,
  isShort,
  isUnbounded,
  KEY_COMMANDS,
  keysToRead,
  runStep,
  visitKeys,
} from './commands/run-step.js';
export { copyBytes } from './copy-bytes.js';
export type { Keyspace } from './keyspace.js';
export { isNativeKey, keysReadFor } from './native-keys.js';
export { CLIENT_LEFT, drops, isDropped, STALE_MS, TWO_LEADERS } from './port/dropped.js';
export { nodeInNumbers } from './port/node-numbers.js';
export type { PeerRequestName } from './port/peer-request-words.js';
export { SubscriberCounts } from './port/pubsub/subscriber-counts.js';
export { MAX_COMMAND_BYTES } from './protocol/command-limit.js';
export { failureOf, isRetryableReply } from './protocol/errors.js';
export { VERSION as REDIS_VERSION } from './protocol/redis-version.js';
export { isError, isNull, MAX_REPLY_BYTES } from './protocol/replies.js';
export { checkReplyFits } from './protocol/reply-limits.js';
export { withRest } from './protocol/reply-rest.js';
export { contentOf, splitArray } from './protocol/split-array.js';
export { decodeWords, encodeWords } from './protocol/steps.js';
export { Checksum } from './rdb/checksum.js';
export { CODES, RdbError } from './rdb/format.js';
export { Input, type Reading } from './rdb/input.js';
export { int64Text, lengthText, stringText } from './rdb/output.js';
export { encodingOf, type Visitor } from './rdb/read-value.js';
export { preloadLua } from './scripts/engine.js';
export { storedSize } from './stored-size.js';
export type { Ranges } from './strings/content.js';
export { decodeHead, encodeHead, type StringHead } from './strings/head.js';
export { Page as StringPage } from './strings/page.js';
export { PagedString, recordOfPage, type StringHost } from './strings/paged-string.js';
export { UnreadString } from './strings/unread-string.js';
export { Thresholds, thresholds } from './thresholds.js';
