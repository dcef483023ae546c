import { DleError, EMPTY_BYTES } from '@dle/common';
import { memoryScale, pooledBytes, sleep } from '@dle/common/internal';
import type { Command, ReplyRest } from '../backend.js';
import { hasScript, isReadOnly } from '../commands/run-step.js';
import { errorReply } from '../protocol/errors.js';
import { errorMessage } from '../protocol/replies.js';
import {
  ProtocolError,
  RequestParser,
  UNFINISHED,
  WORD_MEMORY,
} from '../protocol/request-parser.js';
import { thresholds } from '../thresholds.js';
import { answer } from './answer.js';
import { type Answer, failure, isLater, isStep, type PortWork, workOf } from './answers.js';
import { blockAfterAttempt } from './blocking.js';
import type { Buffers, Link, PortClient } from './client.js';
import { mayCauseEvents } from './event-flags.js';
import {
  ALWAYS_ALLOWED_BYTES,
  type ConnectionMemory,
  type HostedConnection,
  type PortHost,
} from './host.js';
import { Output } from './output.js';
import { Burst, Pipeline, type PipelineOwner } from './pipeline.js';
import type { PortSocket } from './port-socket.js';
import { QueuedSubscriptions } from './queued-subscriptions.js';
import { Tally } from './tally.js';
import type { TransactionQueue } from './transaction-queue.js';

/** With so many received bytes waiting for commands that are running, the socket is not read. */
const MAX_WAITING_BYTES = 1024 * 1024;
/** The same while they wait for their turn. */
const MAX_POSTPONED_BYTES = 16 * 1024;
/** The same behind a blocked command, which then fails: a paused socket hides that it has closed. */
const MAX_BLOCKED_BYTES = 16 * 1024 * 1024;
const TOO_MUCH_BEHIND = errorMessage(
  'ERR DLE_LIMIT the wait has ended, because too many commands are queued behind it: ' +
    'use a separate connection for blocking commands',
);
/** With so many unsent bytes, no further commands run. */
const MAX_UNSENT_BYTES = 1024 * 1024;
/**
 * Some clients read only after they have sent a whole pipeline, so either its commands or its
 * replies have to wait here. Replies may take this share of the commands that wait: for writes,
 * they are much smaller.
 */
const UNSENT_SHARE = 1 / 4;
/** A subscriber that reads too slowly loses its connection, as in Redis. */
const MAX_UNSENT_MESSAGES = 32 * 1024 * 1024;
/** The clock is read after so many bytes of commands, and of replies of the port. */
const BYTES_BETWEEN_CHECKS = 4_096;
/** A step that has so much memory may use the second half of the limit, as a first reply may. */
const LARGE_STEP_BYTES = memoryScale.ofBuffers(128 * 1024 * 1024);
/** Closing an idle connection with less memory is not worth it, in bytes. */
const NEGLIGIBLE_BYTES = 4_096;
/** A loop copies so many bytes in the time that it takes to make a view of them. */
const LOOP_BYTES = 192;

/** After its last reply, a connection stays open until it was idle for so long, in milliseconds. */
const LINGER_MS = 1_000;
const MAX_LINGER_MS = 5_000;
/** A client that has closed its socket answers data with a reset within this time, in milliseconds. */
const RESET_MS = 50;

/** The commands of the port that send messages or count subscribers, and can be `PortWork`. */
const PUBLISHING_WORK = /^(s?publish|pubsub|exec)/;

const NOWHERE = Number.POSITIVE_INFINITY;

/**
 * Reads commands from a socket and writes their replies in the same order. Commands that have
 * arrived together enter the `Pipeline` together. One that the port answers from the state of the
 * cluster waits until the pipeline is empty. All this takes its time and memory from the host.
 */
export class Connection implements HostedConnection, Link, PipelineOwner {
  readonly client: PortClient;
  readonly host: PortHost;
  readonly memory: ConnectionMemory;
  readonly #socket: PortSocket;
  readonly #output: Output;
  readonly #tally: Tally;
  readonly #parser = new RequestParser();
  readonly #queued: QueuedSubscriptions;
  readonly #pipeline: Pipeline;
  /** The commands that are being taken from the parser. */
  #burst: Burst | undefined;
  /** A command that runs when all before it are answered, and when it was taken. */
  #work: PortWork | undefined;
  #workBeganAt = 0;
  /** The wait of `Pipeline.blocked`. */
  #blocked: PortWork | undefined;
  /** The rest of a reply whose beginning is sent. */
  #rest: ReplyRest | undefined;
  /** Messages that have to wait for the end of a reply. */
  #held: { readonly messages: Uint8Array[]; bytes: number } | undefined;

  /** Words are views of the received bytes. From these positions on, they keep them in memory. */
  #workFrom = NOWHERE;
  #transactionFrom = NOWHERE;
  #transaction: TransactionQueue | undefined;

  #isAdvancing = false;
  /** Whether it waits for a promise, and begins nothing meanwhile. */
  #isSuspended = false;
  /** Whether replies that are known will be written by a callback. */
  #isReplyDue = false;
  /** Whether it waits for a later turn of the event loop. */
  #isPostponed = false;
  /** Whether the parser may have another command. */
  #hasInput = false;
  /** Whether `#queued` may have changes or waits. */
  #hasQueued = false;
  /** Whether the memory includes unsent bytes. */
  #hasUnsent = false;
  /** Whether the client has sent its last command. */
  #hasEnded = false;
  #isClosed = false;
  /** Set by `finish`. It is called when the commands that had begun are answered. */
  #finished: (() => void) | undefined;
  #finishing: Promise<void> | undefined;
  /** Whether these are answered. No further command runs. */
  #isFinished = false;
  #isHungUp = false;
  #hasDiscarded = false;
  /** So many bytes of the next reply are written already. */
  #sentBytes = 0;

  constructor(socket: PortSocket, host: PortHost, clientOf: (link: Link) => PortClient) {
    this.#socket = socket;
    this.host = host;
    this.client = clientOf(this);
    this.memory = host.open(this);
    this.#tally = new Tally(host, this.client);
    this.#pipeline = new Pipeline(this.client, this.#tally, this);
    const { queued, clock } = this.client.port;
    this.#queued = new QueuedSubscriptions(queued, this.#parser, clock);
    const taken = (): void => {
      this.memory.hasMoved = true;
      if (this.#hasUnsent) this.#advance();
    };
    this.#output = new Output(socket, this.client.port.totals, taken, () => this.retry());
    socket.on('data', (chunk) => this.#receive(chunk as Buffer));
    socket.lend?.((bytes, length) => {
      // A pooled chunk keeps its pool in memory, so a connection has one at most. The pool of Node
      // has 64 KiB from Node 24 on.
      const isPooled = this.memory.bytes === 0 && length < NEGLIGIBLE_BYTES;
      const chunk = isPooled
        ? (pooledBytes(length) as unknown as Buffer)
        : Buffer.allocUnsafeSlow(length);
      if (length > LOOP_BYTES) chunk.set(new Uint8Array(bytes.buffer, bytes.byteOffset, length));
      else for (let at = 0; at < length; at++) chunk[at] = bytes[at]!;
      this.#receive(chunk);
    });
    socket.on('end', () => {
      this.#hasEnded = true;
      this.client.waiter?.interrupt(EMPTY_BYTES);
      this.#advance();
    });
    // What follows a lost connection is the same as after its end: `close`.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#isClosed = true;
      this.client.waiter?.interrupt(EMPTY_BYTES);
      this.#advance();
    });
  }

  get isAuthenticated(): boolean {
    return this.client.mayRead();
  }

  get isWaiting(): boolean {
    if (this.#socket.writableLength > 0) return true;
    return !this.#isBusy && !this.#isPostponed && this.memory.bytes > NEGLIGIBLE_BYTES;
  }

  get hasSentInline(): boolean {
    return this.#parser.hasSentInline;
  }

  get isInPipeline(): boolean {
    return this.#pipeline.length + this.#burst!.replies.length + this.#parser.waitingBytes > 0;
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  get isGone(): boolean {
    return this.#hasEnded || this.#isClosed || !this.#socket.writable;
  }

  get buffers(): Buffers {
    return {
      receivedBytes: this.#parser.waitingBytes,
      unsentBytes: this.#output.unsentBytes(),
      unsentWrites: this.#output.waitingWrites,
      isReading: !this.#socket.isPaused(),
    };
  }

  beginWait(): void {
    // No reply is on its way that messages would have to follow.
    if (this.#held !== undefined) this.#sendHeld();
    this.#noteQueued();
    this.#regulate();
  }

  endWait(): void {
    this.#workBeganAt = this.host.now();
    this.#pipeline.restart(this.#workBeganAt);
  }

  whenAnswered(): Promise<void> | undefined {
    return this.#pipeline.whenAnswered();
  }

  hasRoomFor(bytes: number): boolean {
    return this.#hasRoom(bytes, true);
  }

  answered(isStuck: boolean): void {
    if (isStuck && !this.#isPostponed) this.#postpone();
    if (this.#isReplyDue) return;
    // The bursts of one commit are answered in one loop, and their replies can share a write.
    if (this.#pipeline.length > 1) this.#replyAfter(Promise.resolve());
    else {
      this.#reply();
      this.#advance();
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  fail(reason: DleError): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    this.host.logClosed(this.client.addresses.remote, reason);
    // The client would take the error for the reply of a command that may have run.
    if (socket.writable && this.#output.unsentBytes() === 0 && !this.#isRunning()) {
      socket.write(errorReply(reason));
    }
    socket.destroy();
  }

  retry(): void {
    if (this.memory.bytes > 0) this.#advance();
  }

  push(message: Uint8Array): void {
    if (!this.#socket.writable || this.#sentBytes > 0) return;
    const held = this.#held;
    const unsent = this.#output.unsentBytes() + (held?.bytes ?? 0);
    const isBehind = unsent > MAX_UNSENT_BYTES && !this.memory.hasRoom(0, true);
    if (isBehind || unsent > MAX_UNSENT_MESSAGES) {
      const message = `the subscriber reads too slowly: ${unsent} bytes are queued for it`;
      this.fail(new DleError('DLE_OVERLOADED', message));
      return;
    }
    if (held !== undefined) {
      held.messages.push(message);
      held.bytes += message.length;
      return;
    }
    this.client.activeAt = this.host.now();
    this.#output.writeShared(message);
    // This check lets the host notice that memory is short.
    if (this.#output.unsentBytes() > 0) this.#hasRoom(0, false);
  }

  holdMessages(): void {
    this.#held ??= { messages: [], bytes: 0 };
  }

  delayOutput(ready: Promise<unknown>): void {
    this.#output.delayUntil(ready);
  }

  refusalOf(bytes: number): Uint8Array | undefined {
    return this.#hasRoom(bytes, false) ? undefined : errorReply(this.memory.shortage());
  }

  /** Begins no further command, and ends a wait. Resolves when the others have their replies. */
  finish(): Promise<void> {
    this.#finishing ??= new Promise((resolve) => {
      this.#finished = resolve;
      this.client.isLeaving = true;
      this.client.waiter?.interrupt(EMPTY_BYTES);
      if (!this.#isBusy && (!this.#isRunning() || !this.#socket.writable)) this.#endCommands();
    });
    return this.#finishing;
  }

  /** Does the same as `finish`, and then ends the connection. */
  hangUp(): void {
    if (this.#isHungUp) return;
    this.#isHungUp = true;
    void this.finish().then(() => this.#linger());
  }

  #endCommands(): void {
    this.#isFinished = true;
    this.#finished!();
    this.#socket.resume();
  }

  /** Closing a socket that gets data resets the connection, and the client loses its last replies. */
  async #linger(): Promise<void> {
    const socket = this.#socket;
    if (this.#output.delay !== undefined) await this.#output.delay;
    if (socket.writable) socket.end();
    for (let ms = 0; ms < MAX_LINGER_MS && !socket.destroyed; ms += LINGER_MS) {
      this.#hasDiscarded = false;
      const isSending = socket.writableLength > 0;
      await sleep(this.client.port.clock, LINGER_MS);
      if (!this.#hasDiscarded && !isSending) break;
    }
    socket.destroy();
  }

  /** Whether it goes on by itself, when commands or messages have their replies. */
  get #isBusy(): boolean {
    return this.#isSuspended || this.#isReplyDue || this.#pipeline.isBusy;
  }

  /** Whether commands were taken from the parser and are not answered yet. */
  #isRunning(): boolean {
    const isAnswering = this.#pipeline.length > 0 || this.#rest !== undefined;
    return isAnswering || this.#work !== undefined || this.#burst !== undefined;
  }

  /** Whether the memory is that of one command or transaction, and not of a pipeline. */
  #isReceivingStep(): boolean {
    return this.#socket.writableLength <= MAX_UNSENT_BYTES || this.client.transaction !== undefined;
  }

  /** Backpressure: whether the client reads its replies too slowly. */
  #isFull(): boolean {
    const unsent = this.#output.unsentBytes();
    if (unsent <= ALWAYS_ALLOWED_BYTES) return false;
    const most = Math.max(MAX_UNSENT_BYTES, this.#parser.waitingBytes * UNSENT_SHARE);
    return unsent > most || this.client.caller === undefined || !this.#hasRoom(0, false);
  }

  #receive(chunk: Buffer): void {
    this.#hasDiscarded = this.#isFinished || !this.#socket.writable;
    if (this.#hasDiscarded) return;
    this.memory.hasMoved = true;
    this.#hasInput = true;
    const { totals } = this.client.port;
    totals.reads++;
    totals.receivedBytes += chunk.length;
    this.#parser.push(chunk);
    this.#advance();
  }

  /** Runs commands until there are no more, or one has to wait. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    // Without a connection, the commands that are left must not run: `MULTI` is forgotten already.
    while (!this.#isSuspended && !this.#isPostponed && this.#socket.writable && !this.#isFull()) {
      if (this.#isFinished || this.#isReplyDue) break;
      if (this.#pipeline.isBusy && !this.#canOverlap()) break;
      if (!this.#hasInput && !this.#isRunning()) {
        if (this.#hasEnded && !this.#waitForOutput()) this.#socket.end();
        break;
      }
      const now = this.host.now();
      if (this.host.hasTime(now)) this.#proceed(now);
      else this.#postpone();
    }
    this.#isAdvancing = false;
    this.#noteQueued();
    if (this.#isClosed) this.#release();
    else this.#regulate();
  }

  /** Whether further commands can begin while earlier ones are in flight. */
  #canOverlap(): boolean {
    const pipeline = this.#pipeline;
    if (this.#rest !== undefined) return true;
    if (this.#finished !== undefined) return false;
    if (pipeline.next !== undefined) return true;
    if (!this.#hasInput || this.#work !== undefined || !pipeline.hasRoom) return false;
    const bytes = this.#parser.position - pipeline.from;
    return bytes < thresholds.bytesInFlight && this.#hasRoom(0, false);
  }

  #proceed(now: number): void {
    const pipeline = this.#pipeline;
    if (this.#rest !== undefined) {
      this.#sendSlice(this.#rest, now);
      return;
    }
    const { blocked } = pipeline;
    if (blocked === undefined && pipeline.next === undefined && this.#work === undefined) {
      this.#collect(now);
      if (this.client.port.queued.size > 0 && this.#waitForSubscriptions()) return;
    }
    if (this.#output.delay !== undefined && !this.#passesDelay() && this.#waitForOutput()) return;
    if (blocked !== undefined) {
      this.#blocked ??= workOf(blockAfterAttempt(blocked, this.client));
      this.#continue(this.#blocked, now);
    } else if (pipeline.next !== undefined) pipeline.start();
    else if (this.#work !== undefined && pipeline.length === 0) {
      this.#continue(this.#work, this.host.now());
    }
  }

  #noteQueued(): void {
    if (!this.#hasQueued && this.#work === undefined && this.#parser.waitingBytes === 0) return;
    const { caller, waiter, lastCommand } = this.client;
    const goesOn = (this.#isBusy || this.#isPostponed) && waiter?.isBlocked !== true;
    this.#hasQueued = this.#queued.update(
      goesOn && caller !== undefined && !this.#isClosed,
      this.#work !== undefined && lastCommand.endsWith('subscribe'),
    );
  }

  /** Lets commands that can publish wait for the subscriptions that have arrived before them. */
  #waitForSubscriptions(): boolean {
    const { lastCommand, port } = this.client;
    const { steps = [], hasMessages = false } = this.#pipeline.unsent ?? {};
    const mayPublish =
      hasMessages ||
      (this.#work !== undefined && PUBLISHING_WORK.test(lastCommand)) ||
      steps.some(hasScript) ||
      (!steps.every(isReadOnly) && mayCauseEvents(port.backend));
    const done = mayPublish ? this.#queued.ofOthers() : undefined;
    if (done !== undefined) this.#wait(done);
    return done !== undefined;
  }

  /** Changes of subscriptions take effect while earlier ones wait for their confirmations. */
  #passesDelay(): boolean {
    const { next, blocked, length } = this.#pipeline;
    if (next?.hasMessages || next?.steps.length || blocked || this.client.isLeaving) return false;
    const isWork = length === 0 && this.#work !== undefined;
    return !isWork || this.client.lastCommand.endsWith('subscribe');
  }

  /** Returns false if the output is not delayed. */
  #waitForOutput(): boolean {
    const { delay } = this.#output;
    if (delay !== undefined) this.#wait(delay);
    return delay !== undefined;
  }

  #postpone(): void {
    this.#isPostponed = true;
    this.host.postpone(() => {
      this.#isPostponed = false;
      this.#advance();
    });
  }

  #wait(done: Promise<unknown>): void {
    this.#isSuspended = true;
    void done.then(() => {
      this.#isSuspended = false;
      this.#advance();
    });
  }

  /** Reads from the socket only while there is memory for it. */
  #regulate(): void {
    const parser = this.#parser;
    const hasRoom = this.#hasRoom(0, false);
    if (this.#isFinished) return;
    let reads = true;
    const { waiter } = this.client;
    if (waiter?.isBlocked) {
      // A shortage of memory alone ends no wait.
      reads = parser.waitingBytes <= (hasRoom ? MAX_BLOCKED_BYTES : ALWAYS_ALLOWED_BYTES);
      if (!reads) waiter.interrupt(TOO_MUCH_BEHIND);
    } else if (this.#isPostponed) reads = parser.waitingBytes <= MAX_POSTPONED_BYTES;
    else if (this.#isBusy) reads = hasRoom && parser.waitingBytes <= MAX_WAITING_BYTES;
    else if (this.#isFull()) reads = hasRoom && this.client.caller !== undefined;
    // The bytes are the beginning of a large command. To wait for memory could take forever.
    else if (!hasRoom && parser.bytes > ALWAYS_ALLOWED_BYTES && parser.drop()) this.#count();
    if (reads === this.#socket.isPaused()) {
      if (reads) this.#socket.resume();
      else this.#socket.pause();
    }
  }

  #hasRoom(bytes: number, isFirst: boolean): boolean {
    const used = this.#count();
    if (used + bytes <= ALWAYS_ALLOWED_BYTES) return true;
    return this.memory.hasRoom(
      bytes,
      isFirst || (used > LARGE_STEP_BYTES && this.#isReceivingStep()),
    );
  }

  /** Tells the host how much memory the connection uses, and returns that. */
  #count(): number {
    const { client, memory } = this;
    const pipeline = this.#pipeline;
    const unsent = this.#output.bytes;
    const from = Math.min(pipeline.from, this.#workFrom, this.#transactionFrom);
    const bytes = this.#parser.bytesFrom(from) + pipeline.bytes + client.bytes + unsent;
    this.#hasUnsent = unsent > 0;
    if (bytes !== memory.bytes) memory.add(bytes - memory.bytes);
    return bytes;
  }

  /** Frees what a closed connection has used. The backend keeps commands until it has answered. */
  #release(): void {
    if (this.#isBusy || this.#isPostponed) return;
    this.#rest?.close();
    this.#rest = undefined;
    this.#finished?.();
    while (this.client.unsubscribeSome()) {
      if (this.host.hasTime(this.host.now())) continue;
      this.#postpone();
      return;
    }
    this.#pipeline.close();
    this.client.reset();
    this.memory.close();
  }

  /** Takes the next burst from the parser. A command that has to wait for it ends it. */
  #collect(now: number): void {
    const { client } = this;
    const { keptFrom } = this.#parser;
    const burst = new Burst(Math.min(keptFrom, this.#transactionFrom), now);
    this.#burst = burst;
    this.#workFrom = burst.from;
    this.#workBeganAt = now;
    this.#tally.begin(now);
    client.activeAt = now;
    this.#parse(burst);
    this.#burst = undefined;
    const { transaction } = client;
    if (transaction === undefined || transaction.isBroken) this.#transactionFrom = NOWHERE;
    else if (transaction !== this.#transaction) this.#transactionFrom = keptFrom;
    this.#transaction = transaction;
    if (this.#work === undefined) {
      burst.bytes = client.runningBytes;
      this.#endWork();
    }
    if (burst.replies.length > 0) this.#pipeline.add(burst);
  }

  #parse(burst: Burst): void {
    const { client } = this;
    const parser = this.#parser;
    parser.isTrusted = client.caller !== undefined;
    try {
      // Port commands that take long either have long words or give long replies.
      let checkAt = parser.position + BYTES_BETWEEN_CHECKS;
      while (this.#work === undefined && burst.isOpen) {
        const words = parser.next();
        if (words === undefined) this.#hasInput = false;
        if (words === undefined || words === UNFINISHED) return;
        checkAt -= this.#take(words, burst);
        if (parser.position < checkAt) continue;
        if (!this.host.hasTime(this.host.now())) return;
        checkAt = parser.position + BYTES_BETWEEN_CHECKS;
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#tally.note('other');
      this.#work = workOf(() => {
        client.isLeaving = true;
        return errorMessage(`ERR Protocol error: ${error.message}`);
      });
    }
  }

  /** Adds a command to the burst. Returns the size of its reply, if it has one already. */
  #take(words: Command, burst: Burst): number {
    const { client } = this;
    let found: Answer;
    try {
      found = answer(words, client);
    } catch (error) {
      // An unexpected error concerns one command, and not the other connections of the process.
      found = failure(error);
    }
    if (found instanceof Uint8Array) {
      this.#tally.note(client.kind, client.stats, words);
      burst.add(found);
      return found.length;
    }
    const timed = isLater(found) ? client.work : undefined;
    this.#tally.note(client.kind, client.stats, words, isStep(found) ? found : timed);
    client.runningBytes += words.length * WORD_MEMORY;
    if (isLater(found)) this.#work = workOf(found);
    else burst.add(found);
    if (timed !== undefined) timed.runMs = 0;
    return 0;
  }

  #endWork(): void {
    this.#work = undefined;
    this.#workFrom = NOWHERE;
    this.client.runningBytes = 0;
    this.client.reservedBytes = 0;
  }

  /** Writes the replies that the pipeline has. Pops go back if their client has left. */
  #reply(): void {
    const { client } = this;
    const pipeline = this.#pipeline;
    if (this.#rest !== undefined) return;
    const pops = this.isGone && client.replyMode === 'on' ? pipeline.unsentPops() : undefined;
    if (!pops?.steps.length) this.#writeReplies();
    // All go back together, which keeps their order.
    else if (!pipeline.isBusy) {
      const asked = this.#beginReply(pipeline.firstReply).then((isReceived) => {
        if (!isReceived) void client.giveBack(pops.steps, client.caller!, pops.replies);
        this.#writeReplies();
      });
      this.#replyAfter(asked);
    }
  }

  #replyAfter(ready: Promise<void>): void {
    this.#isReplyDue = true;
    void ready.then(() => {
      this.#isReplyDue = false;
      this.#reply();
      this.#advance();
    });
  }

  #writeReplies(): void {
    const replies = this.#pipeline.takeReplies(this.#takeRest);
    if (replies.length > 0 || !this.#pipeline.isBusy) this.#send(replies);
  }

  readonly #takeRest = (rest: ReplyRest): void => {
    this.#rest = rest;
    this.holdMessages();
  };

  /**
   * Resolves with whether a client that has ended its side still reads. Only a write tells: after
   * the first byte, the second one fails if it has closed its socket. `#send` writes the rest.
   */
  async #beginReply(first: Uint8Array): Promise<boolean> {
    const socket = this.#socket;
    for (const waitMs of [RESET_MS, 1]) {
      if (!socket.writable) return false;
      this.#output.write(first.subarray(this.#sentBytes, ++this.#sentBytes));
      await sleep(this.client.port.clock, waitMs);
    }
    return socket.writable;
  }

  /** After the first byte of a reply, only the end of the connection can report an error. */
  #sendSlice(slices: ReplyRest, now: number): void {
    const loaded = slices.ready?.();
    if (loaded !== undefined) {
      this.#wait(loaded);
      return;
    }
    let slice: Uint8Array | undefined;
    try {
      slice = slices.next();
      this.#tally.sliced(this.host.now() - now, slice === undefined);
    } catch (error) {
      this.fail(DleError.from(error));
      return;
    }
    this.memory.hasMoved = true;
    if (slice !== undefined) {
      this.#output.writeAll([slice]);
      // A write of another client needs several turns, so these must be short.
      this.#postpone();
      return;
    }
    this.#rest = undefined;
    slices.close();
    this.#sendHeld();
    this.#reply();
  }

  /** Does the next piece of a command of the port. */
  #continue(work: PortWork, now: number): void {
    let reply: Uint8Array;
    try {
      const { done, value } = work.next();
      this.client.work.runMs += this.host.now() - now;
      if (!done) {
        if (value !== undefined) this.#wait(value);
        return;
      }
      reply = value;
    } catch (error) {
      reply = failure(error);
    }
    if (work === this.#blocked) {
      this.#blocked = undefined;
      this.client.work.runMs = 0;
      if (this.#work === undefined) this.#endWork();
      this.#pipeline.unblock(reply);
      this.#reply();
      return;
    }
    this.#endWork();
    this.#tally.answered([reply], false, this.#workBeganAt);
    this.#send([reply]);
  }

  #sendHeld(): void {
    const { messages } = this.#held!;
    this.#held = undefined;
    for (const message of messages) this.#output.writeShared(message);
  }

  #send(replies: readonly Uint8Array[]): void {
    const socket = this.#socket;
    if (!socket.writable) return;
    this.memory.hasMoved = true;
    const sent = this.#sentBytes;
    this.#sentBytes = 0;
    const wanted = this.client.wanted(replies);
    const unsent = sent === 0 ? wanted : wanted.with(0, wanted[0]!.subarray(sent));
    const held = this.#rest === undefined ? this.#held : undefined;
    // One write: between two, the client could read from its cache what it has just replaced.
    if (held !== undefined && this.client.tracker !== undefined) {
      this.#output.writeAll([...unsent, ...held.messages.splice(0)]);
    } else this.#output.writeAll(unsent);
    if (held !== undefined) this.#sendHeld();
    // Anything that the client still sends is discarded.
    if (this.#rest !== undefined || this.#pipeline.isBusy) return;
    if (this.#finished !== undefined) this.#endCommands();
    else if (this.client.isLeaving) socket.end(() => socket.destroy());
  }
}
