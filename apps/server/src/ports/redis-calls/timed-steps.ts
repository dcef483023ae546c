import type { Clock } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { RunOptions, Step } from '@dle/redis';
import { isReadOnly, KEY_COMMANDS, keysOf } from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Caller } from '../../state/access/access.js';
import type { LongWaits, WaitedCall } from '../api/long-waits.js';
import type { RedisWrite } from './group-commit.js';

type Done = RedisWrite['done'];

/**
 * Returns a `done` that also reports a long wait. A blocking command is not reported, because it
 * waits at its port, between two calls.
 */
export function timedSteps(
  {
    clock,
    commands,
  }: { readonly clock: Clock; readonly commands: { readonly longWaits: LongWaits } },
  steps: readonly Step[],
  { caller }: RunOptions,
  done: Done,
): Done {
  const beganAt = quickNow(clock);
  const { longWaits } = commands;
  longWaits.begin(beganAt);
  return (replies, rest) => {
    const ms = quickNow(clock) - beganAt;
    if (longWaits.end(ms)) longWaits.report(describe(steps, caller as Caller), ms);
    done(replies, rest);
  };
}

/** The first command stands for all that have arrived with it. */
function describe(steps: readonly Step[], caller: Caller): WaitedCall {
  const commands = steps.flatMap((step) => step.commands);
  const [words = []] = commands;
  const known = words[0] && KEY_COMMANDS.find(words[0]);
  const bytes = commands.flat().reduce((sum, { length }) => sum + length, 0);
  const write = bytes >= thresholds.largeWriteBytes ? 'largeWrite' : 'write';
  return {
    kind: steps.every(isReadOnly) ? 'read' : write,
    caller,
    name: Buffer.from(known?.name ?? 'exec'),
    key: known && keysOf(known, words)?.[0],
  };
}
