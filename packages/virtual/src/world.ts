import { type Clock, type Random, SeededRandom } from '@dle/common';
import { Dice } from '@dle/common/testing';
import type { Sockets } from '@dle/net';
import { isolated } from './isolation.js';
import type { NetworkPlan } from './network/network-plan.js';
import { VirtualNetwork } from './network/virtual-network.js';
import { Life } from './time/life.js';
import { VirtualTime } from './time/virtual-time.js';

/** A local network that loses nothing. */
const CALM_NETWORK: NetworkPlan = {
  maxLatencyMs: 0.5,
  lost: 0,
  doubled: 0,
  overtaken: 0,
  cut: 0,
  windowBytes: 1_000_000,
  resendMs: 200,
  giveUpMs: 15_000,
};

const START_OF_TIME = Date.UTC(2030, 0, 1);
/** Hosts below this number are free for nodes, whose host is their id. */
const FIRST_FREE_HOST = 256;
/** A test that needs more virtual time than this counts as hanging. */
const RUN_TIMEOUT_MS = 30 * 60_000;
const UNTIL_TIMEOUT_MS = 60_000;
/** Virtual time between two calls of a condition that sends requests. */
const ASK_AGAIN_MS = 20;

/** One process on one host. `createNode` and `new Client` take its `components`. */
export interface VirtualProcess {
  readonly host: number;
  readonly components: {
    readonly clock: Clock;
    readonly random: Random;
    readonly sockets: Sockets;
  };
  /** As SIGKILL: no more of its code runs, and the kernel closes its connections. */
  kill(): void;
  /** As SIGSTOP. Without a duration, it lasts until `resume`. */
  pause(forMs?: number): void;
  resume(): void;
  /** As when a host freezes a virtual machine: afterwards, only the wall clock has advanced. */
  freeze(forMs: number): void;
  /** Sets the wall clock forward, or back if `ms` is negative. */
  stepWallClock(ms: number): void;
  /** As a long computation: the main thread handles no event for `forMs`, and other threads do. */
  block(forMs: number): void;
  /** Starts another thread. It is killed and paused with the process. */
  thread(): VirtualThread;
}

interface VirtualThread {
  readonly components: VirtualProcess['components'];
  end(): void;
}

type Missing = undefined | false;

/**
 * Processes on virtual time and a virtual network, for one test. Time jumps to the next event
 * whenever all code waits, so the speed of the machine cannot change the result. The seed decides
 * the latencies and all random numbers.
 */
export class World {
  readonly time: VirtualTime = new VirtualTime(() => {});
  readonly network: VirtualNetwork;
  /** The clock of the test itself, which is never paused. */
  readonly clock: Clock;
  /** The IP addresses of host names. A test can add and change names. */
  readonly names: Map<string, readonly string[]> = new Map([['localhost', ['127.0.0.1']]]);
  readonly #dice: Dice;
  /** The conditions of pending `until` calls. Each returns true once it has settled its promise. */
  readonly #conditions = new Set<() => boolean>();
  #processes = 0;
  #freeHost = FIRST_FREE_HOST;

  constructor(seed: number, plan: NetworkPlan = CALM_NETWORK) {
    this.#dice = new Dice(seed, 0);
    this.network = new VirtualNetwork({ time: this.time, dice: this.#dice }, plan);
    this.clock = this.#newLife().clock;
  }

  /** Milliseconds since the start of the test. */
  get now(): number {
    return this.time.now;
  }

  /** Runs `test`, and lets time pass until it ends. It cannot use real timers or sockets. */
  run<T>(test: () => Promise<T>): Promise<T> {
    const drive = async (): Promise<T> => {
      let hasEnded = false;
      const end = (): void => {
        hasEnded = true;
      };
      const result = test();
      result.then(end, end);
      while (!hasEnded) {
        await this.time.proceedUntil(() => {
          if (this.now > RUN_TIMEOUT_MS)
            throw new Error('the test hangs: 30 virtual minutes passed');
          return hasEnded || this.#settleCondition();
        });
      }
      return result;
    };
    return isolated(drive, () => Math.floor(START_OF_TIME + this.now));
  }

  /** Starts a process, by default on a host of its own. */
  process(host: number = this.#freeHost++): VirtualProcess {
    const life = this.#newLife();
    const random = new SeededRandom(this.#dice.random.nextUint32());
    const socketsOf = (thread: Life): Sockets => ({
      ...this.network.socketsOf(thread, host),
      addressesOf: async (name) => this.names.get(name) ?? [name],
    });
    const end = (thread: Life): void => {
      thread.end();
      this.network.processEnded(thread);
    };
    return {
      host,
      components: { clock: life.clock, random, sockets: socketsOf(life) },
      kill: () => end(life),
      block: (forMs) => life.block(forMs),
      thread: () => {
        const thread = life.thread();
        const own = new SeededRandom(random.nextUint32());
        const components = { clock: thread.clock, random: own, sockets: socketsOf(thread) };
        return { components, end: () => end(thread) };
      },
      pause: (forMs = Number.POSITIVE_INFINITY) => {
        life.pausedUntil = this.now + forMs;
      },
      stepWallClock: (ms) => life.stepWallClock(ms),
      freeze: (forMs) => {
        life.freeze();
        life.pausedUntil = this.now + forMs;
      },
      resume: () => {
        life.pausedUntil = 0;
      },
    };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimer(resolve, ms));
  }

  /**
   * Lets time pass until `condition` returns something other than `undefined` or `false`, and
   * resolves with that. It is checked after each event, so no state is missed. A condition that
   * returns a promise is asked every 20 virtual milliseconds.
   */
  async until<T>(
    what: string,
    condition: () => T | Missing | Promise<T | Missing>,
    timeoutMs: number = UNTIL_TIMEOUT_MS,
  ): Promise<T> {
    const deadline = this.now + timeoutMs;
    // The timer makes time advance to the deadline even if nothing else is scheduled.
    const cancel = this.clock.setTimer(() => {}, timeoutMs);
    try {
      for (let found = condition(); ;) {
        const isAsync = found instanceof Promise;
        const value = await found;
        if (isFound(value)) return value;
        if (this.now >= deadline) throw new Error(`timed out while waiting for ${what}`);
        found = isAsync
          ? this.sleep(ASK_AGAIN_MS).then(condition)
          : await this.#afterEvents(condition as () => T | Missing, deadline);
      }
    } finally {
      cancel();
    }
  }

  /**
   * Checks `condition` after each event. Resolves with its first result other than undefined or
   * false, or with its result at the deadline.
   */
  #afterEvents<T>(condition: () => T | Missing, deadline: number): Promise<T | Missing> {
    return new Promise((resolve, reject) => {
      this.#conditions.add(() => {
        try {
          const found = condition();
          if (!isFound(found) && this.now < deadline) return false;
          resolve(found);
        } catch (thrown) {
          reject(thrown);
        }
        return true;
      });
    });
  }

  /** Returns whether a wait has ended. Its test then continues before the next event. */
  #settleCondition(): boolean {
    for (const settles of this.#conditions) {
      if (settles()) return this.#conditions.delete(settles);
    }
    return false;
  }

  #newLife(): Life {
    return new Life(this.time, {
      number: ++this.#processes,
      rate: 1,
      startMs: START_OF_TIME + this.now,
      isDown: () => false,
    });
  }
}

function isFound<T>(value: T | Missing): value is T {
  return value !== undefined && value !== false;
}
