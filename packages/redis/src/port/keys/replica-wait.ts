import { sleep } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { NOT_AN_INTEGER } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { arrayReply, errorMessage, integerReply, isNull } from '../../protocol/replies.js';
import { type Answer, Message } from '../answers.js';
import type { PortClient, PortState } from '../client.js';
import { numberIn, peerRequest } from '../peer-request-words.js';
import { answerInTurns } from '../peer-requests.js';
import { withWaiter } from './blocking.js';
import { Waiter } from './waiters.js';

const BAD_TIMEOUT = errorMessage('ERR timeout is not an integer or out of range');
const NEGATIVE_TIMEOUT = errorMessage('ERR timeout is negative');
const NOT_0_OR_1 = errorMessage('ERR value is out of range, value must between 0 and 1');
const NOT_POSITIVE = errorMessage('ERR value is out of range, must be positive');

const CATCH_UP = peerRequest('catchUp', []);
const RETRY_MS = 100;
/** Timers cannot be longer than about 24 days. */
const MAX_TIMER_MS = 2 ** 30;

/** For each client, the round that its pipelined `WAIT` commands share if they begin together. */
const OPEN_ROUNDS = new WeakMap<PortClient, ReplicaRound>();

/** Answers `WAIT`. */
export function waitForReplicas(words: Command, client: PortClient): Answer {
  const wanted = parseInteger(words[1]!);
  if (Number.isNaN(wanted)) return NOT_AN_INTEGER;
  return refusalOfTimeout(words[2]!) ?? count(client, wanted, words[2]!, integerReply);
}

/** Answers `WAITAOF`. It counts as `WAIT` does, because a node confirms only flushed writes. */
export function waitForDisks(words: Command, client: PortClient): Answer {
  const local = parseInteger(words[1]!);
  if (Number.isNaN(local)) return NOT_AN_INTEGER;
  if (local !== 0 && local !== 1) return NOT_0_OR_1;
  const wanted = parseInteger(words[2]!);
  if (!(wanted >= 0)) return NOT_POSITIVE;
  const replyOf = (replicas: number) => arrayReply([1, replicas].map(integerReply));
  return refusalOfTimeout(words[3]!) ?? count(client, wanted, words[3]!, replyOf);
}

export function refusalOfTimeout(word: Uint8Array): Uint8Array | undefined {
  const timeoutMs = parseInteger(word);
  if (Number.isNaN(timeoutMs)) return BAD_TIMEOUT;
  return timeoutMs < 0 ? NEGATIVE_TIMEOUT : undefined;
}

/**
 * Counts the replicas that have the writes so far. A majority has every acknowledged write, so the
 * command waits only if it asks for more.
 */
function count(
  client: PortClient,
  wanted: number,
  timeout: Uint8Array,
  replyOf: (replicas: number) => Uint8Array,
): Answer {
  const { port, link } = client;
  const { backend } = port;
  const certain = backend.replicas;
  // No command blocks in a transaction.
  if (wanted <= certain || client.lastCommand === 'exec') return replyOf(certain);
  const others = backend.otherNodes();
  if (others.length <= certain) return replyOf(certain);
  const timeoutMs = parseInteger(timeout) || Number.POSITIVE_INFINITY;
  const needNotBlock = wanted <= others.length && others.every(({ isAnswering }) => isAnswering);
  // As a `Message`, this `WAIT` delays only the replies of later commands, not their execution.
  if (needNotBlock && link.isInPipeline) {
    return new Message(async () => replyOf(await countInPipeline(client, wanted, timeoutMs)));
  }
  const waiter = new Waiter({ keys: [], timeoutMs });
  const wait = async (): Promise<Uint8Array> => {
    const round = new ReplicaRound(client);
    const stop = round.follow(wanted, () => waiter.wake());
    port.waiters.block(waiter);
    link.beginWait();
    await waiter.next();
    link.endWait();
    stop();
    const { end } = waiter;
    return end === undefined || isNull(end) ? replyOf(round.replicas) : end;
  };
  return () => withWaiter(client, waiter, wait);
}

async function countInPipeline(
  client: PortClient,
  wanted: number,
  timeoutMs: number,
): Promise<number> {
  // This microtask runs before the round's own, so no command joins a round that has begun.
  if (!OPEN_ROUNDS.has(client)) queueMicrotask(() => OPEN_ROUNDS.delete(client));
  const round = OPEN_ROUNDS.get(client) ?? new ReplicaRound(client);
  OPEN_ROUNDS.set(client, round);
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = round.follow(wanted, resolve);
  const cancel = client.port.clock.setTimer(resolve, Math.min(timeoutMs, MAX_TIMER_MS));
  await promise;
  stop();
  cancel();
  return round.replicas;
}

/**
 * Asks all nodes whether they have the writes so far, for as long as any `WAIT` needs the answer.
 */
class ReplicaRound {
  readonly #certain: number;
  readonly #followers = new Set<{ readonly wanted: number; readonly end: () => void }>();
  /** The count starts at -1, because one of the nodes counts as the master and not as a replica. */
  #confirmed = -1;

  constructor(client: PortClient) {
    this.#certain = client.port.backend.replicas;
    // The round begins in a microtask, so that it also covers writes that are answered until then.
    queueMicrotask(() => this.#ask(client));
  }

  get replicas(): number {
    return Math.max(this.#certain, this.#confirmed);
  }

  /**
   * Calls `end` when `wanted` replicas have confirmed, or no more will. Returns a cancel function.
   */
  follow(wanted: number, end: () => void): () => void {
    const follower = { wanted, end };
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  #ask(client: PortClient): void {
    const { port, link } = client;
    const nodes = [port.backend.node, ...port.backend.otherNodes().map(({ node }) => node)];
    const isWanted = (): boolean => this.#followers.size > 0 && !link.isGone && !client.isLeaving;
    let unsettled = nodes.length;
    for (const node of nodes) {
      void confirms(node, port, isWanted).then((hasWrites) => {
        if (hasWrites) this.#confirmed++;
        unsettled--;
        for (const { wanted, end } of this.#followers) {
          if (unsettled === 0 || this.#confirmed >= wanted) end();
        }
      });
    }
  }
}

/** Resolves with true when `node` has all writes so far, and with false if it will never say so. */
async function confirms(node: number, port: PortState, isWanted: () => boolean): Promise<boolean> {
  const { backend, clock } = port;
  for (; isWanted(); await sleep(clock, RETRY_MS)) {
    let answer: Command | undefined;
    if (node === backend.node) answer = await answerInTurns(CATCH_UP, port);
    else {
      const other = backend.otherNodes().find((one) => one.node === node);
      if (other === undefined) return false;
      if (other.isAnswering) [answer] = await backend.ask(CATCH_UP, node).catch(() => []);
    }
    // An empty answer means that the backend of that node has no `catchUp`.
    if (answer?.length === 0) return false;
    if (numberIn(answer?.[0]) === 1) return true;
  }
  return false;
}
