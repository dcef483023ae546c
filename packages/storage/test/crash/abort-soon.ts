import type { World } from './world.js';

/** Aborts `controller` after up to `mostTurns` turns. */
export function abortSoon(
  { dice, time }: World,
  controller: AbortController,
  mostTurns: number,
): void {
  let turns = dice.magnitude(mostTurns) - 1;
  const wait = (): void => {
    if (turns-- > 0) time.defer(wait);
    else controller.abort();
  };
  wait();
}
