import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import type { Message } from '@dle/raft';
import {
  causesIn,
  LONG_PART,
  type MemberTiming,
  type Timing,
  unknownCause,
} from './election-causes.js';
import type { Peer } from './peer.js';

/** This many leaders lost within `windowMs`, without a lost connection, indicate a problem. */
const MANY_LOSSES = 3;

/** Returns the periods that depend on the election timeout, in milliseconds. */
function periodsOf(timeoutMs: number) {
  return {
    /** How long lost leaders are remembered. */
    windowMs: Math.max(60_000, 120 * timeoutMs),
    /**
     * How long the node may lack a leader before that is reported. An election takes far less time,
     * even after a restart of all nodes or a few split votes.
     */
    leaderlessMs: Math.max(4_000, 8 * timeoutMs),
    /** A period without a leader ends when a leader has lasted for this time. */
    settledMs: 4 * timeoutMs,
  } as const;
}

export interface LeaderWatchComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the longest recent delays of this node. */
  readonly longestDelays: () => Timing;
  readonly peers: () => readonly Pick<Peer, 'member' | 'report' | 'isAnswering' | 'isSilent'>[];
}

/**
 * Detects from the Raft messages that this node finds no leader, or keeps losing leaders, and
 * reports the likely cause. Transfers of leadership, and nodes that stop or crash, do not count.
 */
export class LeaderWatch {
  readonly #components: LeaderWatchComponents;
  readonly #self: number;
  readonly #timeoutMs: number;
  readonly #periods: ReturnType<typeof periodsOf>;
  readonly #faults: FaultLog;
  /** The newest term that had a leader. */
  #term = 0;
  /** Since when this node has had its leader. Undefined without one. */
  #ledSince: number | undefined;
  /** The first and the last election of this node since it had a settled leader. */
  #elections: { since: number; lastAt: number } | undefined;
  readonly #losses: number[] = [];
  /** The time of the last event that explains a lost leader, such as a closed connection. */
  #explainedAt = Number.NEGATIVE_INFINITY;
  #transferredTerm = 0;
  /** When a member has last failed to answer. */
  #absentAt = Number.NEGATIVE_INFINITY;
  /** The kinds of causes that are currently reported in the log. */
  readonly #reported = new Set<string>();
  #instability: string | undefined;

  constructor(
    components: LeaderWatchComponents,
    options: { readonly self: number; readonly electionTimeoutMs: number },
  ) {
    this.#components = components;
    this.#self = options.self;
    this.#timeoutMs = options.electionTimeoutMs;
    this.#periods = periodsOf(this.#timeoutMs);
    this.#faults = new FaultLog(components);
  }

  /** The symptom and its causes, as a clause that follows this node's name. Usually undefined. */
  get instability(): string | undefined {
    return this.#instability;
  }

  /** The last term whose leader has asked another node to take over. */
  get transferredTerm(): number {
    return this.#transferredTerm;
  }

  get timing(): Timing {
    const electionTimeoutMs = this.#timeoutMs;
    const { flushMs, pauseMs } = this.#components.longestDelays();
    const ifLong = (ms = 0) => (ms < LONG_PART * electionTimeoutMs ? undefined : ms);
    return { electionTimeoutMs, flushMs: ifLong(flushMs), pauseMs: ifLong(pauseMs) };
  }

  /** To be called with each message that this node sends or receives. */
  note(message: Message): void {
    switch (message.type) {
      case 'heartbeat':
        if (message.term > this.#term) this.#lose();
        if (message.term < this.#term) return;
        this.#term = message.term;
        this.#ledSince ??= this.#components.clock.now();
        return;
      case 'preVoteRequest':
        if (message.from === this.#self) this.#campaign();
        return;
      case 'voteRequest':
        if (!message.transfer) return;
        this.#transferredTerm = message.term - 1;
        this.explain();
    }
  }

  /** To be called when the leader may change for a known reason, such as a closed connection. */
  explain(): void {
    this.#explainedAt = this.#components.clock.now();
  }

  close(): void {
    this.#faults.clear();
    this.#instability = undefined;
  }

  #campaign(): void {
    this.#lose();
    const now = this.#components.clock.now();
    this.#elections = { since: this.#elections?.since ?? now, lastAt: now };
  }

  #lose(): void {
    if (this.#ledSince === undefined) return;
    this.#ledSince = undefined;
    const now = this.#components.clock.now();
    if (now - this.#explainedAt > this.#periods.settledMs) this.#losses.push(now);
  }

  #forget(now: number): void {
    const { windowMs, settledMs } = this.#periods;
    while (this.#losses.length > 0 && now - this.#losses[0]! >= windowMs) this.#losses.shift();
    const peers = this.#components.peers();
    let down = 0;
    for (const peer of peers) {
      if (peer.isAnswering) continue;
      this.#absentAt = now;
      if (!peer.isSilent) down++;
    }
    const isSettled = now - (this.#ledSince ?? now) >= settledMs;
    // Elections are not reported while at least half of the members are down, as that explains
    // them.
    if (isSettled || 2 * down > peers.length) this.#elections = undefined;
  }

  /** To be called regularly. */
  review(now: number): void {
    this.#forget(now);
    const { windowMs, leaderlessMs } = this.#periods;
    const { since = now, lastAt = now } = this.#elections ?? {};
    const isLeaderless = lastAt - since >= leaderlessMs;
    const losses = this.#losses.length;
    const isLosing = losses >= MANY_LOSSES && now - this.#losses.at(-1)! < windowMs / 2;
    if (!isLeaderless && !isLosing) {
      if (this.#reported.size === 0) return;
      for (const kind of this.#reported) this.#faults.end(kind);
      this.#reported.clear();
      this.#instability = undefined;
      return;
    }
    const causes = causesIn(this.#members(), this.#timeoutMs);
    // An unknown cause is not reported just after members have returned: they need time to elect.
    if (causes.size === 0 && (isLosing || now - this.#absentAt >= leaderlessMs)) {
      causes.set('unknown', unknownCause(this.#timeoutMs));
    }
    const symptom = isLosing
      ? `has lost its leader ${losses} times in ${Math.round(windowMs / 1_000)} s`
      : `has had no lasting leader for ${Math.round((now - since) / 1_000)} s`;
    this.#report(symptom, causes);
  }

  #members(): MemberTiming[] {
    const others = this.#components
      .peers()
      .map(({ member: { id }, report, isSilent, isAnswering }) => {
        // The last report of a member that is gone may be old.
        return { id, ...((isAnswering || isSilent) && report), isSilent };
      });
    return [{ id: this.#self, ...this.timing }, ...others];
  }

  #report(symptom: string, causes: ReadonlyMap<string, string>): void {
    for (const [kind, cause] of causes) {
      const message = `node ${this.#self} ${symptom}: ${cause}`;
      this.#faults.report(kind, message, new DleError('DLE_UNAVAILABLE', message));
      this.#reported.add(kind);
    }
    const all = [...causes.values()].join('; ');
    this.#instability = causes.size === 0 ? undefined : `${symptom}: ${all}`;
  }
}
