import type { Clock } from '@dle/common';

/** `due`: the member waits for its turn. `paused`: it has its turn, and applies no commands. */
export type SnapshotPhase = 'idle' | 'due' | 'paused';

/** A silent member keeps its turn for this many election timeouts: its snapshot may block it. */
const SILENT_TIMEOUTS = 20;
/** After this many milliseconds the others go ahead, so that one member cannot fill their disks. */
const LONGEST_TURN_MS = 600_000;

interface Claim {
  readonly phase: SnapshotPhase;
  readonly since: number;
  readonly heardAt: number;
}

/**
 * The leader of one term lets one member at a time pause for a snapshot. All members have the same
 * log, so their snapshots are due at the same command.
 */
export class SnapshotTurns {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #timeoutMs: number;
  readonly #claims = new Map<number, Claim>();
  readonly #startedAt: number;

  constructor(clock: Pick<Clock, 'now'>, electionTimeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = electionTimeoutMs;
    this.#startedAt = clock.now();
  }

  /** Notes the phase of `node`, and returns whether it may begin its snapshot now. */
  claim(node: number, phase: SnapshotPhase, connected: readonly number[]): boolean {
    const now = this.#clock.now();
    const silentAt = now - SILENT_TIMEOUTS * this.#timeoutMs;
    for (const [id, { heardAt }] of this.#claims) if (heardAt < silentAt) this.#claims.delete(id);
    const before = this.#claims.get(node);
    const since = before?.phase === phase ? before.since : now;
    this.#claims.set(node, { phase, since, heardAt: now });
    if (phase !== 'due') return false;
    // A member that has not reported yet may have its turn from the previous leader.
    if (this.#startedAt > silentAt && connected.some((id) => !this.#claims.has(id))) return false;
    for (const other of this.#claims.values()) {
      if (other.phase === 'paused' && now < other.since + LONGEST_TURN_MS) return false;
      const isWaiting = other.phase === 'due' && now < other.heardAt + this.#timeoutMs;
      if (isWaiting && other.since < since) return false;
    }
    this.#claims.set(node, { phase: 'paused', since: now, heardAt: now });
    return true;
  }
}
