/**
 * Program that `dle lock` runs beside its command. It kills the command before another machine can
 * get the lock, unless `dle lock` reports that the lock is held longer. If `dle lock` was killed,
 * it asks the command to end at once.
 *
 * Arguments: the `run` of the command (see `CommandProcesses`), and for how long the lock is held, in
 * milliseconds.
 */
import { systemClock } from '@dle/common';
import type { LockReport } from './lock-guard.js';
import { CommandProcesses } from './process-table.js';

/**
 * The command is killed this long before another machine can get the lock, in milliseconds. On a
 * busy machine, it takes a while until all processes have ended.
 */
const KILL_MS = 500;
const CHECK_MS = 100;
/** Of one pause, a node counts at most this time against a session, in milliseconds. */
const MAX_PAUSE_MS = 1_000;

const [run, heldMs] = process.argv.slice(2) as [string, string];
const command = new CommandProcesses(run);
let killAt = killTime(Number(heldMs));
let isAsked = false;
let skipsPauses = false;
let checkedAt = systemClock.now();

function killTime(leftMs: number): number {
  return systemClock.now() + leftMs - KILL_MS;
}

// A service manager may signal all processes. This one must outlive the command.
process.on('SIGTERM', () => {});
process.on('message', ({ pid, leftMs, sleepsAlong }: LockReport) => {
  command.first = pid;
  killAt = killTime(leftMs);
  skipsPauses = sleepsAlong;
  checkedAt = systemClock.now();
});
setInterval(() => {
  const now = systemClock.now();
  if (skipsPauses) killAt += Math.max(0, now - checkedAt - MAX_PAUSE_MS);
  checkedAt = now;
  if (now >= killAt) {
    // So that `dle lock` learns the cause when its pause is over. It may be gone.
    process.send!('kill', () => {});
    command.signalAll('SIGKILL');
  } else if (process.connected) return;
  else if (!isAsked) command.signalAll('SIGTERM');
  isAsked = true;
  if (command.list().length === 0) process.exit();
}, CHECK_MS);
