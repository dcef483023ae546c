import { DleError, type DleErrorCode } from '@dle/common';
import { LEADER_HINT } from '@dle/protocol/internal';
import { unavailable } from '../../base/shared/errors.js';
import { isHintFileDamage, withRepairAdvice } from '../data/damage.js';
import type { Consensus } from '../raft/raft-runner.js';

/** Field in the details of an error: the code of a failure that only the answering node has. */
export const FAILURE_CODE = 'failure';

/** Failures of this node's own disk. Other nodes can still serve the request. */
const DISK_FAILURES: ReadonlySet<DleErrorCode> = new Set([
  'DLE_STORAGE_POISONED',
  'DLE_CORRUPT',
  'DLE_IO',
]);

export interface ErrorMapperComponents {
  /** Id of this node. */
  readonly self: number;
  readonly directory: string;
  /** Whether the node is that of a directory, which the next holder replaces if it fails. */
  readonly isHolder?: boolean;
  readonly consensus: () => Consensus | undefined;
  /** Starts a repair if the error reports damaged data. Returns whether a repair is under way. */
  readonly noticeDamage: (error: DleError) => boolean;
  readonly isStopping: () => boolean;
}

/**
 * Turns errors of this node into those that clients get. If only this node has failed, the client
 * gets `DLE_UNAVAILABLE` with the address of another member, and continues there.
 */
export class ErrorMapper {
  readonly #components: ErrorMapperComponents;

  constructor(components: ErrorMapperComponents) {
    this.#components = components;
  }

  /** Returns the error for the client. Starts a repair if `error` reports damaged data. */
  toClientError(error: DleError): DleError {
    const { self, isHolder, noticeDamage, isStopping } = this.#components;
    if (noticeDamage(error)) {
      return this.#askAnother(error, `node ${self} has found damaged data and is repairing it`);
    }
    if (error.effect === 'unknown') return error;
    const { stopped } = this.#components.consensus()?.raft ?? {};
    const isOwn = DISK_FAILURES.has(error.code) || error.code === stopped?.code;
    if (isHolder === true && isOwn && stopped !== undefined) {
      return unavailable(`the holder of the directory has stopped: ${error.message}`, error);
    }
    if (isStopping()) return error;
    if (error.code === 'DLE_UNAVAILABLE') return this.#withUnreachable(error);
    // The replica is being replaced, or the store is rebuilding a damaged hint file.
    if (error.code === 'DLE_CLOSED' || isHintFileDamage(error)) {
      return unavailable('this node was briefly unavailable; try again', error);
    }
    if (!isOwn) return error;
    // A cluster of one node has no other node to ask, so the client gets the failure itself.
    if (this.#others().length === 0) {
      const isInFile = error.code === 'DLE_CORRUPT' && error.details?.file !== undefined;
      return isInFile ? withRepairAdvice(error, this.#components.directory) : error;
    }
    const what =
      stopped === undefined
        ? `node ${self} cannot answer because its disk has failed`
        : `node ${self} has failed and does not take part in the cluster at the moment`;
    return this.#askAnother(error, what);
  }

  /** If there is no leader, adds to the message which members this node cannot reach. */
  #withUnreachable(error: DleError): DleError {
    const { raft, transport } = this.#components.consensus() ?? {};
    if (raft === undefined || raft.stopped !== undefined || raft.core.leader !== 0) return error;
    const unreachable = this.#others().flatMap((id) => transport?.peer(id)?.absence ?? []);
    if (unreachable.length === 0) return error;
    const message = `${error.message}. This node cannot reach ${unreachable.join('; ')}`;
    const { code, details } = error;
    return new DleError(code, message, { retryable: true, cause: error, details });
  }

  #askAnother(error: DleError, what: string): DleError {
    const message = `${what} (${error.code}: ${error.message}); ask another node`;
    const address = this.#reachableMember();
    const hint = address === undefined ? {} : { [LEADER_HINT]: address };
    const details = { [FAILURE_CODE]: error.code, ...hint };
    return new DleError('DLE_UNAVAILABLE', message, { retryable: true, cause: error, details });
  }

  /** Ids of the other members. */
  #others(): readonly number[] {
    const configuration = this.#components.consensus()?.raft.core.configuration?.configuration;
    const { voters = [], outgoing = [], learners = [] } = configuration ?? {};
    return [...voters, ...outgoing, ...learners].filter((id) => id !== this.#components.self);
  }

  /** Returns the address of the leader if this node can reach it, else of any other member. */
  #reachableMember(): string | undefined {
    const { raft, transport } = this.#components.consensus() ?? {};
    const candidates = [raft?.core.leader ?? 0, ...this.#others()];
    const peers = candidates.map((id) => transport?.peer(id));
    return peers.find((peer) => peer?.reachable === true)?.member.address;
  }
}

/** Whether only the answering node has failed, so that another node may serve the request. */
export function isNodeFailure({ details }: DleError): boolean {
  return details?.[FAILURE_CODE] !== undefined;
}
