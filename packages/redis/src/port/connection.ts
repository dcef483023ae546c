import { DleError } from '@dle/common';
import type { Command, Step } from '../backend.js';
import { errorReply } from '../protocol/errors.js';
import { errorMessage, joinReplies } from '../protocol/replies.js';
import { ProtocolError, RequestParser } from '../protocol/request-parser.js';
import { answer } from './answer.js';
import { type Answer, type Later, Message } from './answers.js';
import type { Client } from './client.js';
import type { PortSocket } from './port-socket.js';

/** With so many received bytes waiting for commands before them, the socket is not read. */
const MAX_WAITING_BYTES = 1024 * 1024;
/** With so many unsent bytes, no further commands run. */
const MAX_UNSENT_BYTES = 1024 * 1024;
/** A subscriber that reads too slowly loses its connection, as in Redis. */
const MAX_UNSENT_MESSAGES = 32 * 1024 * 1024;
/** A run has at most so many steps. */
const MAX_STEPS = 256;
/** Up to this size, replies are copied into one array: the socket has a cost for each. */
const MAX_JOINED = 64 * 1024;

/** Takes the place of a reply that the backend will give. */
const PENDING = new Uint8Array(0);

/**
 * Reads commands from a socket and writes their replies in the same order. Commands that have
 * arrived together go to the backend together. At most one such run is in flight, and what arrives
 * meanwhile joins the next one.
 */
export class Connection {
  readonly #socket: PortSocket;
  readonly #client: Client;
  readonly #parser = new RequestParser();
  /** The replies of the present run, with `PENDING` for those of its steps. */
  #replies: Uint8Array[] = [];
  #steps: Step[] = [];
  /** Messages at the beginning of the run. They are sent before its steps run. */
  #messages: Message[] = [];
  /** A message that is sent when all commands before it are answered. */
  #nextMessage: Message | undefined;
  /** A command that runs when all before it are answered. */
  #later: Later | undefined;

  #isAdvancing = false;
  /** Whether commands are running. */
  #isBusy = false;
  /** Whether the client reads its replies too slowly. */
  #isFull = false;
  /** Whether the client has sent its last command. */
  #hasEnded = false;

  constructor(socket: PortSocket, client: Client) {
    this.#socket = socket;
    this.#client = client;
    socket.on('data', (chunk) => {
      this.#parser.push(chunk as Buffer);
      this.#advance();
    });
    socket.on('drain', () => {
      this.#isFull = false;
      this.#advance();
    });
    socket.on('end', () => {
      this.#hasEnded = true;
      this.#advance();
    });
  }

  /** Sends what the client has not asked for. */
  push(message: Uint8Array): void {
    if (this.#socket.writableLength > MAX_UNSENT_MESSAGES) this.#socket.destroy();
    else this.#socket.write(message);
  }

  /** Ends the connection when the commands that are running have their replies. */
  hangUp(): void {
    this.#client.isLeaving = true;
    if (!this.#isBusy) this.#socket.end();
  }

  /** Runs commands until there are no more, or one has to wait. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    // Without a connection, the commands that are left must not run: `MULTI` is forgotten already.
    while (!this.#isBusy && !this.#isFull && this.#socket.writable) {
      if (this.#replies.length === 0) this.#collect();
      if (this.#messages.length > 0) {
        this.#isBusy = true;
        this.#sendMessages();
      } else if (this.#steps.length > 0) {
        this.#isBusy = true;
        this.#client.run(this.#steps, this.#finish);
      } else if (this.#replies.length > 0) {
        this.#send(this.#replies);
      } else if (this.#later !== undefined) {
        this.#runLater(this.#later);
      } else {
        if (this.#hasEnded) this.#socket.end();
        break;
      }
    }
    this.#isAdvancing = false;
    // Otherwise the bytes are the beginning of a large command, and its end must arrive.
    const isHeld = this.#isBusy || this.#isFull;
    const isFlooded = isHeld && this.#parser.waitingBytes > MAX_WAITING_BYTES;
    if (isFlooded !== this.#socket.isPaused()) {
      if (isFlooded) this.#socket.pause();
      else this.#socket.resume();
    }
  }

  /** Takes commands for the next run. */
  #collect(): void {
    const client = this.#client;
    this.#parser.isTrusted = client.caller !== undefined;
    if (this.#nextMessage !== undefined) {
      this.#messages.push(this.#nextMessage);
      this.#replies.push(PENDING);
      this.#nextMessage = undefined;
    }
    try {
      while (this.#later === undefined && this.#replies.length < MAX_STEPS) {
        const words = this.#parser.next();
        if (words === undefined) return;
        const found = this.#answer(words);
        if (found instanceof Uint8Array) {
          this.#replies.push(found);
        } else if (typeof found === 'function') {
          this.#later = found;
        } else if (found instanceof Message) {
          if (this.#replies.length > this.#messages.length) {
            this.#nextMessage = found;
            return;
          }
          this.#messages.push(found);
          this.#replies.push(PENDING);
        } else {
          this.#steps.push(found);
          this.#replies.push(PENDING);
        }
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#later = () => {
        client.isLeaving = true;
        return errorMessage(`ERR Protocol error: ${error.message}`);
      };
    }
  }

  /** An unexpected error concerns one command, and not the other connections of the process. */
  #answer(words: Command): Answer {
    try {
      return answer(words, this.#client);
    } catch (error) {
      return failure(error);
    }
  }

  async #sendMessages(): Promise<void> {
    const sent = this.#messages.map(({ send }) => send().catch(failure));
    for (const [at, reply] of (await Promise.all(sent)).entries()) this.#replies[at] = reply;
    this.#messages = [];
    this.#isBusy = false;
    this.#advance();
  }

  readonly #finish = (results: readonly Uint8Array[]): void => {
    const replies = this.#replies;
    let next = 0;
    for (let at = 0; next < results.length; at++) {
      if (replies[at] === PENDING) replies[at] = results[next++]!;
    }
    // After large replies, steps are left. They run when the client has read these.
    this.#steps = this.#steps.slice(next);
    const left = this.#steps.length > 0 ? replies.splice(replies.indexOf(PENDING)) : undefined;
    this.#send(replies);
    if (left !== undefined) this.#replies = left;
    this.#isBusy = false;
    this.#advance();
  };

  #runLater(later: Later): void {
    this.#later = undefined;
    let reply: Uint8Array | Promise<Uint8Array>;
    try {
      reply = later();
    } catch (error) {
      reply = failure(error);
    }
    if (reply instanceof Uint8Array) {
      this.#send([reply]);
      return;
    }
    this.#isBusy = true;
    reply.catch(failure).then((settled) => {
      this.#send([settled]);
      this.#isBusy = false;
      this.#advance();
    });
  }

  #send(replies: readonly Uint8Array[]): void {
    this.#replies = [];
    const socket = this.#socket;
    let size = 0;
    for (const reply of replies) size += reply.length;
    if (socket.destroyed) return;
    if (size <= MAX_JOINED) {
      if (size > 0) socket.write(joinReplies(replies));
    } else {
      socket.cork();
      for (const reply of replies) socket.write(reply);
      socket.uncork();
    }
    this.#isFull = socket.writableLength > MAX_UNSENT_BYTES;
    // Whatever the client still sends, there is nobody to read it.
    if (this.#client.isLeaving) socket.end(() => socket.destroy());
  }
}

function failure(error: unknown): Uint8Array {
  return errorReply(DleError.from(error));
}
