import type { Answer, Control } from '@dle/net';
import type { SessionCall } from '@dle/protocol';
import { askMember } from '../../cluster/leader/operator-choice.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { StepsCall } from '../redis-steps/steps-write.js';

/** The request by which a leader asks a member whether the client of a forwarded call has left. */
export const GONE = 'gone';

/** Answers `GONE`. The calls without a slot count as one: those of other clients are sent again. */
export function answerGone(forwarded: Iterable<StepsCall>, { slot }: Control): Answer {
  const isGone = [...forwarded].some(
    (call) => call.slot?.slot === slot && call.isGone?.() === true,
  );
  return { control: { isGone } };
}

/** Resolves with false if the member does not answer. The lease of the call decides then. */
export function askIfGone(
  consensus: Consensus,
  node: number,
  call: SessionCall | undefined,
): Promise<boolean> {
  const request = { op: GONE, ...(call && { slot: call.slot }) };
  return askMember(consensus, consensus.transport.peer(node), request).then(
    ({ isGone }) => isGone === true,
    () => false,
  );
}
