import type { AppendResponse, HeartbeatResponse } from '../core/types.js';
import type { Applier } from './applier.js';
import type { Transport } from './ports.js';

/** A follower reports its backlog when it exceeds this fraction of `maxInflightBytes`. */
const PART_OF_WINDOW = 1 / 4;

export interface FollowerResponsesComponents {
  readonly transport: Pick<Transport, 'send'>;
  readonly applier: Pick<Applier, 'backlogBytes'>;
}

/**
 * Sends the responses of a follower. While many committed entries wait to be applied, the responses
 * report their size to the leader. See `Backlog`.
 */
export class FollowerResponses {
  readonly #components: FollowerResponsesComponents;
  readonly #limitBytes: number;
  /** The last response, if it was sent with a backlog. */
  #reported: AppendResponse | HeartbeatResponse | undefined;

  constructor(components: FollowerResponsesComponents, maxInflightBytes: number) {
    this.#components = components;
    this.#limitBytes = maxInflightBytes * PART_OF_WINDOW;
  }

  send(response: AppendResponse | HeartbeatResponse): void {
    const { transport, applier } = this.#components;
    const backlog = applier.backlogBytes;
    this.#reported = backlog > this.#limitBytes ? response : undefined;
    transport.send(this.#reported === undefined ? response : { ...response, backlog });
  }

  /**
   * Repeats the last response when the backlog has become small, so that the leader need not wait
   * for its next heartbeat. Raft tolerates a duplicate of any message.
   */
  applied(): void {
    if (this.#reported === undefined) return;
    if (this.#components.applier.backlogBytes <= this.#limitBytes) this.send(this.#reported);
  }
}
