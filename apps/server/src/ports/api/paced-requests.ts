import { type Answer, DeferredAnswer, type Rpc } from '@dle/net';
import type { ClientRequest } from '@dle/protocol';
import type { LargeWrites, Leave } from '../../state/writes/large-writes.js';
import type { Responder } from './responder.js';

/** The requests that change keys, and so must keep their order on a connection. */
const WRITES: ReadonlySet<ClientRequest['op']> = new Set([
  'put',
  'del',
  'txn',
  'wait',
  'lock',
  'commands',
]);

export interface PacedRequestsComponents {
  readonly largeWrites: LargeWrites;
  readonly responder: Responder;
}

/** Applies the pacing of `LargeWrites` to the writes that arrive at the native port. */
export class PacedRequests {
  readonly #components: PacedRequestsComponents;

  constructor(components: PacedRequestsComponents) {
    this.#components = components;
  }

  /** Whether the request must go through `answer`: it is a large write, or a write behind one. */
  concerns({ op }: ClientRequest, bytes: number, rpc: Rpc): boolean {
    return this.#components.largeWrites.concerns(bytes, rpc) && WRITES.has(op);
  }

  /** Calls `serve` when `LargeWrites` lets the request start. */
  answer(bytes: number, rpc: Rpc, serve: () => Answer | DeferredAnswer): DeferredAnswer {
    const { largeWrites, responder } = this.#components;
    const later = new DeferredAnswer();
    const start = (leave: Leave): void => {
      try {
        follow(later, serve(), leave);
      } catch (thrown) {
        leave(false);
        responder.fail(later, thrown);
      }
    };
    const isGone = (): boolean => rpc.closedReason !== undefined;
    largeWrites.add({ bytes, start, refuse: (error) => later.fail(error), isGone }, rpc);
    return later;
  }
}

/**
 * Passes the outcome of `served` on to `later`, and then frees the request's place in the window of
 * large writes. A long poll frees its place as soon as it begins to wait.
 */
function follow(later: DeferredAnswer, served: Answer | DeferredAnswer, leave: Leave): void {
  if (!(served instanceof DeferredAnswer)) {
    leave(true);
    later.answer(served);
    return;
  }
  let isWaiting = false;
  served.onWaiting(() => {
    if (isWaiting) return;
    isWaiting = true;
    leave(false);
    later.wait();
  }, 0);
  served.onSettled((error, answer) => {
    if (!isWaiting) leave(answer !== undefined);
    if (answer === undefined) later.fail(error);
    else later.answer(answer);
  });
}
