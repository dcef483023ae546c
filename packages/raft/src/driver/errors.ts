import { DleError } from '@dle/common';
import type {
  ChangeRefusal,
  ProposalRefusal,
  ReadRefusal,
  TransferRefusal,
} from '../core/types.js';

export function notLeader(leader: number): DleError {
  return leader === 0
    ? new DleError('DLE_UNAVAILABLE', 'there is no leader at the moment; try again', {
        retryable: true,
      })
    : new DleError('DLE_NOT_LEADER', `this node is not the leader; node ${leader} is`, {
        retryable: true,
      });
}

/** Returns the error for a proposal that the core has refused. */
export function proposalRefused(reason: ProposalRefusal, leader: number): DleError {
  if (reason === 'notLeader') return notLeader(leader);
  if (reason === 'overloaded') {
    const message = 'too many bytes of writes are waiting for a majority; try again later';
    return new DleError('DLE_OVERLOADED', message, { retryable: true });
  }
  const message = 'leadership is being transferred; try again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}

/** Returns the error for a read that the core has refused. */
export function readRefused(reason: ReadRefusal, leader: number): DleError {
  if (reason === 'notLeader') return notLeader(leader);
  if (reason === 'overloaded') {
    const message = 'too many reads are waiting for a majority; try again later';
    return new DleError('DLE_OVERLOADED', message, { retryable: true });
  }
  const message = 'the leader did not answer in time; try again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}

export function changeRefused({ reason, message }: ChangeRefusal): DleError {
  const retryable = reason !== 'invalid';
  return new DleError('DLE_CHANGE_REFUSED', message, { retryable, details: { reason } });
}

/** Returns the error for a leadership transfer that the core has refused, or that has failed. */
export function transferFailed(
  reason: TransferRefusal['reason'] | 'timeout' | 'otherLeader',
  message: string,
): DleError {
  const retryable = reason !== 'invalid';
  return new DleError('DLE_TRANSFER_FAILED', message, { retryable, details: { reason } });
}

export function outcomeUnknown(reason: string): DleError {
  return new DleError(
    'DLE_OUTCOME_UNKNOWN',
    `${reason}: the write may or may not take effect; read before you write again`,
    { effect: 'unknown' },
  );
}
