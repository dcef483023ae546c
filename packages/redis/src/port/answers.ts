import { DleError } from '@dle/common';
import type { Sliced } from '@dle/common/internal';
import type { Step } from '../backend.js';
import { errorReply } from '../protocol/errors.js';

/** A function that produces a reply. It is called once all earlier commands have been answered. */
export type Later = () => Uint8Array | Promise<Uint8Array>;

/**
 * Like `Later`, for long work in time slices. The connection runs the generator, and waits for any
 * promise that it yields.
 */
export type PortWork<Result = Uint8Array> = Sliced<Result, Promise<void>>;

/**
 * A message to subscribers, or a question to the other nodes. It is sent when the earlier steps of
 * its connection have run. Several messages can be in flight at once.
 */
export class Message {
  readonly send: () => Promise<Uint8Array>;

  constructor(send: () => Promise<Uint8Array>) {
    this.send = send;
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

/** Whether the answer has to wait until all earlier commands have been answered. */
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

/** Waits for a promise inside `PortWork`, as `await` does in an async function. */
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
