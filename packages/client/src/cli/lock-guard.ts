import { type ChildProcess, fork } from 'node:child_process';
import type { Server } from 'node:net';
import { fileURLToPath } from 'node:url';
import { complain } from '@dle/cli-kit/internal';
import { DleError, systemClock } from '@dle/common';
import { describeDuration } from '../base/duration.js';
import type { Session } from '../sessions/session.js';
import type { ChildCommand } from './child-command.js';

const WATCHDOG = fileURLToPath(new URL('./lock-watchdog.js', import.meta.url));
/**
 * The share of the lock's time to live that the command gets between SIGTERM and SIGKILL. Before
 * that, the cluster has had the rest of the time to elect a leader and to answer again.
 */
const GRACE_PART = 1 / 4;
/** The longest time between SIGTERM and SIGKILL, in milliseconds. */
const MAX_GRACE_MS = 30_000;
/** Maximum time between two reports to the watchdog, in milliseconds. */
const REPORT_MS = 1_000;

/** What the watchdog has to know about the command and its lock. */
export interface LockReport {
  readonly pid: number | undefined;
  /** For how long no other machine can get the lock, in milliseconds. */
  readonly leftMs: number;
  /** Whether the node runs on this machine alone, and so counts no time in which that sleeps. */
  readonly sleepsAlong: boolean;
}

/**
 * Ends a command before another machine can get its lock: first with SIGTERM, and in the end with
 * SIGKILL. A second process, the watchdog, sends the SIGKILL, because this one may be paused,
 * blocked or killed.
 */
export class LockGuard {
  readonly #session: Session;
  readonly #graceMs: number;
  readonly #watchdog: ChildProcess;
  readonly #review = (): void => {
    clearTimeout(this.#timer);
    const leftMs = this.#leftMs;
    const sleepsAlong = this.#session.isInLoneDirectory;
    const report: LockReport = { pid: this.#command?.pid, leftMs, sleepsAlong };
    // Ignore errors: after a pause of this process, the watchdog may have killed the command and
    // ended.
    this.#watchdog.send(report, this.#presence, () => {});
    this.#presence = undefined;
    if (leftMs <= this.#graceMs && !this.#isLost) this.#end();
    // Check again later, because a keep-alive may extend the lock in the meantime.
    const nextMs = this.#isLost ? REPORT_MS : Math.min(leftMs - this.#graceMs, REPORT_MS);
    this.#timer = setTimeout(this.#review, nextMs);
  };
  /** Undefined once the watchdog has it. */
  #presence: Server | undefined;
  #command: ChildCommand | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isLost = false;
  #isKilled = false;

  /**
   * Starts the watchdog, which has to run before the command does. `session`: holds the lock.
   * `run`: see `CommandProcesses`. `presence`: the node of a directory frees the lock as soon as
   * no process listens on it. So the watchdog listens too, until the command has ended.
   */
  constructor(session: Session, run: string, presence: Server | undefined) {
    this.#presence = presence;
    this.#session = session;
    this.#graceMs = Math.min(session.ttlMs * GRACE_PART, MAX_GRACE_MS);
    const details = [run, `${this.#leftMs}`];
    const options = { detached: true, stdio: 'ignore', windowsHide: true } as const;
    this.#watchdog = fork(WATCHDOG, details, options);
    this.#watchdog.on('error', ({ message }) => complain('dle', `DLE_IO: ${message}`));
    this.#watchdog.on('message', () => {
      this.#isKilled = true;
    });
  }

  watch(command: ChildCommand): void {
    this.#command = command;
    this.#session.signal.addEventListener('abort', this.#review);
    this.#review();
  }

  /** To be called after the end of the command. Returns whether the lock may have been lost. */
  stop(): boolean {
    // Check once more: if this process was paused, it may not have noticed the loss yet.
    this.#review();
    clearTimeout(this.#timer);
    this.#session.signal.removeEventListener('abort', this.#review);
    this.#watchdog.kill('SIGKILL');
    return this.#isLost;
  }

  /** For how long no other machine can get the lock, in milliseconds. */
  get #leftMs(): number {
    const { signal, quietMs, ttlMs } = this.#session;
    return signal.aborted || this.#isKilled ? 0 : ttlMs - quietMs;
  }

  #end(): void {
    const { signal, renewedAt } = this.#session;
    const quietMs = Math.round((systemClock.now() - renewedAt) / 1_000) * 1_000;
    const why = signal.aborted
      ? DleError.from(signal.reason).message
      : `the cluster has not answered for ${describeDuration(quietMs)}`;
    this.#isLost = true;
    this.#command?.end();
    complain('dle', `DLE_LOCK_LOST: ${why}; ending the command`);
  }
}
