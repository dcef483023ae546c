import { memoryScale } from '@dle/common/internal';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';

/**
 * The sizes at which a node takes another path to the same result. Real data seldom reaches them,
 * so the simulation makes each of them tiny in some seeds. A limit, above which a request is
 * refused, does not belong here.
 */
export class Thresholds {
  // Redis calls between members

  /** Larger commands and replies travel as a chunked transfer, in chunks of this size. */
  transferChunkBytes: number = 4 * 1024 * 1024;
  /** Encoding a call of this size can take long, if its words are short. */
  largeCallBytes: number = 256 * 1024;
  /** Group commit adds no further write to a batch that has this many steps. */
  groupCommitSteps = 256;
  /** Group commit adds no further write to a batch of this size. */
  groupCommitBytes: number = 256 * 1024;
  /**
   * After a batch of at least this many writes, group commit delays the next batch until the
   * replies have arrived and those clients can write again.
   */
  crowdWrites = 4;
  /** `KEYS` reads pages of this size. A page has at most 4,700 keys. */
  listingPageBytes: number = 64 * 1024;
  /** A message with subscriber counts holds about this many bytes of channel names. */
  subscriberPartBytes: number = 64 * 1024;

  // Redis steps

  /** No further step joins an entry that already changes this many bytes. */
  entryBytes: number = 1024 * 1024;
  /** No further step joins an entry that already changes this many keys. */
  entryKeys: number = MAX_CALL_KEYS / 2;
  /**
   * No further write joins a call whose replies have this size, because its slot must store them.
   */
  earlierReplyBytes: number = 1024 * 1024;
  /** After this much work (see `WorkMeter`), a step is timed, and a read continues in slices. */
  untimedWork: number = 2 * 1024 * 1024;
  /** A request verifies a larger value only once, and copies only the parts that it needs. */
  largeValueBytes: number = 16 * 1024;
  /** A request keeps about this many collections as objects. Each takes more than a kilobyte. */
  openCollections = 4_096;
  /** A request caches this many keys that it has looked up and not changed. */
  foundKeys = 1_024;
  /** A request keeps this many changes as objects, and packs further ones into a buffer. */
  changeObjects = 4_096;
  /**
   * The buffer of packed changes is compacted when its removed changes take more than this size,
   * and more than the remaining changes.
   */
  removedChangeBytes: number = 32 * 1024 * 1024;

  // Pages

  /**
   * A string up to this size is rewritten whole for each change. A longer one can become the base
   * of a paged string.
   */
  plainStringBytes: number = 16 * 1024;
  /** A new expiry rewrites a string up to this size. A longer one becomes a base. */
  rewrittenStringBytes = 1_024;
  /** The page size of a new string. Smaller pages save bytes in the log, and cost more records. */
  stringPageBytes = 512;
  /** The page size of a new collection. */
  collectionPageBytes = 512;
  /**
   * A collection that has never had more pages than this is deleted with its pages in one entry.
   */
  fewPages = 32;
  /** An entry with this many records leaves the deletion of further pages to `PageSweeper`. */
  manyRecords = 10_000;
  /** One entry of `PageSweeper` deletes this many records, or more while clients add more. */
  sweptRecords = 1_000;

  // All writes

  /** From this size on, `LargeWrites` paces a write. A client's batch of small puts is smaller. */
  largeWriteBytes: number = 20 * 1024;
  /** The smallest window keeps a slow machine busy: one write of 1 MiB, or 22 of 64 KiB. */
  minWindowBytes: number = 1_408 * 1024;
  /** The largest window is what the leader sends to a follower without an acknowledgement. */
  maxWindowBytes: number = 16 * 1024 * 1024;
  /** The leader forgets all writers when it knows this many, and begins a new era. */
  orderedWriters = 65_536;
  /** The leader ends the oldest write sessions above this number. */
  writeSessions = 20_000;
  /** A longer outcome of a transaction is stored beside its slot, as an overflow. */
  keptOutcomeBytes = 1_024;
  /** A batch with this many entries accepts no further write. */
  batchEntries = 2_048;
  /** A batch of this size accepts no further write. */
  batchBytes: number = 1024 * 1024;
  /**
   * The leader evaluates no further write while uncommitted entries and their replies have this
   * size. A member gets no further large reply while so much waits for it.
   */
  unansweredBytes: number = memoryScale.ofBuffers(64 * 1024 * 1024);
  /** The leader lists this many keys of the store at a time. */
  listedKeys = 1_024;
  /** One entry deletes at most this many expired keys. Millions may expire in the same second. */
  expiredKeys = 500;
  /** One entry moves at most this many jobs. */
  movedJobs = 500;

  // Reads

  /** A follower has at most this many reads in progress at the leader, and serves further ones. */
  forwardedReads = 64;

  // Cold records

  /**
   * After this many waits for cold records, a request reads them on the main thread, and blocks.
   */
  diskRounds = 200;
  /** The first rehearsal of a request ends after this much work. */
  rehearsalWork: number = 4 * 1024 * 1024;

  // Changes

  /** The feed reads about this many bytes of entries at once. This takes a few milliseconds. */
  feedReadBytes: number = 512 * 1024;
  /** The answer to a watch has at most this size. A single larger revision is sent whole. */
  watchAnswerBytes: number = 1024 * 1024;
}

/** Only simulations and tests change these values, while no node of the process runs. */
export const thresholds: Thresholds = new Thresholds();
