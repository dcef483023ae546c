import { DleError } from '@dle/common';
import type { Sliced } from '@dle/common/internal';
import type { Step } from '../backend.js';
import { errorReply } from '../protocol/errors.js';

/** What follows when all earlier commands of the client have been answered. */
export type Later = () => Uint8Array | Promise<Uint8Array>;

/** As `Later`, for long work. Its connection runs it, and also waits for a promise that it yields. */
export type PortWork<Result = Uint8Array> = Sliced<Result, Promise<void>>;

/**
 * A message to subscribers, or a question to the other nodes. It leaves when the steps in front of
 * it have run. Several of them can be on their way at once.
 */
export class Message {
  readonly send: () => Promise<Uint8Array>;
  /** Whether later writes wait for its reply, so that their key-space events cannot pass it. */
  readonly holdsWrites: boolean;

  constructor(send: () => Promise<Uint8Array>, holdsWrites: boolean = false) {
    this.send = send;
    this.holdsWrites = holdsWrites;
  }
}

/** The reply of a command, or how to get it. */
export type Answer = Uint8Array | Step | Later | PortWork | Message;

export function isStep(answer: Answer): answer is Step {
  return 'commands' in answer;
}

/** Returns the reply for an unexpected error. */
export function failure(error: unknown): Uint8Array {
  return errorReply(DleError.from(error));
}

/** Whether the answer has to wait for those of all earlier commands. */
export function isLater(answer: Answer): answer is Later | PortWork {
  return typeof answer === 'function' || 'next' in answer;
}

/** Returns the work that gets the reply of a command of the port. */
export function* workOf(answer: Answer): PortWork {
  if (answer instanceof Uint8Array) return answer;
  if ('next' in answer) return yield* answer;
  const reply = answer instanceof Message ? answer.send() : (answer as Later)();
  return reply instanceof Uint8Array ? reply : yield* waitFor(reply);
}

/** What `await` is in an async function. */
export function* waitFor<Result>(promise: Promise<Result>): PortWork<Result> {
  let settled: (() => Result) | undefined;
  yield promise.then(
    (result) => {
      settled = () => result;
    },
    (error: unknown) => {
      settled = () => {
        throw error;
      };
    },
  );
  return settled!();
}
