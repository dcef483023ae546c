/** The election timeout of real nodes that must keep their leader on a busy machine. */
export const STEADY_ELECTION_MS = 2_000;
