import { latin1 } from '@dle/common/internal';
import { type Backend, type Command, REPORTS_KEYS, type Step } from '../../backend.js';
import { keysOf } from '../../commands/command-keys.js';
import { hasScript, isReadOnly, KEY_COMMANDS } from '../../commands/run-step.js';
import type { StepNote } from '../../protocol/messages.js';
import {
  arrayReply,
  bulkReply,
  integerReply,
  nullReply,
  pushReply,
  textReply,
} from '../../protocol/replies.js';
import { thresholds } from '../../thresholds.js';
import { nodeOf } from '../node-numbers.js';
import { bytesOf, numberIn, numberWord, peerRequest } from '../peer-request-words.js';
import type { Subscriber } from '../pubsub/subscriptions.js';
import type { Cache, TrackingTable } from './tracking-table.js';

/**
 * A client is disconnected if this many invalidated keys wait to be sent to its `REDIRECT` node.
 */
const MAX_UNSENT_KEYS = 100_000;

const INVALIDATE = textReply('invalidate');
const CHANNEL = [textReply('message'), textReply('__redis__:invalidate')];
const BROKEN = textReply('tracking-redir-broken');

/** What tracking needs of a `PortClient`. */
interface CachingClient extends Subscriber {
  readonly id: number;
  readonly lastCommand: string;
  readonly transaction: object | undefined;
  readonly subscriptionCount: number;
  readonly link: { close(): void; holdMessages(): void };
  readonly port: {
    readonly backend: Backend;
    readonly tracking: TrackingTable;
    readonly clients: ReadonlyMap<number, CachingClient>;
  };
}

/** The steps of a client, from when they go to the backend until their replies are written. */
export interface Flight {
  readonly steps: readonly Step[];
  /** Whether no other call of the client may be in flight at the same time. */
  readonly isAlone: boolean;
  /**
   * The keys that the steps read: those named in commands, and finally those that scripts report.
   */
  readonly reads: Set<string>;
  /**
   * Whether the steps include a script in `BCAST` mode, whose keys stay unknown but may be cached.
   */
  readonly readsAny: boolean;
  /** The invalidations that must follow the replies. Undefined if all keys must be invalidated. */
  held: (readonly string[])[] | undefined;
  heldKeys: number;
  /** How often each key has changed during the flight, if the steps report their keys. */
  readonly changes: Map<string, number> | undefined;
}

/** The state of `CLIENT TRACKING` for one connection. */
export class Tracker implements Cache {
  mode: 'default' | 'optin' | 'optout' | 'bcast' = 'default';
  noLoop = false;
  /** The id of the client that gets the messages, or 0. */
  redirect = 0;
  isBroken = false;
  addedKeys = 0;
  readonly prefixes: Set<string> = new Set();
  /** The memory of the prefixes. */
  bytes = 0;
  /** Set by `CLIENT CACHING`, for the next command or transaction. */
  isException = false;
  /** Whether the reads of the newest command are tracked. */
  tracksReads = true;
  /**
   * Undefined once tracking is off, to free the client: the table may hold this tracker for long.
   */
  #client: CachingClient | undefined;
  /** The value of `tracksReads` for each earlier step of a pipeline. */
  readonly #choices = new WeakMap<Step, boolean>();
  /** The calls in flight, oldest first. */
  readonly #flights: Flight[] = [];
  #unsentKeys = 0;

  constructor(client: CachingClient) {
    this.#client = client;
    client.port.tracking.add(this);
  }

  close(): void {
    const { tracking } = this.#client!.port;
    tracking.witnesses.delete(this.#witness);
    tracking.remove(this, this.prefixes);
    this.#client = undefined;
  }

  /** To be called for each command, with its step if that is known already. */
  taken(step: Step | undefined): void {
    const { lastCommand, transaction } = this.#client!;
    this.tracksReads = this.mode !== 'bcast' && (this.mode === 'optin') === this.isException;
    if (step !== undefined) this.#choices.set(step, this.tracksReads);
    if (transaction === undefined && !lastCommand.startsWith('client|')) this.isException = false;
  }

  /** Whether a call is in flight that no other may overlap. */
  get hasLoneFlight(): boolean {
    return this.#flights[0]?.isAlone === true;
  }

  /** Whether a call with these steps can begin while others are in flight. */
  mayOverlap(steps: readonly Step[]): boolean {
    return !this.hasLoneFlight && !this.#goesAlone(steps);
  }

  /**
   * With `NOLOOP`, a call that writes runs alone. Its entry changes each key once, so any further
   * change during its flight comes from another client.
   */
  #goesAlone(steps: readonly Step[]): boolean {
    return this.noLoop && !steps.every(isReadOnly);
  }

  /** Tracks the keys before they are read, so that no change is missed. */
  begin(steps: readonly Step[]): Flight {
    const client = this.#client!;
    const isAlone = this.#goesAlone(steps);
    const reads = new Set<string>();
    const isBroadcast = this.mode === 'bcast';
    let reports = false;
    for (const step of steps) {
      const isTracked = this.#choices.get(step) ?? this.tracksReads;
      for (const words of isTracked || isBroadcast ? step.commands : []) {
        for (const key of keysReadBy(words)) if (client.mayRead(key)) reads.add(latin1(key));
      }
      if (!(isTracked && hasScript(step)) && (!this.noLoop || isReadOnly(step))) continue;
      step.reports = (step.reports ?? 0) | REPORTS_KEYS;
      reports = true;
    }
    const changes = reports ? new Map<string, number>() : undefined;
    const readsAny = isBroadcast && steps.some(hasScript);
    const flight: Flight = { steps, isAlone, reads, readsAny, held: [], heldKeys: 0, changes };
    this.#flights.push(flight);
    if (reports) client.port.tracking.witnesses.add(this.#witness);
    this.#track(reads);
    return flight;
  }

  /**
   * Calls `reply` when the steps can be answered. After a write, that is once this node has applied
   * the write, so that the client gets the invalidation of its own cache together with the reply.
   */
  end(flight: Flight, notes: readonly StepNote[], reply: () => void): void {
    const finish = (): void => {
      this.#takeNotes(flight, notes);
      reply();
    };
    if (this.#client === undefined || flight.steps.every(isReadOnly)) finish();
    else {
      const caughtUp = this.#client.port.tracking.caughtUp();
      void caughtUp.catch(() => this.invalidate()).then(finish);
    }
  }

  /** To be called after `end`, directly before the replies are written. The invalidations follow. */
  land(flight: Flight): void {
    const client = this.#client;
    const flights = this.#flights;
    flights.splice(flights.indexOf(flight), 1);
    if (client === undefined) return;
    if (flights.every(({ changes }) => changes === undefined)) {
      client.port.tracking.witnesses.delete(this.#witness);
    }
    // The keys are tracked again, because a change just before a read has removed its key from the
    // table, and the client may cache the value.
    if (flight.held?.length !== 0) this.#track(flight.reads);
    client.link.holdMessages();
    for (const keys of flight.held ?? [undefined]) this.#send(keys);
  }

  invalidate(keys?: readonly string[], database?: number): void {
    const client = this.#client;
    // A change in a database that the client may not use does not concern its cache, so the keys
    // stay tracked. A client with a revoked token gets a flush instead.
    if (client?.mayRead(undefined, database) === false && client.mayRead()) {
      this.#track(keys!);
      return;
    }
    const flights = this.#flights;
    if (flights.length === 0) this.#send(keys);
    else hold(flights[0]!, keys);
    // The reply of a later call may have an old value too, so the client hears of the key again.
    for (let at = 1; at < flights.length; at++) {
      const { reads, readsAny, changes } = flights[at]!;
      if (reads.size === 0 && !readsAny && changes === undefined) continue;
      const read = readsAny ? keys : keys?.filter((key) => reads.has(key));
      if (read?.length !== 0) hold(flights[at]!, read);
    }
  }

  readonly #witness = (key: string): void => {
    for (const { changes } of this.#flights) {
      if (changes === undefined || changes.size > thresholds.heldKeys) continue;
      changes.set(key, (changes.get(key) ?? 0) + 1);
    }
  };

  /**
   * Tracks the keys that scripts have read. With `NOLOOP`, drops the invalidations of own writes.
   */
  #takeNotes(flight: Flight, notes: readonly StepNote[]): void {
    const { changes, steps, reads } = flight;
    const isComplete = changes !== undefined && changes.size <= thresholds.heldKeys;
    const own = new Set<string>();
    for (const { kind, word, step, isInEntry } of notes) {
      const isTracked = this.#choices.get(steps[step]!) ?? this.tracksReads;
      const key = latin1(word);
      if (kind === 'written' && this.noLoop && isComplete) {
        // A key that has changed more than once was also written by another client.
        if (isInEntry && changes.get(key) === 1) own.add(key);
        else own.delete(key);
      }
      // The notes that are left out may have taken back those of earlier steps.
      if (kind === 'tooManyKeys' && step > 0) own.clear();
      if (kind === 'tooManyKeys' && isTracked) hold(flight, undefined);
      if (kind !== 'read' || !isTracked) continue;
      if (!isComplete || changes.has(key)) hold(flight, [key]);
      reads.add(key);
      this.#track([key]);
    }
    if (own.size === 0) return;
    this.#track(flight.held?.flat().filter((key) => own.has(key)) ?? []);
    flight.held = flight.held?.map((keys) => keys.filter((key) => !own.has(key)));
  }

  #track(keys: Iterable<string>): void {
    if (this.mode === 'bcast') return;
    for (const key of keys) this.#client?.port.tracking.addKey(key, this);
  }

  #send(changed: readonly string[] | undefined): void {
    const client = this.#client;
    if (client === undefined) return;
    let keys = changed?.map(bytesOf).filter((key) => client.mayRead(key));
    // If the role may no longer read a cached key, the whole cache is invalidated without names.
    if (keys?.length !== changed?.length && this.mode !== 'bcast') keys = undefined;
    if (keys?.length === 0) return;
    const { redirect } = this;
    const { backend, clients } = client.port;
    if (redirect === 0) {
      if (client.protocol === 3) pushInvalidation(client, keys);
    } else if (nodeOf(redirect) !== nodeOf(client.id)) {
      const count = keys?.length ?? 1;
      if (this.#unsentKeys > MAX_UNSENT_KEYS) client.link.close();
      this.#unsentKeys += count;
      const request = peerRequest('invalidate', [numberWord(redirect), ...(keys ?? [])]);
      void backend.ask(request, nodeOf(redirect)).then(([answer]) => {
        this.#unsentKeys -= count;
        // Without an answer, the invalidation may be lost, and only a disconnect tells the client.
        if (answer === undefined) client.link.close();
        else if (numberIn(answer[0]) === 0) this.#break(client);
      });
    } else if (!redirectTo(clients.get(redirect), keys)) this.#break(client);
  }

  #break(client: CachingClient): void {
    this.isBroken = true;
    if (client.protocol === 3) client.push(pushReply([BROKEN, integerReply(this.redirect)], 3));
  }
}

function hold(flight: Flight, keys: readonly string[] | undefined): void {
  if (keys === undefined || flight.heldKeys > thresholds.heldKeys) flight.held = undefined;
  else {
    flight.held?.push(keys);
    flight.heldKeys += keys.length;
  }
}

/** Sends the invalidation of another connection. Returns false if `target` is gone. */
export function redirectTo(target: CachingClient | undefined, keys: Command | undefined): boolean {
  if (target === undefined) return false;
  if (target.protocol === 2 && target.subscriptionCount === 0) return true;
  // The target may have another role. If it may not read a key, all keys are invalidated.
  pushInvalidation(target, keys?.every((key) => target.mayRead(key)) ? keys : undefined);
  return true;
}

function pushInvalidation({ protocol, push }: CachingClient, keys: Command | undefined): void {
  const named = keys === undefined ? nullReply(protocol) : arrayReply(keys.map(bulkReply));
  push(pushReply([...(protocol === 3 ? [INVALIDATE] : CHANNEL), named], protocol));
}

/** Returns the keys that a read command names. Scripts report their keys themselves. */
function keysReadBy(words: Command): Command {
  const command = KEY_COMMANDS.find(words[0]!);
  if (command === undefined || command.isWrite || command.name.startsWith('eval')) return [];
  return keysOf(command, words) ?? [];
}
