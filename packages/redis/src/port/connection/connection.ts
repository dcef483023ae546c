import { DleError } from '@dle/common';
import { assert, EMPTY_BYTES, pooledBytes } from '@dle/common/internal';
import type { ReplyRest } from '../../backend.js';
import { errorReply, failureOf } from '../../protocol/errors.js';
import { thresholds } from '../../thresholds.js';
import { failure, type PortWork, workOf } from '../answers.js';
import type { Buffers, Link, PortClient } from '../client.js';
import { BEHIND_DROPPED, CLIENT_LEFT, isDropped, STALE_MS } from '../dropped.js';
import {
  ALWAYS_ALLOWED_BYTES,
  type ConnectionMemory,
  type HostedConnection,
  type PortHost,
} from '../host.js';
import { blockAfterAttempt } from '../keys/blocking.js';
import { CommandReader } from './command-reader.js';
import { ConnectionEnd } from './connection-end.js';
import { type ConnectionState, FlowControl } from './flow-control.js';
import { Output } from './output.js';
import { Pipeline, type PipelineOwner } from './pipeline.js';
import type { PortSocket } from './port-socket.js';
import { ReplyWriter } from './reply-writer.js';
import { Tally } from './tally.js';

/** Closing an idle connection with less memory is not worth it, in bytes. */
const NEGLIGIBLE_BYTES = 4_096;
/** Up to this many bytes, copying in a loop is faster than making a view of them. */
const LOOP_BYTES = 192;
const LEFT = errorReply(CLIENT_LEFT);

/**
 * Runs the commands of a socket, and answers them in their order. It decides what happens next, and
 * takes the time for that from the host. Its parts do the work:
 *
 *     socket ─► CommandReader ─► Pipeline ─► ReplyWriter ─► Output ─► socket
 *                    └─ work of the port ────────┘
 *
 * `FlowControl` limits the memory of all of them, and `ConnectionEnd` ends the connection.
 *
 * | state       | it waits for                                     | what calls `#advance`     |
 * | ----------- | ------------------------------------------------ | ------------------------- |
 * | `idle`      | commands, a client that reads, or memory         | the socket, or `retry`    |
 * | `busy`      | calls in flight. Further bursts may begin        | `answered`                |
 * |             | a promise (`#isSuspended`). Nothing begins       | that promise              |
 * |             | replies to be written (`#isReplyDue`). The same  | the callback that does it |
 * | `postponed` | a later turn of the event loop                   | the host                  |
 * | `finished`  | the end of the socket                            | the socket                |
 *
 * Invariants:
 *
 * - Only `#advance` begins commands, and it is never entered twice.
 * - Work of the port runs only while the pipeline is empty, so its reply is the next one.
 * - A client that ends its side (`#hasEnded`) gets all replies. Waits for keys end, and so do
 *   retries. After a change of leader, its remaining commands fail.
 * - Behind a dropped command, no command runs, and the connection ends.
 * - A closed connection (`#isClosed`) begins nothing. It keeps its memory while it is busy.
 */
export class Connection implements HostedConnection, Link, PipelineOwner {
  readonly client: PortClient;
  readonly host: PortHost;
  readonly memory: ConnectionMemory;
  readonly #socket: PortSocket;
  readonly #output: Output;
  readonly #tally: Tally;
  readonly #reader: CommandReader;
  readonly #writer: ReplyWriter;
  readonly #flow: FlowControl;
  readonly #end: ConnectionEnd;
  readonly #pipeline: Pipeline;
  /** The work that waits for a key on behalf of the blocking command in `Pipeline.blocked`. */
  #blocked: PortWork | undefined;

  #isAdvancing = false;
  /** Whether the connection waits for a promise, and begins no command meanwhile. */
  #isSuspended = false;
  /** Whether a callback is pending that will write the replies that have arrived. */
  #isReplyDue = false;
  /** Whether the connection waits for a later turn of the event loop. */
  #isPostponed = false;
  /** Whether the client has sent its last command. */
  #hasEnded = false;
  /** The value of `Backend.leaderTerm` at that time. */
  #endedIn = 0;
  /** Whether a probe has shown that a client that has ended its side still reads. */
  #isReading = false;
  #isClosed = false;

  constructor(socket: PortSocket, host: PortHost, clientOf: (link: Link) => PortClient) {
    this.#socket = socket;
    this.host = host;
    this.client = clientOf(this);
    this.memory = host.open(this);
    this.#tally = new Tally(host, this.client);
    this.#reader = new CommandReader(this.client, host, this.#tally);
    this.#pipeline = new Pipeline(this.client, this.#tally, this);
    const { clock } = this.client.port;
    const taken = (): void => {
      this.memory.hasMoved = true;
      if (this.#flow.hasUnsent) this.#advance();
    };
    this.#output = new Output(socket, this.client.port.totals, taken, () => this.retry());
    const { client, memory } = this;
    const [reader, pipeline, output] = [this.#reader, this.#pipeline, this.#output];
    const parts = { socket, client, memory, reader, pipeline, output };
    this.#flow = new FlowControl(parts, () => this.#state());
    this.#writer = new ReplyWriter(socket, client, output, this.#flow);
    this.#end = new ConnectionEnd(socket, output, clock);
    socket.on('data', (chunk) => this.#receive(chunk as Buffer));
    socket.lend?.((bytes, length) => {
      if (this.#reader.parser.copiesChunk) {
        this.#receive(Buffer.from(bytes.buffer, bytes.byteOffset, length));
        return;
      }
      // A pooled chunk keeps its whole pool in memory, so a connection holds at most one such
      // chunk. A pool has 64 KiB.
      const isPooled = this.memory.bytes === 0 && length < NEGLIGIBLE_BYTES;
      const chunk = isPooled
        ? (pooledBytes(length) as unknown as Buffer)
        : Buffer.allocUnsafeSlow(length);
      if (length > LOOP_BYTES) chunk.set(new Uint8Array(bytes.buffer, bytes.byteOffset, length));
      else for (let at = 0; at < length; at++) chunk[at] = bytes[at]!;
      this.#receive(chunk);
    }, ALWAYS_ALLOWED_BYTES);
    socket.on('end', () => {
      this.#endedIn = this.client.port.backend.leaderTerm;
      this.#hasEnded = true;
      this.client.waiter?.interrupt(EMPTY_BYTES);
      this.#advance();
    });
    // An error needs no handling: the event `close` follows, as after a normal end.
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
    return this.#reader.parser.hasSentInline;
  }

  get isInPipeline(): boolean {
    return (
      this.#pipeline.length +
        this.#reader.burst!.replies.length +
        this.#reader.parser.waitingBytes >
      0
    );
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  get isGone(): boolean {
    return this.#hasEnded || this.#isClosed || !this.#socket.writable;
  }

  refusal(): Uint8Array | undefined {
    if (this.#pipeline.isBroken) return BEHIND_DROPPED;
    if (!this.#hasEnded) return this.#isClosed ? LEFT : undefined;
    return this.#endedIn === this.client.port.backend.leaderTerm ? undefined : LEFT;
  }

  get buffers(): Buffers {
    return {
      receivedBytes: this.#reader.parser.waitingBytes,
      unsentBytes: this.#output.unsentBytes(),
      unsentWrites: this.#output.waitingWrites,
      isReading: !this.#socket.isPaused(),
    };
  }

  beginWait(): void {
    // During a wait, no reply is in flight that messages would have to follow.
    this.#writer.releaseMessages();
    this.#flow.regulate();
  }

  endWait(): void {
    this.#reader.workBeganAt = this.host.now();
    this.#pipeline.restart(this.#reader.workBeganAt);
  }

  whenAnswered(): Promise<void> | undefined {
    return this.#pipeline.whenAnswered();
  }

  hasRoomFor(bytes: number): boolean {
    return this.#flow.hasRoom(bytes, true);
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
    // While a command runs, send no error: the client would take it for that command's reply.
    if (socket.writable && this.#output.unsentBytes() === 0 && !this.#isRunning()) {
      socket.write(errorReply(reason));
    }
    socket.destroy();
  }

  retry(): void {
    if (this.memory.bytes > 0) this.#advance();
  }

  push(message: Uint8Array): void {
    this.#writer.push(message);
  }

  holdMessages(): void {
    this.#writer.holdMessages();
  }

  delayOutput(ready: Promise<unknown>): void {
    this.#output.delayUntil(ready);
  }

  refusalOf(bytes: number): Uint8Array | undefined {
    return this.#flow.hasRoom(bytes, false) ? undefined : errorReply(this.memory.shortage());
  }

  /**
   * Begins no further command, and ends a blocking wait. Resolves when the commands that have begun
   * are answered.
   */
  finish(): Promise<void> {
    return this.#end.begin(() => {
      this.client.isLeaving = true;
      this.client.deliveries?.confirm();
      this.client.waiter?.interrupt(EMPTY_BYTES);
      if (!this.#isBusy && (!this.#isRunning() || !this.#socket.writable)) this.#end.complete();
    });
  }

  /** Does the same as `finish`, and then ends the connection. */
  hangUp(): void {
    this.#end.hangUpAfter(this.finish());
  }

  #state(): ConnectionState {
    if (this.#end.phase === 'finished') return 'finished';
    if (this.#isPostponed) return 'postponed';
    return this.#isBusy ? 'busy' : 'idle';
  }

  /**
   * Whether the connection will resume by itself, once pending commands or messages are answered.
   */
  get #isBusy(): boolean {
    return this.#isSuspended || this.#isReplyDue || this.#pipeline.isBusy;
  }

  /** Whether commands were taken from the parser and are not answered yet. */
  #isRunning(): boolean {
    const isAnswering = this.#pipeline.length > 0 || this.#writer.rest !== undefined;
    return isAnswering || this.#reader.work !== undefined || this.#reader.burst !== undefined;
  }

  #receive(chunk: Buffer): void {
    this.memory.pass?.(chunk.length);
    if (this.#end.discards()) {
      // Hundreds of clients that keep sending must not take the whole turn.
      if (this.host.hasTime(this.host.now()) || this.#socket.isPaused()) return;
      this.#socket.pause();
      this.host.postpone(() => void this.#socket.resume());
      return;
    }
    this.memory.hasMoved = true;
    const { totals } = this.client.port;
    totals.reads++;
    totals.receivedBytes += chunk.length;
    this.client.deliveries?.heard();
    this.#reader.push(chunk);
    this.#advance();
  }

  /** Runs commands until there are no more, or one has to wait. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    // After the socket has closed, the remaining commands must not run: their `MULTI` is forgotten.
    while (
      !this.#isSuspended &&
      !this.#isPostponed &&
      this.#socket.writable &&
      !this.#flow.isFull()
    ) {
      if (this.#end.phase === 'finished' || this.#isReplyDue) break;
      if (this.#pipeline.isBusy && !this.#canOverlap()) break;
      if (!this.#reader.hasInput && !this.#isRunning()) {
        // Commands in the network look like those that the client sends after it has the error.
        if (this.#pipeline.isBroken) this.hangUp();
        if (this.#hasEnded && !this.#waitForOutput()) this.#socket.end();
        break;
      }
      const now = this.host.now();
      if (this.host.hasTime(now)) this.#proceed(now);
      else this.#postpone();
    }
    this.#isAdvancing = false;
    if (this.#isClosed) this.#release();
    else this.#flow.regulate();
  }

  /** Whether further commands can begin while earlier ones are in flight. */
  #canOverlap(): boolean {
    const pipeline = this.#pipeline;
    if (this.#writer.rest !== undefined) return true;
    if (this.#end.phase !== 'serving') return false;
    if (pipeline.next !== undefined) return true;
    if (!this.#reader.hasInput || this.#reader.work !== undefined || !pipeline.hasRoom)
      return false;
    const bytes = this.#reader.parser.position - pipeline.from;
    return bytes < thresholds.bytesInFlight && this.#flow.hasRoom(0, false);
  }

  #proceed(now: number): void {
    const pipeline = this.#pipeline;
    if (this.#writer.rest !== undefined) {
      this.#sendSlice(this.#writer.rest, now);
      return;
    }
    const { blocked } = pipeline;
    if (blocked === undefined && pipeline.next === undefined && this.#reader.work === undefined) {
      const burst = this.#reader.collect(now);
      if (burst.replies.length > 0) pipeline.add(burst);
    }
    if (this.#output.delay !== undefined && !this.#passesDelay() && this.#waitForOutput()) return;
    if (blocked !== undefined) {
      this.#blocked ??= workOf(blockAfterAttempt(blocked, this.client));
      this.#continue(this.#blocked, now);
    } else if (pipeline.next !== undefined) pipeline.start();
    else if (this.#reader.work !== undefined && pipeline.length === 0) {
      this.#continue(this.#admitted(this.#reader.work), this.host.now());
    }
  }

  /** Returns the work of the port, or its refusal if it may not begin. */
  #admitted(work: PortWork): PortWork {
    const refusal = this.#reader.hasWorkBegun ? undefined : this.refusal();
    this.#reader.hasWorkBegun = true;
    // A subscription ends with the connection. Libraries renew it then, but not after an error.
    if (refusal === undefined || this.client.lastCommand.endsWith('subscribe')) return work;
    return workOf(refusal);
  }

  /**
   * Whether the next work may run although the output is delayed. Changes of subscriptions may, so
   * they take effect while earlier changes wait for their confirmations.
   */
  #passesDelay(): boolean {
    const { next, blocked, length } = this.#pipeline;
    if (next?.hasMessages || next?.steps.length || blocked || this.client.isLeaving) return false;
    const isWork = length === 0 && this.#reader.work !== undefined;
    return !isWork || this.client.lastCommand.endsWith('subscribe');
  }

  /** Suspends the connection until the delay of its output ends. Returns false if there is none. */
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

  /**
   * Frees what a closed connection has used. This waits until the backend has answered, because the
   * backend holds the commands until then.
   */
  #release(): void {
    if (this.#isBusy || this.#isPostponed) return;
    this.#writer.rest?.close();
    this.#writer.rest = undefined;
    this.#end.release();
    while (this.client.unsubscribeSome()) {
      if (this.host.hasTime(this.host.now())) continue;
      this.#postpone();
      return;
    }
    this.#pipeline.close();
    this.#output.close();
    this.client.endDeliveries();
    this.client.reset();
    this.memory.close();
  }

  /**
   * Writes the replies that the pipeline has. If the client has left, its last pops are undone.
   */
  #reply(): void {
    const { client } = this;
    const pipeline = this.#pipeline;
    if (this.#writer.rest !== undefined) return;
    const pops = this.isGone && client.replyMode === 'on' ? pipeline.unsentPops() : undefined;
    if (pops === undefined || (pops.steps.length === 0 && !this.#mayBeStale()))
      this.#writeReplies();
    // All pops are put back together, which keeps their order.
    else if (!pipeline.isBusy) {
      const asked = this.#writer.probe(pipeline.firstReply).then((isReceived) => {
        this.#isReading = isReceived;
        if (!isReceived) void client.giveBack(pops.steps, client.caller!, pops.replies);
        this.#writeReplies();
      });
      this.#replyAfter(asked);
    }
  }

  /** Whether commands have waited so long to begin that their client may have given them up. */
  #mayBeStale(): boolean {
    const pipeline = this.#pipeline;
    if (this.#isReading || pipeline.length === 0 || pipeline.firstReply.length === 0) return false;
    const hasMore = pipeline.hasUnsent || this.#reader.hasInput || this.#reader.work !== undefined;
    return hasMore && this.#socket.writable && this.host.now() - pipeline.beganAt! > STALE_MS;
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
    const replies = this.#pipeline.takeReplies(this.#writer.beginRest);
    if (replies.length > 0 || !this.#pipeline.isBusy) this.#send(replies);
  }

  /**
   * Sends the next slice of a long reply. After the first byte of a reply, an error can be reported
   * only by closing the connection.
   */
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
      // Yield after each slice: a write of another client needs several turns, so turns must be
      // short.
      this.#postpone();
      return;
    }
    this.#writer.endRest();
    this.#reply();
  }

  /** Runs the next piece of a command that the port answers itself. */
  #continue(work: PortWork, now: number): void {
    let reply: Uint8Array;
    let isOwn = false;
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
      // The faults of a cluster are all `DleError`s.
      isOwn = !(error instanceof DleError);
    }
    if (work === this.#blocked) {
      this.#blocked = undefined;
      this.client.work.runMs = 0;
      if (this.#reader.work === undefined) this.#reader.endWork();
      this.#pipeline.unblock(reply);
      this.#reply();
      return;
    }
    assert(this.#pipeline.length === 0, 'the reply of work of the port is the next one');
    // A `WATCH` whose keys do not fit into memory aborts only its transaction.
    isOwn ||= this.client.lastCommand === 'watch' && failureOf(reply)?.code === 'DLE_OVERLOADED';
    this.#pipeline.isBroken ||= !isOwn && isDropped(reply);
    this.#reader.endWork();
    this.#tally.answered([reply], false, this.#reader.workBeganAt);
    this.#send([reply]);
  }

  #send(replies: readonly Uint8Array[]): void {
    const socket = this.#socket;
    if (!socket.writable) return;
    this.memory.hasMoved = true;
    this.#writer.write(replies);
    // Anything that the client still sends is discarded.
    if (this.#writer.rest !== undefined || this.#pipeline.isBusy) return;
    if (this.#end.phase !== 'serving') this.#end.complete();
    else if (!this.client.isLeaving) return;
    else if (this.#output.delay === undefined) socket.end(() => socket.destroy());
    else this.hangUp();
  }
}
