import { sleep } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { NOT_AN_INTEGER } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { arrayReply, errorMessage, integerReply, isNull } from '../protocol/replies.js';
import type { Answer } from './answers.js';
import { withWaiter } from './blocking.js';
import type { PortClient, PortState } from './client.js';
import { numberIn, peerRequest } from './peer-request-words.js';
import { answerInTurns } from './peer-requests.js';
import { Waiter } from './waiters.js';

const BAD_TIMEOUT = errorMessage('ERR timeout is not an integer or out of range');
const NEGATIVE_TIMEOUT = errorMessage('ERR timeout is negative');
const NOT_0_OR_1 = errorMessage('ERR value is out of range, value must between 0 and 1');
const NOT_POSITIVE = errorMessage('ERR value is out of range, must be positive');

const CATCH_UP = peerRequest('catchUp', []);
const RETRY_MS = 100;

/** `WAIT`. */
export function waitForReplicas(words: Command, client: PortClient): Answer {
  const wanted = parseInteger(words[1]!);
  if (Number.isNaN(wanted)) return NOT_AN_INTEGER;
  return refusalOfTimeout(words[2]!) ?? count(client, wanted, words[2]!, integerReply);
}

/** `WAITAOF`. A node has a write only when it has flushed it. */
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

/** A majority has each acknowledged write, so only a wish for more has to wait. */
function count(
  client: PortClient,
  wanted: number,
  timeout: Uint8Array,
  replyOf: (replicas: number) => Uint8Array,
): Answer {
  const { port, link } = client;
  const { backend } = port;
  const certain = backend.replicas ?? 0;
  // No command blocks in a transaction.
  if (wanted <= certain || client.lastCommand === 'exec') return replyOf(certain);
  const others = backend.otherNodes?.() ?? [];
  if (others.length <= certain) return replyOf(certain);
  const timeoutMs = parseInteger(timeout) || Number.POSITIVE_INFINITY;
  const waiter = new Waiter({ keys: [], timeoutMs });
  const wait = async (): Promise<Uint8Array> => {
    const nodes = [backend.node, ...others.map(({ node }) => node)];
    let unsettled = nodes.length;
    // One node stands for the master.
    let replicas = -1;
    for (const node of nodes) {
      void confirms(node, port, () => client.waiter === waiter).then((hasWrites) => {
        if (hasWrites) replicas++;
        if (--unsettled === 0 || replicas >= wanted) waiter.wake();
      });
    }
    port.waiters.block(waiter);
    link.beginWait();
    await waiter.next();
    link.endWait();
    const { end } = waiter;
    return end === undefined || isNull(end) ? replyOf(Math.max(certain, replicas)) : end;
  };
  return () => withWaiter(client, waiter, wait);
}

/** Resolves with true when `node` has all writes so far, and with false if it will never say so. */
async function confirms(node: number, port: PortState, isWanted: () => boolean): Promise<boolean> {
  const { backend, clock } = port;
  for (; isWanted(); await sleep(clock, RETRY_MS)) {
    let answer: Command | undefined;
    if (node === backend.node) answer = await answerInTurns(CATCH_UP, port);
    else {
      const other = backend.otherNodes!().find((one) => one.node === node);
      if (other === undefined) return false;
      if (other.isAnswering) [answer] = await backend.ask(CATCH_UP, node).catch(() => []);
    }
    // It runs an older release.
    if (answer?.length === 0) return false;
    if (numberIn(answer?.[0]) === 1) return true;
  }
  return false;
}
