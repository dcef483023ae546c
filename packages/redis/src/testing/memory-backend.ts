import { DleError } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { Caller, Command, Endpoint, RunOptions, Step, Watch } from '../backend.js';
import type { MinimalBackend } from '../minimal-backend.js';
import { errorReply } from '../protocol/errors.js';
import { abortedReply, MAX_RUN_BYTES } from '../protocol/replies.js';
import { MemoryKeyspace, type MemoryWatch, type Now } from './memory-keyspace.js';

/** Receives the key-space events of a backend. */
export interface Listener {
  changed(event: string, key: Uint8Array, database?: number): void;
}

export interface MemoryBackendOptions {
  /** Default: the time of day. */
  readonly now?: Now | undefined;
  /** If set, clients must authenticate with this password. */
  readonly password?: string | undefined;
  /** The size of the pages of collections. Tests use tiny ones to get deep trees. Default: 512. */
  readonly pageBytes?: number | undefined;
}

/** A store in the memory of this process, with one node. */
export class MemoryBackend implements MinimalBackend {
  readonly node = 0;
  readonly publishesInSteps = true;
  eventFlags = '';
  /** The Redis port that receives the events of this backend. */
  listener: Listener | undefined;
  own: Endpoint = { host: '127.0.0.1', port: 0 };
  readonly #keyspace: MemoryKeyspace;
  readonly #password: string | undefined;
  readonly #caller: Caller = {};

  constructor({ now = timeOfDay, password, pageBytes = 512 }: MemoryBackendOptions = {}) {
    this.#password = password;
    const changed: Listener['changed'] = (...change) => this.listener?.changed(...change);
    this.#keyspace = new MemoryKeyspace(now, changed, pageBytes);
  }

  get anonymous(): Caller | undefined {
    return this.#password === undefined ? this.#caller : undefined;
  }

  get keyCount(): number {
    return this.#keyspace.size;
  }

  countsIn(database: number): { readonly keyCount: number } {
    return { keyCount: this.#keyspace.sizeOf(database) };
  }

  run(
    steps: readonly Step[],
    options: RunOptions,
    done: (replies: readonly Uint8Array[]) => void,
  ): void {
    const replies: Uint8Array[] = [];
    for (let size = 0; replies.length < steps.length && size < MAX_RUN_BYTES;) {
      const reply = this.#runStep(steps[replies.length]!, options);
      replies.push(reply);
      size += reply.length;
    }
    done(replies);
  }

  #runStep(step: Step, { protocol }: RunOptions): Uint8Array {
    for (const watch of step.watches) {
      if (this.#keyspace.hasChanged(watch as MemoryWatch)) return abortedReply(protocol);
    }
    try {
      return this.#keyspace.run(step, protocol);
    } catch (error) {
      return errorReply(DleError.from(error));
    }
  }

  async watch(
    keys: readonly Uint8Array[],
    _caller?: Caller,
    database?: number,
  ): Promise<MemoryWatch> {
    return this.#keyspace.watch(keys, database);
  }

  observe(key: Uint8Array, database: number, changed: (mayExist: boolean) => void): Watch {
    return this.#keyspace.watch([key], database, () => changed(true));
  }

  async authenticate(_user: string, password: string): Promise<Caller> {
    if (password === this.#password) return this.#caller;
    throw new DleError('DLE_UNAUTHENTICATED', 'the password is wrong');
  }

  mayRead(): boolean {
    return true;
  }

  async ask(_request?: Command): Promise<readonly Command[]> {
    return [];
  }

  async setEventFlags(flags: string): Promise<void> {
    this.eventFlags = flags;
  }

  isCutOff = false;

  endpoints(): { readonly own: Endpoint; readonly others: readonly Endpoint[] } {
    return { own: this.own, others: [] };
  }
}
