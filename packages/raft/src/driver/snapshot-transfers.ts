import { type Clock, DleError, type Logger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import type { RaftCore } from '../core/raft-core.js';
import type { NodeId } from '../core/types.js';
import type { SnapshotTransfer, StateMachine } from './ports.js';

export interface SnapshotTransfersComponents {
  readonly core: RaftCore;
  readonly stateMachine: StateMachine;
  readonly snapshots: SnapshotTransfer;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sends snapshots, at most one to each member at a time, while this node leads. */
export class SnapshotTransfers {
  readonly #components: SnapshotTransfersComponents;
  readonly #ended: (peer: NodeId, index: number) => void;
  readonly #faults: FaultLog;
  readonly #transfers = new Map<NodeId, AbortController>();

  /**
   * @param ended called after each transfer that was not aborted, with the last index that the
   *   snapshot contains, or 0 if the transfer failed.
   */
  constructor(
    components: SnapshotTransfersComponents,
    ended: (peer: NodeId, index: number) => void,
  ) {
    this.#components = components;
    this.#ended = ended;
    this.#faults = new FaultLog(components);
  }

  /** Sends `peer` a snapshot of the current state. */
  start(peer: NodeId): void {
    const { core, stateMachine, snapshots } = this.#components;
    const base = core.baseAt(snapshots.index ?? stateMachine.appliedIndex);
    // An old transfer exists if the member was removed and added again.
    this.#transfers.get(peer)?.abort();
    const controller = new AbortController();
    const subject = `node ${peer}`;
    this.#transfers.set(peer, controller);
    const end = (index: number): void => {
      if (this.#transfers.get(peer) !== controller) return;
      this.#transfers.delete(peer);
      this.#ended(peer, index);
    };
    snapshots.send(peer, base, core.term, controller.signal).then(
      () => {
        this.#faults.end(subject);
        end(base.index);
      },
      (thrown: unknown) => {
        const error = DleError.from(thrown);
        const what = `the snapshot up to entry ${base.index} was not sent to ${subject}`;
        if (!controller.signal.aborted) {
          this.#faults.report(subject, `${what}: ${error.message}`, error, { peer });
        }
        end(0);
      },
    );
  }

  /** Aborts all transfers because this node no longer leads, or stops. */
  abortAll(): void {
    for (const controller of this.#transfers.values()) controller.abort();
    this.#transfers.clear();
    this.#faults.clear();
  }
}
