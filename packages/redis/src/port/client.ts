import type { Backend, Caller, Command, Protocol, Step, Watch } from '../backend.js';
import type { ScanCursors } from './scan-cursors.js';
import type { Subscriber, Subscriptions } from './subscriptions.js';
import type { TransactionQueue } from './transaction-queue.js';

/** What the connections of a port share. */
export interface PortState {
  readonly backend: Backend;
  readonly clients: Map<number, Client>;
  readonly subscriptions: Subscriptions;
  readonly cursors: ScanCursors;
}

/** The addresses of a connection, as `CLIENT LIST` shows them. */
export interface Addresses {
  readonly remote: string;
  readonly local: string;
}

/** What a port knows about the client of one connection. */
export class Client implements Subscriber {
  protocol: Protocol = 2;
  name = '';
  /** Undefined until the client has given its password. */
  caller: Caller | undefined;
  transaction: TransactionQueue | undefined;
  /** Whether the client has asked for another database than 0, and may not know that it has none. */
  hasWrongDatabase = false;
  /** Whether a `WATCH` has failed. Some clients do not look at its reply. */
  hasLostWatch = false;
  /** Whether the connection ends after the present replies. */
  isLeaving = false;
  readonly channels: Set<string> = new Set();
  readonly patterns: Set<string> = new Set();

  readonly port: PortState;
  readonly id: number;
  readonly addresses: Addresses;
  /** Sends what the client has not asked for. */
  readonly push: (message: Uint8Array) => void;
  #watches: Watch[] = [];

  constructor(
    port: PortState,
    id: number,
    addresses: Addresses,
    push: (message: Uint8Array) => void,
  ) {
    this.port = port;
    this.id = id;
    this.addresses = addresses;
    this.push = push;
    this.caller = port.backend.anonymous;
  }

  get subscriptionCount(): number {
    return this.channels.size + this.patterns.size;
  }

  mayRead(key?: Uint8Array): boolean {
    return this.caller !== undefined && this.port.backend.mayRead(this.caller, key);
  }

  addWatch(watch: Watch): void {
    this.#watches.push(watch);
  }

  /** The watches go over to the step of a transaction. */
  takeWatches(): readonly Watch[] {
    const watches = this.#watches;
    this.#watches = [];
    return watches;
  }

  unwatch(): void {
    this.hasLostWatch = false;
    for (const watch of this.takeWatches()) watch.close();
  }

  unsubscribeAll(): void {
    const { subscriptions } = this.port;
    for (const channel of this.channels) subscriptions.channels.delete(channel, this);
    for (const pattern of this.patterns) subscriptions.patterns.delete(pattern, this);
    this.channels.clear();
    this.patterns.clear();
  }

  /** Back to the state of a new connection. */
  reset(): void {
    this.transaction = undefined;
    this.unwatch();
    this.unsubscribeAll();
    this.protocol = 2;
    this.name = '';
    this.hasWrongDatabase = false;
    this.caller = this.port.backend.anonymous;
  }

  /** Runs steps, closes their watches, and calls `done` with the replies. */
  run(steps: readonly Step[], done: (replies: readonly Uint8Array[]) => void): void {
    const { protocol, caller } = this;
    this.port.backend.run(steps, { protocol, caller: caller! }, (replies) => {
      for (let at = 0; at < replies.length; at++) {
        for (const watch of steps[at]!.watches) watch.close();
      }
      done(replies);
    });
  }

  runOne(step: Step): Promise<Uint8Array> {
    return new Promise((resolve) => {
      this.run([step], (replies) => resolve(replies[0]!));
    });
  }
}

const NO_WATCHES: readonly Watch[] = [];

export function stepOf(words: Command): Step {
  return { commands: [words], isTransaction: false, watches: NO_WATCHES };
}
