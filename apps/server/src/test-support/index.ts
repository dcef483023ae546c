/** For the tests of other packages. This folder is not published. */

export type {
  BeatSettings,
  StartBeatThread,
} from '../cluster/peers/busy-heartbeats/heartbeat-thread.js';
export { createClusterOfVersion, freePorts } from '../testing/process-cluster.js';
export { PinnedClient } from './pinned-client.js';
export { STEADY_ELECTION_MS } from './steady-election.js';
export { virtualBeatThread } from './virtual-beat-thread.js';
