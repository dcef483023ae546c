import { MAX_CALL_KEYS } from '@dle/protocol';

/**
 * The sizes at which a node takes another path to the same result. Real data seldom reaches them,
 * so the simulation makes each of them tiny in some seeds. A limit, above which a request is
 * refused, does not belong here.
 */
export class Thresholds {
  // Redis calls between members

  /** Larger commands and replies travel as a parcel, in parts of this size. */
  parcelPartBytes: number = 4 * 1024 * 1024;
  /** Encoding a call of this size can take long, if its words are short. */
  largeCallBytes: number = 256 * 1024;
  /** A group of writes gets no further write when it has so many steps. */
  groupSteps = 256;
  /** The same for its size. */
  groupBytes: number = 256 * 1024;
  /** The next group waits for one with so many writes: for its replies, and then for its clients. */
  crowdWrites = 4;
  /** `KEYS` reads pages of this size. A page has at most 4,700 keys. */
  listingPageBytes: number = 64 * 1024;
  /** A request with numbers of subscribers has names of about this size. */
  subscriberPartBytes: number = 64 * 1024;

  // Redis steps

  /** An entry gets no further step when it changes so many bytes. */
  entryBytes: number = 1024 * 1024;
  /** The same for its keys. */
  entryKeys: number = MAX_CALL_KEYS / 2;
  /** No further write joins replies of this size, because the slot would have to store them. */
  earlierReplyBytes: number = 1024 * 1024;
  /** From this much work on, the time of a step counts, and a read continues in slices. */
  untimedWork: number = 2 * 1024 * 1024;
  /** A request reads a larger value only once, because each read verifies its checksum. */
  largeValueBytes: number = 16 * 1024;
  /** A request keeps about so many collections as objects. Each takes more than a kilobyte. */
  openCollections = 4_096;
  /** A request remembers so many other keys that it has looked up. */
  foundKeys = 1_024;
  /** So many changes of a request stay objects, and further ones are packed. */
  changeObjects = 4_096;
  /** Removed changes are dropped when they take more than this, and more than the others. */
  removedChangeBytes: number = 32 * 1024 * 1024;

  // Pages

  /** A string up to this size is written whole for each change. Only a longer one can be a base. */
  plainStringBytes: number = 16 * 1024;
  /** The page size of a new string. Smaller pages save bytes in the log, and cost more records. */
  stringPageBytes = 512;
  /** The same for collections. */
  collectionPageBytes = 512;
  /** The entry that deletes a collection deletes its pages too if it has never had more. */
  fewPages = 32;
  /** An entry with so many records leaves all further pages to `PageSweeper`. */
  manyRecords = 10_000;
  /** The leader caches the pages of a collection with so many pages. */
  cachedFromPages = 64;
  /** The size of that cache at a node with enough memory. A page takes a kilobyte. */
  pageCacheBytes: number = 24 * 1024 * 1024;
  /** One entry of `PageSweeper` deletes at most so many records. */
  sweptRecords = 1_000;

  // All writes

  /** A write of this size waits for the window. A client's batch of small puts stays below it. */
  largeWriteBytes: number = 20 * 1024;
  /** The smallest window keeps a slow machine busy: one write of 1 MiB, or 22 of 64 KiB. */
  minWindowBytes: number = 1_408 * 1024;
  /** The largest window is what the leader sends to a follower without an acknowledgement. */
  maxWindowBytes: number = 16 * 1024 * 1024;
  /** The leader forgets all writers when it knows this many, and begins a new era. */
  orderedWriters = 65_536;
  /** A batch with this many entries accepts no further write. */
  batchEntries = 2_048;
  /** The same for its size. */
  batchBytes: number = 1024 * 1024;
  /** It is faster to read the first keys again than to look for them in more bytes of the log. */
  notedLogBytes: number = 4 * 1024 * 1024;
  /** The leader lists so many keys of the store at a time. */
  listedKeys = 1_024;
  /** One entry deletes at most so many expired keys. Millions may expire in the same second. */
  expiredKeys = 500;
  /** One entry moves at most so many jobs. */
  movedJobs = 500;

  // Cold records

  /** After so many waits for the disk, a request reads on the thread of the node. */
  diskRounds = 200;
  /** The first rehearsal of a request ends after this much work. */
  rehearsalWork: number = 4 * 1024 * 1024;

  // Changes

  /** The feed reads about so many bytes of entries at once. This takes a few milliseconds. */
  feedReadBytes: number = 512 * 1024;
  /** The answer to a watch has at most this size. A single larger revision is sent whole. */
  watchAnswerBytes: number = 1024 * 1024;
}

/** Only simulations and tests change these values, while no node of the process runs. */
export const thresholds: Thresholds = new Thresholds();
