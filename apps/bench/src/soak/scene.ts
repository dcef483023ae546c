import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { untilAborted } from '@dle/common/internal';
import { messageOf } from '../steps.js';
import type { World } from './world.js';

/**
 * A short scenario that the soak repeats. It creates something, such as a watch or a connection,
 * and releases it again. One run of a scene is a take.
 */
export interface Scene {
  readonly name: string;
  readonly everyMs: number;
  readonly play: (take: Take) => Promise<void>;
}

/** How the takes of a scene have ended. */
export interface SceneRow {
  readonly scene: string;
  calls: number;
  right: number;
  /** A write has lost its answer. */
  unknown: number;
  /** There was no leader or no answer in time. */
  unanswered: number;
  /** A wrong result, or an error that no election and no stall explains. */
  wrong: number;
  firstWrong?: string;
}

/** Longer than the timeouts of the clients, so this ends only a wait for a message or a job. */
const CALL_MS = 30_000;
/**
 * The errors that mean an unknown outcome. The second is the message of ioredis for a command whose
 * connection has closed.
 */
const UNKNOWN = /DLE_OUTCOME_UNKNOWN|Command aborted due to connection close/;
const UNANSWERED =
  /^(DLE_(TIMEOUT|UNAVAILABLE|TRANSFER_FAILED|CURSOR_LOST|SESSION_ENDED|LOCK_LOST)|LOADING)|timed out|Connection is closed/;

/** One run of a scene. */
export class Take {
  readonly world: World;
  /** Counts the takes of the scene from 0. */
  readonly number: number;
  readonly #row: SceneRow;
  readonly #cleanups: (() => unknown)[] = [];

  constructor(world: World, row: SceneRow, number: number) {
    this.world = world;
    this.#row = row;
    this.number = number;
  }

  /** Counts a call, and limits its time. */
  async call<Result>(answer: Promise<Result>): Promise<Result> {
    this.#row.calls++;
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(new Error('the call timed out')), CALL_MS).unref();
    try {
      return await untilAborted(late.signal, answer);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Like `call`, and throws unless the result is one of `allowed`. */
  async expect(answer: Promise<unknown>, ...allowed: readonly unknown[]): Promise<void> {
    check(await this.call(answer), ...allowed);
  }

  /** Calls `cleanup` after the take, however it ends. */
  atEnd(cleanup: () => unknown): void {
    this.#cleanups.unshift(cleanup);
  }

  async run({ play }: Scene): Promise<void> {
    try {
      try {
        await play(this);
      } finally {
        await Promise.all(this.#cleanups.map(async (cleanup) => cleanup()));
      }
      this.#row.right++;
    } catch (thrown) {
      const text = `${(thrown as { code?: string }).code ?? ''} ${messageOf(thrown)}`.trim();
      if (UNKNOWN.test(text)) this.#row.unknown++;
      else if (UNANSWERED.test(text)) this.#row.unanswered++;
      else {
        this.#row.wrong++;
        this.#row.firstWrong ??= `take ${this.number}: ${text}`;
      }
    }
  }
}

export function check(result: unknown, ...allowed: readonly unknown[]): void {
  if (allowed.some((one) => isDeepStrictEqual(result, one))) return;
  throw new Error(`got ${JSON.stringify(result)}, expected ${JSON.stringify(allowed[0])}`);
}

export function newRow({ name }: Scene): SceneRow {
  return { scene: name, calls: 0, right: 0, unknown: 0, unanswered: 0, wrong: 0 };
}

/**
 * Plays a scene until `signal` aborts, one take at a time. After a stall it catches up by at most
 * a second, so that the load stays light.
 */
export async function repeat(
  scene: Scene,
  row: SceneRow,
  { world, pace, signal }: { world: World; pace: number; signal: AbortSignal },
): Promise<void> {
  const everyMs = scene.everyMs / pace;
  let dueAt = performance.now() + Math.random() * everyMs;
  for (let number = 0; ; number++) {
    await sleep(Math.max(0, dueAt - performance.now()), undefined, { signal }).catch(() => {});
    if (signal.aborted) return;
    await new Take(world, row, number).run(scene);
    dueAt = Math.max(dueAt + everyMs, performance.now() - 1_000);
  }
}
