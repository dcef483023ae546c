import { type Clock, DleError } from '@dle/common';
import { errorReply, type RunOptions, type Step, type Watch } from '@dle/redis';
import type { Caller } from '../access/access.js';
import type { Commands } from '../api/commands.js';
import type { Consensus } from '../consensus/raft-runner.js';

/** How long commands wait for a leader, in milliseconds. Some clients give up after two seconds. */
const MAX_WAIT_MS = 1_500;
const RETRY_MS = 25;

export interface CommandRunnerComponents {
  readonly clock: Clock;
  readonly commands: Commands;
  readonly consensus: () => Consensus | undefined;
}

/** Runs the commands of the Redis clients of this node, and retries them while there is no leader. */
export class CommandRunner {
  readonly #components: CommandRunnerComponents;

  constructor(components: CommandRunnerComponents) {
    this.#components = components;
  }

  get keyCount(): number {
    return this.#components.consensus()?.replica.figures.keys ?? 0;
  }

  run(
    steps: readonly Step[],
    { protocol, caller }: RunOptions,
    done: (replies: readonly Uint8Array[]) => void,
  ): void {
    const { clock, commands } = this.#components;
    const call = { steps, protocol, caller: caller as Caller };
    const since = clock.now();
    const settle = (error: DleError | undefined, replies: readonly Uint8Array[]): void => {
      if (error === undefined) done(replies);
      else if (this.#triesAgain(error, since)) clock.setTimer(attempt, RETRY_MS);
      else {
        const reply = errorReply(error);
        done(steps.map(() => reply));
      }
    };
    const attempt = (): void => {
      try {
        commands.run(call, settle);
      } catch (thrown) {
        settle(DleError.from(thrown), []);
      }
    };
    attempt();
  }

  async watch(keys: readonly Uint8Array[], caller: object): Promise<Watch> {
    const { clock, commands } = this.#components;
    for (const since = clock.now(); ; ) {
      try {
        return await commands.watch(keys, caller as Caller);
      } catch (thrown) {
        if (!this.#triesAgain(DleError.from(thrown), since)) throw thrown;
        await new Promise<void>((resolve) => clock.setTimer(resolve, RETRY_MS));
      }
    }
  }

  /** Whether a command that began at `since` still waits for a leader. */
  #triesAgain({ effect, retryable }: DleError, since: number): boolean {
    return effect === 'none' && retryable && this.#components.clock.now() - since < MAX_WAIT_MS;
  }
}
