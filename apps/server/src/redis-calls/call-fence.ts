import { type Clock, DleError, isDleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import type { Access } from '../access/access.js';
import type { StepsResult } from '../redis-steps/steps-write.js';
import { type CallRun, mayRetry } from './call-run.js';
import type { Commands } from './commands.js';

/** A step that changes nothing. Sent under the slot of a call, it keeps that call from running. */
const FENCE: Step = { commands: [], isTransaction: true, watches: [] };

export interface CallFenceComponents {
  readonly clock: Clock;
  readonly access: Pick<Access, 'member'>;
  readonly commands: Commands;
}

/** Finds out the outcome of a call that may have taken effect, without running its steps. */
export class CallFence {
  readonly #components: CallFenceComponents;
  #isClosed = false;

  constructor(components: CallFenceComponents) {
    this.#components = components;
  }

  /** Stops asking. The outcomes stay unknown. */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Makes sure that a call takes no effect from now on. Resolves with the replies of the steps
   * that have taken effect, or with undefined if no leader has told that within `waitMs`.
   */
  async outcomeOf(
    run: CallRun,
    waitMs: number,
    backoffMs: number,
  ): Promise<readonly Uint8Array[] | undefined> {
    const { clock, access, commands } = this.#components;
    const deadline = clock.now() + waitMs;
    const fence = { ...run, steps: [FENCE], isRetry: true, from: undefined };
    const ask = (): Promise<StepsResult> =>
      new Promise((resolve, reject) =>
        commands.run(fence, (error, result) => (error ? reject(error) : resolve(result!))),
      );
    while (clock.now() < deadline && !this.#isClosed) {
      try {
        // The first answer may be the reply of the fence itself. The second is what the slot holds.
        await ask();
        return (await ask()).replies;
      } catch (thrown) {
        const isRevoked = isDleError(thrown, 'DLE_UNAUTHENTICATED');
        if (isRevoked && fence.caller !== access.member) fence.caller = access.member;
        else if (mayRetry(DleError.from(thrown))) await sleep(clock, backoffMs);
        else break;
      }
    }
    return undefined;
  }
}
