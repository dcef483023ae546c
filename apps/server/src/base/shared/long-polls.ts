import { DleError } from '@dle/common';
import { inTurns, type Sliced } from '@dle/common/internal';
import { unavailable } from './errors.js';
import { MIN_SLICE_MS, type NodeTurns } from './node-turns.js';

/** Maximum number of long polls of one kind. */
export const MAX_POLLS = 10_000;
/** Maximum size of their requests, in bytes. */
const MAX_BYTES: number = 64 * 1024 * 1024;
/** Time between two sweeps, in milliseconds. */
export const SWEEP_MS = 500;
/** The sweep reads the clock once for this many polls that keep waiting. */
const POLLS_PER_STEP = 256;

/** A request that waits on this node for a change. */
export interface LongPoll {
  /** Size of the request. */
  readonly bytes: number;
  /** The deadline, in monotonic milliseconds. */
  readonly until: number;
  /** Whether the client has stopped waiting. */
  readonly isGone?: () => boolean;
}

/**
 * The behaviour of one kind of long poll: locks, transactions or watches. Each kind has its own
 * limits.
 */
export interface PollKind<Poll extends LongPoll> {
  /** The name of these polls in error messages, in the plural. */
  readonly name: string;
  /** Advice on how to need fewer polls, for the error at the limit. */
  readonly advice?: string;
  /**
   * Whether the polls fail when this node stops leading. Polls of other kinds fail when the node
   * has no leader.
   */
  readonly isLeadersOnly: boolean;
  /** Called in each sweep after the poll's deadline, until the poll is removed or prolonged. */
  expire(poll: Poll): void;
  /** Removes the poll, and answers it with `error`. */
  fail(poll: Poll, error: DleError): void;
}

export interface LongPollsComponents extends NodeTurns {
  /** Whether this node leads, or gets the entries of a leader. */
  readonly hasLeader: () => boolean;
}

/**
 * Holds all long polls of a node and limits their number. A poll ends at its deadline, when its
 * client or the leader is lost, or when the node stops. The component that has added a poll decides
 * when a change answers it.
 */
export class LongPolls {
  readonly #components: LongPollsComponents;
  readonly #polls = new Map<LongPoll, PollKind<LongPoll>>();
  readonly #usage = new Map<PollKind<LongPoll>, { count: number; bytes: number }>();
  /** Cancels the next sweep. It is set from the first poll until a sweep leaves no polls. */
  #cancelSweep: (() => void) | undefined;
  /** Whether the last sweep found that this node has no leader. */
  #hadNoLeader = false;
  #closed: DleError | undefined;

  constructor(components: LongPollsComponents) {
    this.#components = components;
  }

  /** The number of polls of `kind`, and the size of their requests. */
  usage(kind: PollKind<LongPoll>): { count: number; bytes: number } {
    if (!this.#usage.has(kind)) this.#usage.set(kind, { count: 0, bytes: 0 });
    return this.#usage.get(kind)!;
  }

  /**
   * Adds a poll unless `maxPolls` of its kind are waiting.
   *
   * @throws DleError `DLE_LIMIT` if there are too many polls, `DLE_OVERLOADED` if they are too
   *   large, `DLE_UNAVAILABLE`
   */
  add<Poll extends LongPoll>(kind: PollKind<Poll>, poll: Poll, maxPolls: number = MAX_POLLS): void {
    if (this.#closed !== undefined) throw this.#closed;
    if (!kind.isLeadersOnly && !this.#components.hasLeader()) throw noLeader();
    const usage = this.usage(kind);
    if (usage.count >= maxPolls) {
      const advice = kind.advice === undefined ? '' : `: ${kind.advice}`;
      const message = `${usage.count} ${kind.name} are already waiting, which is the maximum${advice}`;
      throw new DleError('DLE_LIMIT', message);
    }
    if (usage.bytes + poll.bytes > MAX_BYTES) {
      const message = `${usage.bytes} bytes of ${kind.name} are already waiting; try again later`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    usage.count++;
    usage.bytes += poll.bytes;
    this.#polls.set(poll, kind);
    if (this.#cancelSweep === undefined) this.#sweepLater();
  }

  has(poll: LongPoll): boolean {
    return this.#polls.has(poll);
  }

  /** Returns whether `poll` was still waiting. */
  remove(poll: LongPoll): boolean {
    const kind = this.#polls.get(poll);
    if (kind === undefined) return false;
    const usage = this.usage(kind);
    usage.count--;
    usage.bytes -= poll.bytes;
    return this.#polls.delete(poll);
  }

  /** Fails the polls that only a leader can answer. */
  stopLeading(error: DleError): void {
    for (const [poll, kind] of this.#polls) if (kind.isLeadersOnly) kind.fail(poll, error);
  }

  /** Fails all polls, and all later ones, with `error`. */
  close(error: DleError): void {
    this.#closed ??= error;
    this.#cancelSweep?.();
    for (const [poll, kind] of this.#polls) kind.fail(poll, this.#closed);
  }

  #sweepLater(): void {
    const sweep = (): void => void inTurns(this.#components, this.#sweep(), MIN_SLICE_MS);
    this.#cancelSweep = this.#components.clock.setTimer(sweep, SWEEP_MS);
  }

  *#sweep(): Sliced {
    const { clock, hasLeader } = this.#components;
    const hadNoLeader = this.#hadNoLeader;
    this.#hadNoLeader = !hasLeader();
    // Polls fail at the second sweep without a leader. Most elections are over by then.
    const failure = hadNoLeader && this.#hadNoLeader ? noLeader() : undefined;
    const now = clock.now();
    const isOver = (poll: LongPoll): boolean =>
      failure !== undefined || poll.until <= now || poll.isGone?.() === true;
    let gone: DleError | undefined;
    // The sweep works on a copy, because an answer may add the next poll at once.
    const polls = [...this.#polls.keys()];
    for (let at = 0; at < polls.length && this.#closed === undefined; at += POLLS_PER_STEP) {
      for (const poll of polls.slice(at, at + POLLS_PER_STEP).filter(isOver)) {
        const kind = this.#polls.get(poll);
        if (kind === undefined || !isOver(poll)) continue;
        if (failure !== undefined) kind.fail(poll, failure);
        else if (poll.isGone?.() !== true) kind.expire(poll);
        else {
          gone ??= unavailable('the client has stopped waiting');
          kind.fail(poll, gone);
        }
        yield;
      }
      yield;
    }
    if (this.#polls.size > 0) this.#sweepLater();
    else this.#cancelSweep = undefined;
  }
}

function noLeader(): DleError {
  return unavailable(
    'this node gets no entries from a leader and may miss changes; try again, or ask another node',
  );
}
