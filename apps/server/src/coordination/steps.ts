import { MAX_CALL_KEYS } from '@dle/client/protocol';
import { DleError } from '@dle/common';
import {
  abortedReply,
  errorReply,
  MAX_RUN_BYTES,
  type Protocol,
  runStep,
  type Step,
  type Watch,
} from '@dle/redis';
import type { Caller } from '../access/access.js';
import type { Permissions } from '../access/permissions.js';
import { type Batch, EntryDraft, type Write } from '../state/batch.js';
import { isUnreadable, type LatestState } from '../state/latest-state.js';
import { CommandKeyspace, type CommandKeyspaceComponents } from './command-keyspace.js';

const NO_REPLIES: readonly never[] = [];
const NO_KEYS: readonly never[] = [];

/** A key as it was at the command `WATCH`. */
export class WatchedKey {
  readonly key: Uint8Array;
  /** 0 if the key did not exist. */
  readonly revision: number;
  /** The revision of the state in which the key was read. */
  readonly seenAt: number;

  constructor(key: Uint8Array, revision: number, seenAt: number) {
    this.key = key;
    this.revision = revision;
    this.seenAt = seenAt;
  }

  /** Whether the key was changed, also if it has the same value again. */
  hasChanged(state: LatestState, keyspace: CommandKeyspace): boolean {
    if (keyspace.hasTouched(this.key)) return true;
    // It may have expired meanwhile.
    const exists = keyspace.get(this.key) !== undefined;
    const revision = exists ? state.read(this.key)!.index : 0;
    if (revision !== this.revision) return true;
    return revision === 0 && state.mayBeDeletedSince(this.key, this.seenAt);
  }
}

/** The keys of one command `WATCH`. */
export class KeyWatch implements Watch {
  readonly keys: readonly WatchedKey[];

  constructor(keys: readonly WatchedKey[]) {
    this.keys = keys;
  }

  /** Nothing has to be released. */
  close(): void {}
}

/** Returns the keys that a step depends on. */
export function watchedBy({ watches }: Step): readonly WatchedKey[] {
  return watches.length === 0 ? NO_KEYS : (watches as KeyWatch[]).flatMap(({ keys }) => keys);
}

/** The commands that a Redis client has sent together. The watches of their steps are `KeyWatch`es. */
export interface StepsCall {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
}

/** Called once, with the reply of each step that has run, or with an error. */
export type SettleSteps = (error: DleError | undefined, replies: readonly Uint8Array[]) => void;

/** An entry gets no further step when its changes have more bytes than this. */
const MAX_ENTRY_BYTES: number = 1024 * 1024;

export interface StepsWriteComponents extends CommandKeyspaceComponents {
  /** Evaluates the write, after those that wait already. */
  readonly push: (write: Write) => void;
}

/**
 * Runs the steps of a call in their order. They become one entry, unless a step fails or changes
 * too much. The write then goes on with the next steps when the entry is committed.
 */
export class StepsWrite implements Write {
  readonly #call: StepsCall;
  readonly #components: StepsWriteComponents;
  readonly #settle: SettleSteps;
  readonly #replies: Uint8Array[] = [];
  /** The number of steps that have ended. */
  #ended = 0;
  /** The same, if the entry that was evaluated last is committed. */
  #next = 0;
  /** The next entry ends before this step. */
  #limit: number;
  /** Where `FLUSHALL` goes on. */
  #rest: Uint8Array | undefined;
  #nextRest: Uint8Array | undefined;

  constructor(call: StepsCall, components: StepsWriteComponents, settle: SettleSteps) {
    this.#call = call;
    this.#components = components;
    this.#settle = settle;
    this.#limit = call.steps.length;
  }

  evaluate(batch: Batch): void {
    const { caller } = this.#call;
    const run = (permissions?: Permissions): void => this.#run(batch, permissions);
    if (caller.isChecked) caller.check(batch.state, run);
    else run();
  }

  settle(error: DleError | undefined): void {
    const { steps } = this.#call;
    if (error === undefined) {
      this.#ended = this.#next;
      this.#rest = this.#nextRest;
      this.#limit = steps.length;
    } else if (error.code === 'DLE_DISK_FULL' && error.effect === 'none') {
      // A step that only deletes can still succeed.
      if (this.#limit === this.#ended + 1) this.#fail(error);
      else this.#limit = this.#ended + 1;
    } else if (this.#ended === 0 && error.effect === 'none') {
      this.#settle(error, NO_REPLIES);
      return;
    } else {
      while (this.#ended < steps.length) this.#fail(error);
    }
    const isOver = this.#ended === steps.length || this.#replyBytes() >= MAX_RUN_BYTES;
    if (isOver && this.#rest === undefined) {
      this.#replies.length = this.#ended;
      this.#settle(undefined, this.#replies);
    } else this.#components.push(this);
  }

  /** Returns the size of the replies of the steps that have ended. */
  #replyBytes(): number {
    let bytes = 0;
    for (let at = 0; at < this.#ended; at++) bytes += this.#replies[at]!.length;
    return bytes;
  }

  #fail(error: DleError): void {
    this.#replies[this.#ended++] = errorReply(error);
    this.#limit = this.#ended + 1;
    this.#rest = undefined;
  }

  #run(batch: Batch, permissions: Permissions | undefined): void {
    const { state } = batch;
    const { steps } = this.#call;
    const time = this.#components.clock.now();
    const keyspace = new CommandKeyspace(this.#components, state, time, permissions);
    let next = this.#ended;
    if (this.#rest !== undefined) keyspace.clearFrom(this.#rest);
    let replyBytes = this.#replyBytes();
    while (next < this.#limit && keyspace.rest === undefined && keyspace.bytes < MAX_ENTRY_BYTES) {
      if (replyBytes >= MAX_RUN_BYTES) break;
      try {
        this.#replies[next] = this.#runStep(steps[next]!, state, keyspace);
      } catch (thrown) {
        const error = DleError.from(thrown);
        if (next === this.#ended) {
          if (isUnreadable(error) || steps.length === 1) throw error;
          // Nothing of this step may take effect.
          this.#replies[next] = errorReply(error);
          this.#next = next + 1;
          this.#nextRest = undefined;
          return;
        }
        // The steps before this one get an entry of their own.
        this.#limit = next;
        this.#run(batch, permissions);
        return;
      }
      replyBytes += this.#replies[next++]!.length;
    }
    const draft = new EntryDraft();
    keyspace.finish(draft, state, batch.index);
    if (!draft.isEmpty) batch.add(draft);
    this.#next = next;
    this.#nextRest = keyspace.rest;
  }

  #runStep(step: Step, state: LatestState, keyspace: CommandKeyspace): Uint8Array {
    const { protocol } = this.#call;
    for (const key of watchedBy(step)) {
      if (key.hasChanged(state, keyspace)) return abortedReply(protocol);
    }
    const reply = runStep(step, keyspace, protocol);
    if (step.isTransaction && keyspace.rest !== undefined) throw tooManyKeys();
    return reply;
  }
}

function tooManyKeys(): DleError {
  const message = `a transaction can delete at most ${MAX_CALL_KEYS} keys: send FLUSHALL alone`;
  return new DleError('DLE_LIMIT', message);
}
