import { EMPTY_BYTES, nextTurn } from '@dle/common/internal';
import type { Command, Step } from '../../backend.js';
import type { Wait } from '../../commands/command.js';
import { KEY_COMMANDS } from '../../commands/run-step.js';
import { isRetryableReply } from '../../protocol/errors.js';
import { errorMessage, isNull, nullArrayReply } from '../../protocol/replies.js';
import { splitArray } from '../../protocol/split-array.js';
import type { Answer, Later } from '../answers.js';
import { type PortClient, stepOf } from '../client.js';
import { NAME_OVERHEAD } from '../names.js';
import { BACKOFF_MS } from './returns.js';
import { Waiter } from './waiters.js';

/** The number of keys is limited, because a command registers them all in one event-loop turn. */
const MAX_KEYS = 10_000;
const TOO_MANY_KEYS = errorMessage(`ERR DLE_LIMIT a command can wait for ${MAX_KEYS} keys at most`);
const NOT_SUPPORTED = errorMessage('ERR DLE_UNSUPPORTED this store has no blocking commands');
/** Timers cannot be longer than about 24 days. */
const MAX_TIMER_MS = 2 ** 30;

/**
 * Answers a blocking command outside a transaction. In a pipeline, it is first tried as an ordinary
 * step, so that it shares a commit with its neighbours, unless it would overtake clients that are
 * already waiting.
 */
export function block(words: Command, wait: Wait, client: PortClient): Answer {
  const { link, port, database } = client;
  if (!port.backend.provides('observe')) return NOT_SUPPORTED;
  if (wait.keys.length > MAX_KEYS) return TOO_MANY_KEYS;
  const step = stepOf(words, database);
  const attempt = waitFor(step, wait, client);
  if (!link.isInPipeline || !port.backend.provides('enqueue')) return attempt;
  if (port.waiters.hasAny(wait.keys, database)) {
    // The waiting clients go first: they learn of this pipeline's pushes once the node has applied
    // them.
    return async () => {
      await port.backend.catchUp().catch(() => {});
      await nextTurn(link.host);
      return attempt();
    };
  }
  const isStep = wait.pin === undefined && client.tracker === undefined && !link.isGone;
  return isStep ? { ...step, mayBlock: true } : attempt;
}

/** Answers a step with `mayBlock` that has found nothing. */
export function blockAfterAttempt(step: Step, client: PortClient): Later {
  const words = step.commands[0]!;
  return waitFor(step, KEY_COMMANDS.find(words[0]!)!.waits!(words)!, client);
}

function waitFor({ commands, database = 0 }: Step, wait: Wait, client: PortClient): Later {
  return () => {
    const overhead = NAME_OVERHEAD + (wait.group?.length ?? 0);
    const bytes = wait.keys.reduce((sum, { length }) => sum + 2 * (length + overhead), 0);
    const refusal = client.link.refusalOf(bytes);
    if (refusal !== undefined) return refusal;
    client.runningBytes += bytes;
    return new BlockingCall(wait, client, database).run(commands[0]!);
  };
}

/** Runs `wait` while the timeout, the connection and the port can interrupt `waiter`. */
export async function withWaiter(
  client: PortClient,
  waiter: Waiter,
  wait: () => Promise<Uint8Array>,
  database: number = client.database,
): Promise<Uint8Array> {
  const { waiters, clock } = client.port;
  if (waiters.isClosed || client.isLeaving || client.link.isGone) return leave(client);
  let cancelTimeout: (() => void) | undefined;
  const deadline = clock.now() + waiter.wait.timeoutMs;
  const checkTime = (): void => {
    const leftMs = deadline - clock.now();
    if (leftMs <= 0) waiter.interrupt(nullArrayReply(client.protocol));
    else cancelTimeout = clock.setTimer(checkTime, Math.ceil(Math.min(leftMs, MAX_TIMER_MS)));
  };
  client.waiter = waiter;
  try {
    if (Number.isFinite(deadline)) checkTime();
    waiters.add(waiter, database);
    const reply = await wait();
    return reply.length === 0 ? leave(client) : reply;
  } finally {
    client.waiter = undefined;
    cancelTimeout?.();
    waiters.remove(waiter);
  }
}

/** Ends the connection without a reply, so that the commands behind the blocking one do not run. */
function leave(client: PortClient): Uint8Array {
  client.isLeaving = true;
  return EMPTY_BYTES;
}

/**
 * Retries a blocking command until it has a result. The backend keeps no state about a wait, so the
 * wait survives a change of leader. The attempts run independently of the connection, because a
 * client that reads no replies must not hold up the waiters behind it.
 */
class BlockingCall {
  readonly #client: PortClient;
  readonly #waiter: Waiter;
  readonly #database: number;
  #lastStep: Step | undefined;

  constructor(wait: Wait, client: PortClient, database: number) {
    this.#client = client;
    this.#database = database;
    this.#waiter = new Waiter(wait);
  }

  run(words: Command): Promise<Uint8Array> {
    const client = this.#client;
    const wait = async (): Promise<Uint8Array> => {
      const reply = await this.#attemptUntilEnd(words);
      if (!client.link.isGone) return reply;
      await client.giveBack([this.#lastStep!], client.caller!, [reply]);
      return EMPTY_BYTES;
    };
    return withWaiter(client, this.#waiter, wait, this.#database);
  }

  async #attemptUntilEnd(sent: Command): Promise<Uint8Array> {
    const { link, port } = this.#client;
    const database = this.#database;
    const waiter = this.#waiter;
    const words = waiter.wait.pin === undefined ? sent : await this.#pin(waiter.wait.pin);
    if (words instanceof Uint8Array) return words;
    const first = await this.#attempt(stepOf(words, database));
    if (!isNull(first)) return first;
    port.waiters.block(waiter);
    const step = { ...stepOf(words, database), isWoken: true };
    let attempt: Promise<Uint8Array> | undefined;
    const begin = (): Promise<Uint8Array> => {
      link.endWait();
      waiter.isWoken = false;
      return this.#attempt(step);
    };
    const attemptNow = (): void => {
      waiter.isEarly = true;
      attempt = begin();
    };
    waiter.attemptNow = attemptNow;
    for (;;) {
      link.beginWait();
      await waiter.next();
      if (attempt === undefined && !link.host.hasTime(link.host.now())) await nextTurn(link.host);
      if (attempt === undefined && waiter.end !== undefined) {
        link.endWait();
        return waiter.end;
      }
      const reply = await (attempt ?? begin());
      attempt = undefined;
      waiter.isEarly = false;
      if (isRetryableReply(reply))
        port.clock.setTimer(() => port.waiters.retry(waiter), BACKOFF_MS);
      else if (!isNull(reply)) return reply;
      else if (!waiter.isWoken) waiter.wokenIn.clear();
      waiter.wave = 0;
    }
  }

  /** Returns the words to wait with, or an error reply. */
  async #pin({ commands, words }: NonNullable<Wait['pin']>): Promise<Command | Uint8Array> {
    const step = { commands, isTransaction: true, watches: [], database: this.#database };
    const replies = splitArray(await this.#attempt(step));
    return replies instanceof Uint8Array ? replies : words(replies);
  }

  async #attempt(step: Step): Promise<Uint8Array> {
    this.#lastStep = step;
    for (;;) {
      const [reply] = await new Promise<readonly Uint8Array[]>((resolve) =>
        this.#client.run([step], resolve),
      );
      if (reply !== undefined) return reply;
      await nextTurn(this.#client.link.host);
    }
  }
}
