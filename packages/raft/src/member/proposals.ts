import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { bytesOf, randomId } from '@dle/common/internal';
import { outcomeUnknown } from '../driver/errors.js';
import type { RaftConfig } from '../driver/raft-config.js';
import type { Runtime } from './options.js';

/** Each command in the log begins with `0 sender, 10 bytes   10 number u48   16 term f64`. */
export const TAG_BYTES = 24;
const SENDER_BYTES = 10;
const NUMBER_BYTES = 6;
const TERM_AT = 16;
/** The memory of a call in addition to its command. */
const CALL_BYTES = 512;
/** Further calls wait here while this much is on its way, so that they overload no connection. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** The way to the leader of `term`. An error of `send` says by its `effect` whether it has failed. */
export interface Route {
  readonly term: number;
  send(tagged: Uint8Array): Promise<unknown>;
}

interface Call<Result> {
  readonly number: number;
  readonly command: Uint8Array;
  readonly deadline: number;
  readonly result: PromiseWithResolvers<Result>;
  /** The term of the attempt that may take effect, or 0 if there is none. */
  term: number;
  /** Whether that attempt may be part of a snapshot, which does not show its commands. */
  mayBeSkipped: boolean;
  refusal?: DleError;
}

/** Returns the only term in which a command may take effect. */
export function termOf(tagged: Buffer): number {
  return tagged.readDoubleLE(TERM_AT);
}

/**
 * The commands that this member has proposed, until it applies them. Each attempt is valid in one
 * term. When the member applies an entry of a later term and has not seen its command, the attempt
 * is lost for certain. It can then be repeated, and no command takes effect twice.
 */
export class Proposals<Result> {
  readonly #runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly #config: Pick<RaftConfig, 'requestTimeoutMs' | 'maxProposalBytes'>;
  readonly #route: () => Route | undefined;
  readonly #sender: Buffer;
  /** By number, the oldest first. */
  readonly #calls = new Map<number, Call<Result>>();
  readonly #unsent = new Set<Call<Result>>();
  #count = 0;
  #bytes = 0;
  #sentBytes = 0;
  #appliedTerm = 0;
  /** After a refusal, nothing is sent until the next review. */
  #isHeld = false;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'random'>,
    config: Pick<RaftConfig, 'requestTimeoutMs' | 'maxProposalBytes'>,
    route: () => Route | undefined,
  ) {
    this.#runtime = runtime;
    this.#config = config;
    this.#route = route;
    this.#sender = Buffer.from(randomId(runtime.random), 'hex').subarray(0, SENDER_BYTES);
  }

  get isWaiting(): boolean {
    return this.#calls.size > 0;
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_VALUE_TOO_LARGE`, `DLE_OVERLOADED` */
  add(command: Uint8Array | string): Promise<Result> {
    const bytes = bytesOf(command, 'command');
    if (bytes.length > MAX_VALUE_BYTES - TAG_BYTES) {
      const message = `a command has at most ${MAX_VALUE_BYTES - TAG_BYTES} bytes, not ${bytes.length}`;
      throw new DleError('DLE_VALUE_TOO_LARGE', message);
    }
    if (this.#bytes >= this.#config.maxProposalBytes) {
      const message = `${this.#calls.size} commands are waiting on this member; try again later`;
      throw new DleError('DLE_OVERLOADED', message, { retryable: true });
    }
    const call: Call<Result> = {
      number: ++this.#count,
      command: Buffer.from(bytes),
      deadline: this.#runtime.clock.now() + this.#config.requestTimeoutMs,
      result: Promise.withResolvers(),
      term: 0,
      mayBeSkipped: false,
    };
    this.#calls.set(call.number, call);
    this.#unsent.add(call);
    this.#bytes += sizeOf(call);
    if (this.#unsent.size === 1) this.#send();
    return call.result.promise;
  }

  /** This member has applied a command of any member. */
  applied(tagged: Buffer, result: Result): void {
    const call = this.#calls.get(tagged.readUIntLE(SENDER_BYTES, NUMBER_BYTES));
    if (call === undefined || this.#sender.compare(tagged, 0, SENDER_BYTES) !== 0) return;
    this.#forget(call);
    call.result.resolve(result);
  }

  /** This member has applied all entries up to one of `term`. */
  reached(term: number): void {
    if (term > this.#appliedTerm) {
      this.#appliedTerm = term;
      for (const call of this.#calls.values()) {
        if (call.term !== 0 && call.term < term && !call.mayBeSkipped) this.#takeBack(call);
      }
    }
    this.#send();
  }

  /** This member skips entries, because it restores a snapshot. */
  skipped(): void {
    for (const call of this.#calls.values()) call.mayBeSkipped = true;
  }

  /** Fails the calls whose time is over, and sends those that wait. */
  review(unavailable: () => DleError): void {
    const now = this.#runtime.clock.now();
    for (const call of this.#calls.values()) {
      if (call.deadline > now) break;
      this.#fail(
        call,
        call.refusal ?? unavailable(),
        'this member has not applied the command in time',
      );
    }
    this.#isHeld = false;
    this.#send();
  }

  failAll(error: DleError): void {
    for (const call of this.#calls.values())
      this.#fail(call, error, `the member has stopped (${error.message})`);
  }

  #send(): void {
    const route = this.#isHeld || this.#unsent.size === 0 ? undefined : this.#route();
    if (route === undefined) return;
    const { term } = route;
    for (const call of this.#unsent) {
      if (this.#sentBytes >= WINDOW_BYTES) return;
      this.#unsent.delete(call);
      this.#sentBytes += sizeOf(call);
      call.term = term;
      call.mayBeSkipped = false;
      const tagged = Buffer.allocUnsafe(TAG_BYTES + call.command.length);
      tagged.set(this.#sender);
      tagged.writeUIntLE(call.number, SENDER_BYTES, NUMBER_BYTES);
      tagged.writeDoubleLE(term, TERM_AT);
      tagged.set(call.command, TAG_BYTES);
      route.send(tagged).catch((error: DleError) => {
        if (error.effect !== 'none' || call.term !== term || !this.#calls.has(call.number)) return;
        if (error.code === 'DLE_DISK_FULL' || error.code === 'DLE_OVERLOADED') call.refusal = error;
        this.#isHeld = true;
        this.#takeBack(call);
      });
    }
  }

  #takeBack(call: Call<Result>): void {
    call.term = 0;
    this.#sentBytes -= sizeOf(call);
    this.#unsent.add(call);
  }

  #fail(call: Call<Result>, ifUnsent: DleError, ifSent: string): void {
    this.#forget(call);
    call.result.reject(call.term === 0 ? ifUnsent : outcomeUnknown(ifSent));
  }

  #forget(call: Call<Result>): void {
    this.#calls.delete(call.number);
    this.#bytes -= sizeOf(call);
    if (!this.#unsent.delete(call)) this.#sentBytes -= sizeOf(call);
  }
}

function sizeOf({ command }: { readonly command: Uint8Array }): number {
  return CALL_BYTES + command.length;
}
