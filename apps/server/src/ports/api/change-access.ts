import { type Clock, isDleError, type Random } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import type { AccessChange } from '@dle/protocol';
import { unavailable } from '../../base/shared/errors.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Access, Caller } from '../../state/access/access.js';

interface AccessComponents {
  readonly clock: Clock;
  readonly access: Access;
  readonly random: Random;
}

/**
 * Changes or lists roles and tokens. Runs at the leader. The first token makes the cluster require
 * a token from every client.
 */
export async function changeAccess(
  consensus: Consensus,
  components: AccessComponents,
  change: AccessChange,
  caller: Caller,
): Promise<Answer> {
  const { pendingActions } = components.access;
  const { action } = change;
  // If `addToken` and `off` ran concurrently, the cluster could end up requiring tokens while it
  // has none.
  if (pendingActions.includes(action === 'off' ? 'addToken' : 'off')) {
    throw unavailable('another call is creating a token or revoking all tokens; try again');
  }
  pendingActions.push(action);
  try {
    return await applyChange(consensus, components, change, caller);
  } finally {
    pendingActions.splice(pendingActions.indexOf(action), 1);
  }
}

async function applyChange(
  { coordinator, changes, tokens }: Consensus,
  { access, clock, random }: AccessComponents,
  change: AccessChange,
  caller: Caller,
): Promise<Answer> {
  const evaluate = (one: AccessChange, isFull = false): Promise<Answer> =>
    new Promise((resolve, reject) => {
      const { isOn, hasAdminTokens: hasOtherAdmin } = access;
      const options = { change: one, caller, isOn, hasOtherAdmin, isFull, random };
      coordinator.changeAccess({ ...options, timeOfDay: timeOfDayOn(clock) }, (error, answer) => {
        if (answer === undefined) reject(error);
        else resolve(answer);
      });
    });
  if (change.action === 'off') {
    // This read checks the permission of the caller, which is impossible once the cluster has
    // stopped requiring tokens.
    await evaluate({ action: 'list' });
    if (tokens.inSettings.length === 0) await changes.wantTokens(false);
  }
  const answer = await evaluate(change).catch((thrown: unknown) => {
    if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    return evaluate(change, true);
  });
  if (change.action === 'addToken') await changes.wantTokens(true);
  return answer;
}
