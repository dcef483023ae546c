import type { Clock } from '@dle/common';
import type { AppendRequest, Heartbeat, NodeId } from '../core/types.js';
import type { FollowerRotation } from './follower-rotation.js';
import type { RaftConfig } from './raft-config.js';
import type { SpareFollowers } from './spare-followers.js';

/** A request with this many bytes of entries is sent at once, without waiting for more. */
const ENOUGH_BYTES = 16 * 1024;
/**
 * The same limit for a spare follower. It is higher, because each request costs that follower a
 * flush.
 */
const SPARE_BYTES = 256 * 1024;
/**
 * A spare follower is sent its entries after this many batches at the latest, because the log keeps
 * only its newest batches in memory.
 */
const SPARE_BATCHES = 12;
/**
 * A follower that the rotation has passed over usually gets its entries with the next batch. If
 * none follows, it gets them after this many spare intervals.
 */
const ROTATION_INTERVALS = 3;

interface GathererComponents {
  readonly clock: Clock;
  readonly spares: Pick<SpareFollowers, 'has' | 'isReader'>;
  readonly rotation: Pick<FollowerRotation, 'isChosen' | 'mayWait'>;
  readonly sender: { send(request: AppendRequest): void };
  /** These callbacks send a message that may have been held back, unless it has become outdated. */
  readonly sendAppend: (request: AppendRequest, now: number) => void;
  readonly sendHeartbeat: (heartbeat: Heartbeat) => void;
}

/**
 * Batches the messages of a leader that need not be sent at once. To the core, this looks like
 * network delay.
 *
 * - Entries that arise while the leader flushes wait for its next flush anyway, so the followers
 *   get them as one request when that flush begins.
 * - A spare follower gets at most one request and one heartbeat in `spareIntervalMs`. Most of its
 *   work is the same for a request of any size.
 * - While `FollowerRotation` is on, it replaces both rules for entries.
 */
export class Gatherer {
  readonly #components: GathererComponents;
  readonly #maxBytes: number;
  readonly #intervalMs: number;
  readonly #appends = new Map<NodeId, Line<AppendRequest>>();
  readonly #heartbeats = new Map<NodeId, Line<Heartbeat>>();

  constructor(
    components: GathererComponents,
    { maxAppendBytes, spareIntervalMs = 0 }: Pick<RaftConfig, 'maxAppendBytes' | 'spareIntervalMs'>,
  ) {
    this.#components = components;
    this.#maxBytes = maxAppendBytes;
    this.#intervalMs = spareIntervalMs;
  }

  /** Sends or holds back a request with new entries. `bytes` is at least their size. */
  add(request: AppendRequest, bytes: number, isFlushing: boolean, now: number): void {
    const { spares, rotation, sendAppend } = this.#components;
    const { to } = request;
    const line = this.#lineOf(this.#appends, to, sendAppend);
    const isChosen = this.#intervalMs > 0 ? rotation.isChosen(request, isFlushing, now) : undefined;
    const isPassedOver = isChosen === false && !spares.isReader(to, now);
    const isSpare =
      isChosen === undefined ? line.isEarly(now) && spares.has(to, 'index', now) : isPassedOver;
    const { held } = line;
    const canJoin =
      held?.term === request.term &&
      held.lastIndex === request.previousIndex &&
      line.bytes + bytes <= this.#mostBytes(line.isPaced || isSpare);
    if (held !== undefined && !canJoin) line.release(now);
    line.held = canJoin
      ? { ...request, previousIndex: held.previousIndex, previousTerm: held.previousTerm }
      : request;
    line.bytes += bytes;
    line.batches++;
    if (isPassedOver && !line.isPaced) line.postpone(now + ROTATION_INTERVALS * this.#intervalMs);
    if (isChosen === true || line.bytes >= this.#mostBytes(isSpare)) line.release(now);
    else if (isSpare && line.batches < SPARE_BATCHES) line.pace(now);
    else if (isFlushing) line.isPaced = false;
    else line.release(now);
  }

  /**
   * Sends a request now, after the one that is held for the same follower. A probe without entries
   * joins those that the rotation holds, so that a heartbeat makes no follower flush out of turn.
   */
  send(request: AppendRequest, now: number): void {
    const { to, term, previousIndex, lastIndex, commit } = request;
    const line = this.#appends.get(to);
    const held = line?.isPaced ? line.held : undefined;
    const isProbe =
      lastIndex === previousIndex && held?.term === term && held.lastIndex === lastIndex;
    if (isProbe && this.#components.rotation.mayWait(to)) {
      line!.held = { ...held, commit };
      return;
    }
    line?.release(now);
    this.#components.sender.send(request);
  }

  /**
   * Sends or holds back a heartbeat. It replaces a held heartbeat, because the answer to a round
   * confirms all earlier rounds.
   */
  addHeartbeat(heartbeat: Heartbeat, now: number): void {
    const { spares, sendHeartbeat } = this.#components;
    const line = this.#lineOf(this.#heartbeats, heartbeat.to, sendHeartbeat);
    const mayWait = line.isEarly(now) && heartbeat.pauseMs === undefined;
    line.held = heartbeat;
    if (mayWait && spares.has(heartbeat.to, 'round', now)) line.pace(now);
    else line.release(now);
  }

  /** Sends the requests that have waited for a flush. Returns whether there were any. */
  flushed(now: number): boolean {
    let hasSent = false;
    for (const line of this.#appends.values()) {
      if (line.held === undefined || line.isPaced) continue;
      line.release(now);
      hasSent = true;
    }
    return hasSent;
  }

  /** Sends the entries that are held for a follower. */
  releaseTo(to: NodeId, now: number): void {
    this.#appends.get(to)?.release(now);
  }

  #mostBytes(isSpare: boolean): number {
    return Math.min(isSpare ? SPARE_BYTES : ENOUGH_BYTES, this.#maxBytes);
  }

  #lineOf<M>(
    lines: Map<NodeId, Line<M>>,
    id: NodeId,
    send: (message: M, now: number) => void,
  ): Line<M> {
    let line = lines.get(id);
    if (line === undefined) {
      line = new Line(this.#components.clock, this.#intervalMs, send);
      lines.set(id, line);
    }
    return line;
  }
}

/** The messages of one kind to one follower. */
class Line<M> {
  held: M | undefined;
  bytes = 0;
  batches = 0;
  /** Whether the held message waits for the end of the interval. */
  isPaced = false;
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #send: (message: M, now: number) => void;
  #dueAt = Number.NEGATIVE_INFINITY;
  #hasTimer = false;

  constructor(clock: Clock, intervalMs: number, send: (message: M, now: number) => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#send = send;
  }

  isEarly(now: number): boolean {
    return now < this.#dueAt;
  }

  /** Moves the end of the interval. */
  postpone(dueAt: number): void {
    this.#dueAt = dueAt;
  }

  release(now: number): void {
    const { held } = this;
    if (held === undefined) return;
    this.held = undefined;
    this.bytes = 0;
    this.batches = 0;
    this.isPaced = false;
    this.#dueAt = now + this.#intervalMs;
    this.#send(held, now);
  }

  pace(now: number): void {
    this.isPaced = true;
    if (this.#hasTimer) return;
    const dueAt = this.#dueAt;
    this.#hasTimer = true;
    this.#clock.setTimer(() => this.#expire(dueAt), Math.ceil(dueAt - now));
  }

  #expire(dueAt: number): void {
    const now = this.#clock.now();
    this.#hasTimer = false;
    if (!this.isPaced) return;
    // Another interval may have begun.
    if (this.#dueAt !== dueAt && this.isEarly(now)) this.pace(now);
    else this.release(now);
  }
}
