import type { ProcessFault } from '../plan.js';
import type { FaultAction, FaultContext } from './fault-context.js';

/** The invariants take a process for paused if it has no event for so long, in milliseconds. */
const SHORTEST_STEP_MS = 301;

/** Faults that end or pause processes. */
export const PROCESS_FAULTS: Readonly<Record<ProcessFault, FaultAction>> = {
  crash: ({ cluster, machine }) => {
    machine.crash();
    cluster.startLater(machine);
    return true;
  },
  kill: ({ cluster, machine }) => {
    machine.kill();
    cluster.startLater(machine);
    return true;
  },
  crashMany,
  longAbsence,
  restart: ({ cluster, machine }) => {
    if (machine.node === undefined || machine.isClosing || machine.isPaused) return false;
    machine.close(() => cluster.startLater(machine));
    return true;
  },
  pause: ({ cluster, machine, dice }) => {
    machine.pause(dice.between(1, cluster.timeouts(4)));
    return true;
  },
  sleep: ({ cluster, machine, dice }) => {
    if (machine.isPaused) return false;
    machine.sleep(dice.between(1, cluster.timeouts(4)));
    return true;
  },
  freeze: ({ cluster, machine, dice }) => {
    if (machine.isPaused) return false;
    machine.freeze(dice.between(1, cluster.timeouts(4)));
    return true;
  },
  stepClock: ({ cluster, machine, dice }) => {
    // Such runs check what depends on the time of day.
    if (cluster.plan.wallOffsetMs !== undefined) return false;
    machine.stepClock(dice.pick([-1, 1]) * dice.between(1, dice.pick([10, 1_000, 600_000])));
    return true;
  },
  longStep,
};

/** A step at one node, or at all as when a large one is applied. Some outlast their limit. */
function longStep({ cluster, machine, running, dice }: FaultContext): boolean {
  const machines = (dice.chance(0.25) ? running : [machine]).filter(
    ({ node, isClosing, isPaused }) => node !== undefined && !isClosing && !isPaused,
  );
  for (const one of machines) {
    // Busy heartbeats end ten election timeouts after the limit of a step.
    const [least, most] = dice.chance(0.2) ? [12, 16] : [0, dice.pick([2, 2, 6, 12])];
    const stepMs = SHORTEST_STEP_MS + dice.between(cluster.timeouts(least), cluster.timeouts(most));
    one.step(stepMs, dice.chance(0.25) ? dice.between(1, cluster.timeouts(3)) : 0);
  }
  return machines.length > 0;
}

/** Crashes many machines at once, so that unflushed data is lost everywhere. */
function crashMany({ cluster, running, dice }: FaultContext): boolean {
  const share = dice.pick([0.5, 0.8, 1]);
  const areBackAtOnce = dice.chance(0.3);
  for (const machine of running.filter(() => dice.chance(share))) {
    machine.crash();
    cluster.startLater(machine, areBackAtOnce ? 0 : undefined);
  }
  return true;
}

/** Keeps one node away for so long that the others are far ahead. */
function longAbsence({ cluster, machine, dice }: FaultContext): boolean {
  machine.crash();
  cluster.startLater(machine, dice.between(cluster.timeouts(5), cluster.timeouts(40)));
  return true;
}
