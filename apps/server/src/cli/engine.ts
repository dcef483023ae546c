import { setV8Flags } from '@dle/common/internal';
import { allowForcedCollections } from '@dle/net/internal';
import { tuneAllocator } from './allocator.js';
import { isFlagGiven } from './start-flags.js';

const FLAGS = [
  // Requests that wait for a flush survive a garbage collection. In some runs, V8 concludes that
  // all later ones live long, and allocates them in the old generation. The full collections for
  // them then take a third of the time of a busy node.
  '--no-allocation-site-pretenuring',
  // A process that could not restart with `START_FLAGS` gets the function `gc` here.
  '--expose-gc',
  // After a burst such as a snapshot, V8 would put off its next full collection until 60 MB of
  // unused buffers have gathered. No documented flag prevents that without a smaller heap limit.
  '--heap-growing-percent=30',
];

/** The main thread has its size by now. The flag would override the smaller limits of the others. */
const OWN_SIZE_FOR_THREADS = '--max-semi-space-size=0';

/**
 * Prepares a process that runs only a node. Call it once, before the node opens its data or starts
 * a thread: V8 can crash if its flags change while it works.
 */
export function tuneEngine(): void {
  tuneAllocator();
  setV8Flags([...FLAGS.filter((flag) => !isFlagGiven(flag)), OWN_SIZE_FOR_THREADS].join(' '));
  allowForcedCollections();
}
