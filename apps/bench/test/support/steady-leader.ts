import { STEADY_ELECTION_MS } from '@dle/server/test-support';
import { onTestFinished, vi } from 'vitest';

/**
 * Lets the nodes of this test keep their leader on a busy machine. An election gives Redis clients
 * errors, at which a benchmark ends.
 */
export function keepLeaders(): void {
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  onTestFinished(() => void vi.unstubAllEnvs());
}
