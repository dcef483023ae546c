/**
 * The sizes at which this package takes another path to the same result. Real data seldom reaches
 * them, so the simulation makes each of them tiny in some seeds.
 */
export class Thresholds {
  /** A slice of a long reply has about this size. */
  sliceBytes: number = 64 * 1024;
  /** A search pauses after this many items. */
  sliceItems = 512;
  /**
   * A search keeps this many bytes of its reply while it counts. For a longer reply, it runs twice.
   */
  keptSearchBytes: number = 1024 * 1024;
  /** A removal reads and frees this many pages of items itself. The store frees the rest later. */
  freedPages = 2_048;
  /** About this many pages of a collection stay decoded, which takes twice their stored size. */
  decodedPages = 32_768;
  /** A collection with more pages in use than this is not parked: see `Collection.park`. */
  parkedPages = 32;
  /** A page larger than this many usual pages holds one large item, and gets no patch. */
  patchedPages = 4;
  /**
   * After this many leaves, a tree is built with larger leaves, because each record has an
   * overhead.
   */
  smallLeaves = 256;
  /** A connection passes at most this many steps to the backend at once. */
  stepsAtOnce = 256;
  /** A connection has at most this many calls in flight. */
  burstsInFlight = 32;
  /**
   * A connection begins no further call while its calls in flight have this many bytes of commands.
   */
  bytesInFlight: number = 1024 * 1024;
  /** A connection has at most this many published messages in flight to the other nodes. */
  messagesAtOnce = 256;
  /** One call of the parser reads at most this many words or empty lines. */
  wordsAtOnce = 4_096;
  /**
   * If more keys than this change during one command of a tracking client, its whole cache is
   * invalidated.
   */
  heldKeys = 10_000;
}

/** Only simulations and tests change these values, while no node of the process runs. */
export const thresholds: Thresholds = new Thresholds();
