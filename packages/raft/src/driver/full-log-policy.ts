import type { Clock, DleError } from '@dle/common';
import type { RaftCore } from '../core/raft-core.js';
import type { CoreRunner } from './core-runner.js';
import type { LogSpace } from './log-space.js';
import type { Proposal } from './ports.js';

interface FullLogPolicyComponents {
  readonly core: RaftCore;
  readonly runner: CoreRunner;
  readonly space: LogSpace<Proposal>;
  readonly clock: Clock;
  readonly successor: () => number;
}

/**
 * Decides what a node does when its log refuses entries. The core learns about a full disk at once.
 * If the log refuses entries for too long, a leader with a full disk transfers leadership, and a
 * node whose log cannot grow for another reason fails.
 */
export class FullLogPolicy {
  readonly #components: FullLogPolicyComponents;
  readonly #fail: (error: DleError) => void;

  constructor(components: FullLogPolicyComponents, fail: (error: DleError) => void) {
    this.#components = components;
    this.#fail = fail;
  }

  onRefusal(): void {
    const { core, runner, space, clock, successor } = this.#components;
    this.#reportDiskSpace();
    const error = space.overdue();
    if (error === undefined) return;
    if (error.code !== 'DLE_DISK_FULL') this.#fail(error);
    // Another leader would not help if the disks of a majority are full.
    else if (core.role === 'leader' && !core.isClusterFull && core.transferTarget === 0) {
      runner.runSoon(() =>
        runner.step({ type: 'transfer', now: clock.now(), target: successor() }),
      );
    }
  }

  /** Checks for free space. To be called after each step of the core while the log is full. */
  retry(): void {
    this.#components.space.retry();
    this.#reportDiskSpace();
  }

  #reportDiskSpace(): void {
    const { core, runner, space, clock } = this.#components;
    const { isDiskFull: isFull } = space;
    if (isFull !== core.isFull) runner.step({ type: 'diskSpace', now: clock.now(), isFull });
  }
}
