import type { Step } from '../backend.js';

/** What follows when all earlier commands of the client have been answered. */
export type Later = () => Uint8Array | Promise<Uint8Array>;

/**
 * Work that may take several turns of the event loop. It yields nothing where it can pause, or
 * a promise that it has to wait for.
 */
export type TaskWork<Result = Uint8Array> = Generator<Promise<void> | undefined, Result>;

/** As `Later`, for long work. */
export class Task {
  readonly work: TaskWork;

  constructor(work: TaskWork) {
    this.work = work;
  }
}

/** A message to subscribers. Several of them can be on their way at once. */
export class Message {
  readonly send: () => Promise<Uint8Array>;

  constructor(send: () => Promise<Uint8Array>) {
    this.send = send;
  }
}

/** The reply of a command, or how to get it. */
export type Answer = Uint8Array | Step | Later | Task | Message;

/** Returns the work that gets the reply of a command of the port. */
export function* workOf(answer: Answer): TaskWork {
  if (answer instanceof Uint8Array) return answer;
  if (answer instanceof Task) return yield* answer.work;
  const reply = answer instanceof Message ? answer.send() : (answer as Later)();
  return reply instanceof Uint8Array ? reply : yield* waitFor(reply);
}

/** What `await` is in an async function. */
export function* waitFor<Result>(promise: Promise<Result>): TaskWork<Result> {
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
