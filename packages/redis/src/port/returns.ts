import type { Clock } from '@dle/common';
import { latin1, sleep } from '@dle/common/internal';
import type { Backend, Caller, RunOptions, Step } from '../backend.js';
import { giveBackOf } from '../commands/give-back.js';
import { isPassing } from '../protocol/errors.js';
import { isError } from '../protocol/replies.js';

/** The backoff after an attempt that the cluster could not serve, in milliseconds. */
export const BACKOFF_MS = 250;

type Replies = readonly Uint8Array[];

/** Puts back the elements of pops whose replies reach no client. */
export class Returns {
  /** Set when the backend has stopped. */
  isClosed = false;
  readonly #backend: Backend;
  readonly #clock: Clock;
  readonly #pending = new Set<Promise<void>>();

  constructor(backend: Backend, clock: Clock) {
    this.#backend = backend;
    this.#clock = clock;
  }

  /** `outcome`: the replies of the first steps. `lost` is called with the reason for a failure. */
  add(
    steps: readonly Step[],
    caller: Caller,
    outcome: Replies | Promise<Replies | undefined>,
    lost: (why: string) => void,
  ): Promise<void> {
    const done = this.#giveBack(steps, caller, outcome, lost).finally(() =>
      this.#pending.delete(done),
    );
    this.#pending.add(done);
    return done;
  }

  async whenEmpty(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  async #giveBack(...[steps, caller, outcome, lost]: Parameters<Returns['add']>): Promise<void> {
    const replies = await outcome;
    if (replies === undefined) lost('no leader has told in time whether the pop has run');
    // The last pop first, so that a list has its order again.
    for (let at = (replies?.length ?? 0) - 1; at >= 0; at--) {
      const { database } = steps[at]!;
      const words = giveBackOf(steps[at]!, replies![at]!);
      if (words === undefined) continue;
      const step = {
        commands: [words],
        isTransaction: false,
        watches: [],
        database,
        isReturn: true,
      };
      let reply = await this.#run(step, caller);
      // The client's own caller comes first, because an older leader knows no other.
      const { ownCaller } = this.#backend;
      if (ownCaller !== undefined && isDenial(reply)) reply = await this.#run(step, ownCaller);
      if (isError(reply)) lost(latin1(reply.subarray(1, -2)));
    }
  }

  async #run(step: Step, caller: Caller): Promise<Uint8Array> {
    for (;;) {
      let outcome: Promise<Replies | undefined> | undefined;
      const late: RunOptions['late'] = (_steps, _caller, replies) => {
        outcome = replies;
      };
      const [first] = await new Promise<Replies>((resolve) =>
        this.#backend.run([step], { protocol: 2, caller, late }, resolve),
      );
      // A step of unknown outcome is sent again only if it is certain not to have run.
      const [reply] = (await outcome) ?? [first];
      if (reply !== undefined && (this.isClosed || !isPassing(reply))) return reply;
      await sleep(this.#clock, reply === undefined ? 1 : BACKOFF_MS);
    }
  }
}

/** Whether the step was refused for its token or role. */
function isDenial(reply: Uint8Array): boolean {
  return /^-(NOAUTH|NOPERM) /.test(latin1(reply.subarray(0, 8)));
}
