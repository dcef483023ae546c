/**
 * The sizes at which this package takes another path to the same result. Real data seldom reaches
 * them, so the simulation makes each of them tiny in some seeds.
 */
export class Thresholds {
  /** A slice of a long reply has about this size. */
  sliceBytes: number = 64 * 1024;
  /** A search pauses after so many items. */
  sliceItems = 512;
  /** A search keeps so much of its reply while it counts. For a longer one, it runs twice. */
  keptSearchBytes: number = 1024 * 1024;
  /** A removal reads and frees items of the size of so many pages. The store frees the others later. */
  freedPages = 2_048;
  /** About so many pages of a collection stay decoded. That takes twice their size. */
  decodedPages = 32_768;
  /** A collection with more pages in use stays an object: see `Collection.park`. */
  parkedPages = 32;
  /** A page of more than so many usual pages has one large item, and gets no patch. */
  patchedPages = 4;
  /** After so many leaves, a built tree gets larger ones: a record costs more than its bytes. */
  smallLeaves = 256;
  /** A connection passes at most so many steps to the backend at once. */
  stepsAtOnce = 256;
  /** A connection has at most so many calls in flight. */
  burstsInFlight = 32;
  /** It begins no further one while these have so many bytes of commands. */
  bytesInFlight: number = 1024 * 1024;
  /** A connection has at most so many messages on their way to the other nodes. */
  messagesAtOnce = 256;
  /** One call of the parser reads at most so many words or empty lines. */
  wordsAtOnce = 4_096;
  /** If more keys change during one command of a client, its whole cache is invalidated. */
  heldKeys = 10_000;
}

/** Only simulations and tests change these values, while no node of the process runs. */
export const thresholds: Thresholds = new Thresholds();
