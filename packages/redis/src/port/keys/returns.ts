import type { Clock } from '@dle/common';
import { latin1, sleep } from '@dle/common/internal';
import type { Backend, Caller, RunOptions, Step } from '../../backend.js';
import { giveBackOf, isPop } from '../../commands/give-back.js';
import { isRetryableReply } from '../../protocol/errors.js';
import { isError } from '../../protocol/replies.js';

/** The backoff after an attempt that the cluster could not serve, in milliseconds. */
export const BACKOFF_MS = 250;
/**
 * Putting back a pop waits at most this many milliseconds for the later commands of its client,
 * because a `WAIT` among them can take forever.
 */
const MAX_ORDER_WAIT_MS = 30_000;

type Replies = readonly Uint8Array[];

/** Steps with pops whose replies reach no client. */
export interface FailedPops {
  readonly steps: readonly Step[];
  readonly caller: Caller;
  /** The replies of the first steps. Undefined if it stays unknown whether they have run. */
  readonly outcome: Replies | Promise<Replies | undefined>;
}

/** The client whose pops have failed. */
export interface Popper {
  /** See `Link.whenAnswered`. */
  whenAnswered(): Promise<void> | undefined;
  logLoss(why: string): void;
}

interface Pop {
  readonly step: Step;
  readonly caller: Caller;
  readonly reply: Uint8Array;
}

/**
 * Puts back the elements of pops whose replies reach no client. The last pop of a client is undone
 * first, so that a list regains its order. A failed pop therefore waits for the later calls in
 * flight, which may fail as well.
 */
export class Returns {
  /** Set when the backend has stopped. */
  isClosed = false;
  readonly #backend: Backend;
  readonly #clock: Clock;
  readonly #pending = new Set<Promise<void>>();
  /** For each client, the failed pops that are not being put back yet. */
  readonly #open = new Map<Popper, { readonly all: FailedPops[]; readonly done: Promise<void> }>();

  constructor(backend: Backend, clock: Clock) {
    this.#backend = backend;
    this.#clock = clock;
  }

  /**
   * Puts back the elements of `pops`. Resolves when they are back in their keys, or lost for good.
   */
  add(client: Popper, pops: FailedPops): Promise<void> {
    const open = this.#open.get(client);
    if (open !== undefined) {
      open.all.push(pops);
      return open.done;
    }
    const all = [pops];
    const done = this.#giveBackAll(client, all).finally(() => this.#pending.delete(done));
    this.#open.set(client, { all, done });
    this.#pending.add(done);
    return done;
  }

  async whenEmpty(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  /** `all` can grow until the last outcome is known. */
  async #giveBackAll(client: Popper, all: readonly FailedPops[]): Promise<void> {
    await this.#whenAnswered(client);
    const pops: Pop[] = [];
    for (const { steps, caller, outcome } of all) {
      const replies = await outcome;
      if (replies === undefined && steps.some((one) => isPop(one) && !one.receipt?.cover))
        client.logLoss('no leader has told in time whether the pop has run');
      for (const [at, reply] of replies?.entries() ?? []) {
        pops.push({ step: steps[at]!, caller, reply });
      }
    }
    this.#open.delete(client);
    pops.sort((one, other) => (other.step.popNumber ?? 0) - (one.step.popNumber ?? 0));
    for (const pop of pops) await this.#giveBack(client, pop);
  }

  #whenAnswered(client: Popper): Promise<void> | undefined {
    const answered = client.whenAnswered();
    if (answered === undefined) return undefined;
    return new Promise((resolve) => {
      const cancel = this.#clock.setTimer(resolve, MAX_ORDER_WAIT_MS);
      void answered.then(cancel).then(resolve);
    });
  }

  async #giveBack(client: Popper, { step: pop, caller, reply: taken }: Pop): Promise<void> {
    const undo = giveBackOf(pop, taken);
    if (undo === undefined) return;
    const { words, receipt } = undo;
    const { database } = pop;
    const step = {
      commands: [words],
      isTransaction: false,
      watches: [],
      database,
      isReturn: true,
      receipt,
    };
    let reply = await this.#run(step, caller);
    // If the client has lost its permission, the node puts the element back in its own name.
    const { ownCaller } = this.#backend;
    if (ownCaller !== undefined && isDenial(reply)) reply = await this.#run(step, ownCaller);
    if (isFull(reply)) {
      reply = await this.#run({ ...step, usesReserve: true }, ownCaller ?? caller);
    }
    // The backend itself takes care of a receipt that is left.
    if (isError(reply) && receipt === undefined) client.logLoss(latin1(reply.subarray(1, -2)));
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
      // If even the reserve has no room, the element waits here until there is space.
      const waits = reply && (isRetryableReply(reply) || (step.usesReserve && isFull(reply)));
      if (reply !== undefined && (this.isClosed || !waits)) return reply;
      await sleep(this.#clock, reply === undefined ? 1 : BACKOFF_MS);
    }
  }
}

function isFull(reply: Uint8Array): boolean {
  return latin1(reply.subarray(0, 5)) === '-OOM ';
}

/** Whether the step was refused because of its token or role. */
function isDenial(reply: Uint8Array): boolean {
  return /^-(NOAUTH|NOPERM) /.test(latin1(reply.subarray(0, 8)));
}
