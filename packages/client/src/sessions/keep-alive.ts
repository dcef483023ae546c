import { keepAliveRequest } from '@dle/protocol';
import { type CallComponents, perform } from '../transport/call.js';

/**
 * The number of keep-alive requests within the time to live of a session, after the time for an
 * election is subtracted.
 */
const KEEP_ALIVES = 3;
/** How long the cluster may take to elect a leader and answer again, in milliseconds. */
const ELECTION_MS = 2_000;

interface KeptSession {
  readonly id: Uint8Array;
  readonly ttlMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Interval of the keep-alive requests. It leaves time for an election, which matters for sessions
 * with a short time to live.
 */
export function keepAliveMs({ ttlMs }: Pick<KeptSession, 'ttlMs'>): number {
  return (ttlMs - ELECTION_MS) / KEEP_ALIVES;
}

/**
 * Renews a session, and resolves with the time from which its time to live counts. While the leader
 * is busy, another member can accept the keep-alive.
 */
export function sendKeepAlive(
  connections: CallComponents,
  { id, ttlMs, signal }: KeptSession,
  timeoutMs: number,
): Promise<number> {
  const { clock, pool } = connections;
  const envelope = keepAliveRequest(id);
  let sentAt = 0;
  return perform(connections, {
    name: 'keep-alive of a session',
    envelope,
    renewed: () => {
      sentAt = clock.now();
      return envelope;
    },
    idempotent: true,
    route: pool.leaderRoute,
    parse: ({ control: { leader, busy } }, connection) => {
      const hint = typeof leader === 'string' ? leader : undefined;
      if (busy !== true) pool.followLeader(connection, hint);
      return sentAt;
    },
    firstAttemptMs: keepAliveMs({ ttlMs }),
    timeoutMs,
    signal,
  });
}
