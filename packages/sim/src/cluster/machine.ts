import { type DleError, type Logger, type Random, SeededRandom } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import { Dice } from '@dle/common/testing';
import { createNode, type DleNode } from '@dle/server';
import { type StartBeatThread, virtualBeatThread } from '@dle/server/test-support';
import type { LogStore } from '@dle/storage';
import type { Vfs } from '@dle/storage/internal';
import { IndexComparison } from '@dle/storage/test-support';
import { MemVfs } from '@dle/storage/testing';
import type { VirtualTime } from '@dle/virtual';
import { addressOf, Life, type VirtualNetwork } from '@dle/virtual';
import { withCheckedBusyHeartbeats } from '../checks/busy-heartbeats.js';
import { FileRemoval, type FileRemovalComponents } from '../checks/file-removal.js';
import { loggerFor, type RunHistory } from '../checks/run-history.js';
import { EXACT } from '../checks/system-records.js';
import type { Plan } from '../plan.js';
import { Device } from './device.js';

const PORT = 9_001;
export const REDIS_PORT = 6_379;
/** Largest value of a process clock at its start, in milliseconds. */
const MAX_START_MS = 1_000_000;

export interface MachineComponents
  extends Pick<FileRemovalComponents, 'coverage' | 'timeouts' | 'fail'> {
  readonly time: VirtualTime;
  readonly network: VirtualNetwork;
  readonly runHistory: RunHistory;
  readonly dice: Dice;
  /** Replaces the disk of the node, to test that the simulation finds defects. */
  readonly wrapDisk: (vfs: MemVfs) => Vfs;
  /** Whether the simulation has ever damaged a file of the machine. */
  readonly wasDamaged: (machine: Machine) => boolean;
  /** Returns the number of the next process. */
  readonly nextNumber: () => number;
  /** Called when a process starts. */
  readonly born: (life: Life, machine: Machine) => void;
  /** Called when a process ends on its own. */
  readonly exited: (machine: Machine, error: DleError) => void;
}

/** A computer with a disk, on which a node can run. */
export class Machine {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** Whether it is not one of the first members. */
  readonly isSpare: boolean;
  readonly priority: number;
  readonly device: Device;
  readonly removal: FileRemoval;
  /** How often a process of this machine has logged that it is degraded. */
  degradations = 0;
  /** The store as each start has found it. */
  readonly starts: IndexComparison[] = [];
  readonly #components: MachineComponents;
  readonly #plan: Plan;
  readonly #peers: readonly string[];
  readonly #logger: Logger;
  #vfs: MemVfs;
  #life: Life;
  #node: DleNode | undefined;
  #closing = false;
  #cpuMs = 0;

  constructor(components: MachineComponents, plan: Plan, id: number) {
    const { time, runHistory, dice } = components;
    this.#components = components;
    this.#plan = plan;
    this.id = id;
    this.name = `node ${id}`;
    this.address = endpointOf(id);
    this.isSpare = id > plan.nodes;
    this.priority = plan.priorities?.[id - 1] ?? 50;
    const others = Array.from({ length: plan.nodes }, (_, at) => at + 1).filter((n) => n !== id);
    this.#peers = others.map((other) => `${other}@${endpointOf(other)}`);
    const streams = { time, dice: new Dice(dice.random.nextUint32(), 0), life: () => this.#life };
    this.device = new Device(streams, plan.device);
    const isDamaged = (): boolean => components.wasDamaged(this);
    const own = new Dice(dice.random.nextUint32(), 0);
    this.removal = new FileRemoval({ ...components, dice: own, isDamaged }, this);
    this.#vfs = this.#newDisk();
    const logger = loggerFor(time, runHistory, this.name);
    const warn: Logger['warn'] = (fields, message) => {
      if (message.includes('is degraded')) this.degradations++;
      logger.warn(fields, message);
    };
    this.#logger = { ...logger, warn };
    this.#life = this.#begin();
    this.#life.end();
  }

  /** The current process, or the last one. */
  get life(): Life {
    return this.#life;
  }

  get vfs(): MemVfs {
    return this.#vfs;
  }

  get isRunning(): boolean {
    return !this.#life.gone;
  }

  /** Undefined until the node has started. */
  get node(): DleNode | undefined {
    return this.isRunning ? this.#node : undefined;
  }

  /** Undefined while the node has no store, for example while it waits for a repair. */
  get store(): LogStore | undefined {
    const inside = this.node?.internals;
    return inside === undefined || inside.isWaiting ? undefined : inside.store;
  }

  get isClosing(): boolean {
    return this.isRunning && this.#closing;
  }

  get isPaused(): boolean {
    return this.isRunning && this.#life.pausedUntil > this.#components.time.now;
  }

  start(): void {
    const { network, dice, wrapDisk, born } = this.#components;
    const { options, redis } = this.#plan;
    const tuning = { ...this.#plan.tuning, cpuMs: () => this.#cpuMs };
    if (this.vfs.down) this.vfs.restart();
    this.starts.push(new IndexComparison(this.vfs, `/data/node-${this.id}`));
    network.powerOn(this.id);
    const life = this.#begin();
    this.#life = life;
    this.#node = undefined;
    this.#closing = false;
    born(life, this);
    this.#say('starts');
    this.#dropCachesSoon(life);
    const random = new SeededRandom(dice.random.nextUint32());
    const sockets = network.socketsOf(life, this.id);
    const startBeatThread = this.#heartbeatThreadOf(life, random);
    const vfs = this.removal.watch(wrapDisk(this.vfs));
    createNode(
      {
        redisAtMostOnce: [EXACT],
        ...options,
        id: this.id,
        host: addressOf(this.id),
        insecure: true,
        priority: this.priority,
        port: PORT,
        ...(redis && { redisPort: REDIS_PORT, stepTimeoutMs: 2 * options.electionTimeoutMs }),
        peers: this.#peers,
        join: this.isSpare,
        dataDir: '/data',
      },
      { clock: life.clock, random, logger: this.#logger, vfs, sockets, startBeatThread, tuning },
    ).then(
      (node) => this.#started(life, node),
      (error: DleError) => this.#exit(life, error),
    );
  }

  /** Kills the process. */
  kill(): void {
    this.#say('is killed');
    if (!this.vfs.down) this.vfs.kill();
    this.noticeEnd();
  }

  /** Cuts the power. */
  crash(): void {
    this.#say('crashes');
    if (!this.vfs.down) this.vfs.crash();
    this.noticeEnd();
  }

  /** Replaces the disk with an empty one while the machine is off. */
  wipe(): void {
    this.#say('gets an empty disk');
    this.#vfs = this.#newDisk();
  }

  /** Reports the end of the process to the rest of the simulation. */
  noticeEnd(): void {
    const { network } = this.#components;
    const { end } = this.vfs;
    if (end?.operation !== undefined) this.#say(`has ended by a ${end.kind} in: ${end.operation}`);
    this.#life.end();
    if (end?.kind === 'crash') network.powerOff(this.id);
    else network.processEnded(this.#life);
  }

  /** Closes the node cleanly, and then calls `closed`. */
  close(closed: () => void): void {
    const node = this.#node!;
    const life = this.#life;
    this.#closing = true;
    this.#say('closes');
    // In an event of the process, so that the end of its machine meanwhile is noticed.
    life.clock.defer(() => {
      void node.close().then(() => {
        if (life.gone) return;
        this.#say('has closed');
        this.#checkClosed();
        life.end();
        this.#components.network.processEnded(life);
        closed();
      });
    });
  }

  pause(forMs: number): void {
    this.#say(`pauses for ${forMs} ms`);
    this.#life.pausedUntil = this.#components.time.now + forMs;
  }

  /**
   * Runs a step that takes `stepMs`: meanwhile the node sends only busy heartbeats. Then
   * it hangs for `hangMs`.
   */
  step(stepMs: number, hangMs: number): void {
    const life = this.#life;
    const { busy } = this.#node!.internals;
    this.#say(`runs a step of ${stepMs} ms, and then hangs for ${hangMs} ms`);
    busy.begin();
    busy.renew();
    life.block(stepMs);
    life.clock.defer(() => {
      busy.end();
      life.block(hangMs);
    });
  }

  /** Lets the process use `cpuMs` of CPU time, and handle no event for `blockedMs`. */
  compute(cpuMs: number, blockedMs: number): void {
    const life = this.#life;
    this.#cpuMs += cpuMs;
    life.pausedUntil = Math.max(life.pausedUntil, this.#components.time.now + blockedMs);
  }

  /** Suspends the machine. Its monotonic clock stands still meanwhile. */
  sleep(forMs: number): void {
    this.#life.sleep();
    this.pause(forMs);
    this.#say('sleeps meanwhile');
  }

  /** Freezes the virtual machine. Only its wall clock notices that. */
  freeze(forMs: number): void {
    this.#life.freeze();
    this.pause(forMs);
    this.#say('is frozen meanwhile');
  }

  /** The wall clocks of a simulation begin in 1970, and Linux refuses to set an earlier time. */
  stepClock(wantedMs: number): void {
    const ms = Math.max(wantedMs, -timeOfDayOn(this.#life.clock));
    this.#life.stepWallClock(ms);
    this.#say(`has its wall clock stepped by ${ms} ms`);
  }

  goOn(): void {
    this.#life.pausedUntil = Math.min(this.#life.pausedUntil, this.#components.time.now);
  }

  #dropCachesSoon(life: Life): void {
    const { time, dice, timeouts, coverage } = this.#components;
    const { coldTimeouts } = this.#plan;
    if (coldTimeouts === undefined) return;
    time.schedule(dice.within(0, timeouts(2 * coldTimeouts)), life, () => {
      if (this.device.isCalm) return;
      if ((this.store?.cold.loadedRecords ?? 0) > 0) {
        coverage.count('cold record loaded');
        const { bytes } = this.store!.stats().compression!;
        if (bytes > 0) coverage.count('cold record beside compressed files');
      }
      this.vfs.dropCaches();
      this.#dropCachesSoon(life);
    });
  }

  #heartbeatThreadOf(life: Life, random: Random): StartBeatThread {
    const { network } = this.#components;
    return (settings, failed) => {
      const thread = life.thread();
      const sockets = network.socketsOf(thread, this.id);
      const components = {
        clock: thread.clock,
        random: new SeededRandom(random.nextUint32()),
        sockets: withCheckedBusyHeartbeats(this.#components, this.name, sockets, settings),
      };
      const end = (): void => {
        thread.end();
        network.processEnded(thread);
      };
      return virtualBeatThread(life.clock, () => ({ components, end }))(settings, failed);
    };
  }

  #checkClosed(): void {
    const { fail } = this.#components;
    const { openPaths } = this.vfs;
    if (openPaths.length > 0)
      fail(`${this.name} has closed, and left open ${openPaths.join(', ')}`);
    const leftover = this.removal.leftover(undefined);
    if (leftover !== undefined) fail(`${leftover}, and has closed`);
  }

  #newDisk(): MemVfs {
    const random = new SeededRandom(this.#components.dice.random.nextUint32());
    return new MemVfs({ random, clock: this.device.clock });
  }

  #begin(): Life {
    const { time, dice, nextNumber } = this.#components;
    const { skew, wallOffsetMs, wallStartMs = 0 } = this.#plan;
    const earliestMs = wallOffsetMs === undefined ? 0 : wallStartMs + time.now;
    return new Life(time, {
      number: nextNumber(),
      rate: 1 + dice.within(-skew, skew),
      startMs: earliestMs + dice.within(0, wallOffsetMs ?? MAX_START_MS),
      isDown: () => this.vfs.down,
    });
  }

  #started(life: Life, node: DleNode): void {
    if (life.gone) return;
    this.#node = node;
    node.closed.catch((error: DleError) => this.#exit(life, error));
  }

  #exit(life: Life, error: DleError): void {
    if (life.gone) return;
    this.#say(`exits: ${error.code} ${error.message}`);
    this.vfs.kill();
    this.noticeEnd();
    this.#components.exited(this, error);
  }

  #say(what: string): void {
    this.#components.runHistory.say(this.#components.time.now, this.name, what);
  }
}

function endpointOf(id: number): string {
  return `${addressOf(id)}:${PORT}`;
}
