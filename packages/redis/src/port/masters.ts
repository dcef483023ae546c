import { latin1 } from '@dle/common/internal';
import type { Backend, Command, Endpoint } from '../backend.js';
import { bytesOf, numberIn, numberWord, peerRequest, tell } from './peer-request-words.js';

const CHANNEL = bytesOf('+switch-master');
/** A node is lost if it is missing in so many reviews in a row. A short pause moves no client. */
const MISSED_REVIEWS = 3;
/** A node leaves so many reviews to each node with a lower number, which may not know of the loss. */
const REVIEWS_PER_NODE = 6;
/** How many names of masters a port remembers, and how long they may be. */
const MAX_NAMES = 64;
const MAX_NAME_BYTES = 256;

interface Other {
  /** Undefined until the node serves clients, and after they were told to move. */
  endpoint: Endpoint | undefined;
  /** Undefined if it has not reported any: older releases do not. */
  names: readonly string[] | undefined;
  isCutOff: boolean;
  missed: number;
}

/**
 * Publishes `+switch-master` when a node is lost that clients know as their master.
 *
 * Each node names itself as the master, and reports to the others under which names it has done so.
 * Clients react to every message, so there is none for a node that was never named, and only one
 * node publishes: that with the lowest number. It names itself, after it has reached its cluster.
 */
export class Masters {
  readonly #backend: Backend;
  readonly #publish: (channel: Uint8Array, message: Uint8Array) => unknown;
  readonly #names = new Set<string>();
  readonly #others = new Map<number, Other>();
  #isSwitching = false;

  constructor(backend: Backend, publish: (channel: Uint8Array, message: Uint8Array) => unknown) {
    this.#backend = backend;
    this.#publish = publish;
  }

  /** Call it before a client is told that this node is the master `name`. */
  named(name: string): void {
    if (name.length > MAX_NAME_BYTES) return;
    const isKnown = this.#names.delete(name);
    this.#names.add(name);
    if (isKnown) return;
    if (this.#names.size > MAX_NAMES) this.#names.delete(this.#names.values().next().value!);
    tell(this.#backend, peerRequest('masters', this.report()));
  }

  /** The number of this node, 1 if it is cut off or else 0, and its names. */
  report(): Command {
    const { node, isCutOff } = this.#backend;
    return [numberWord(node), numberWord(isCutOff ? 1 : 0), ...[...this.#names].map(bytesOf)];
  }

  /** Takes the `report` of another node. */
  hear([node, isCutOff, ...names]: Command): void {
    if (node === undefined) return;
    const other = this.#other(numberIn(node));
    // Clients keep their master when it restarts, and forgets their names.
    other.names = [...new Set([...(other.names ?? []), ...names.map(latin1)])].slice(-MAX_NAMES);
    other.isCutOff = numberIn(isCutOff) === 1;
    this.#noteEndpoints();
  }

  /** The clients of this node have been told to move. */
  forget(node: number): void {
    const other = this.#other(node);
    other.endpoint = undefined;
    other.names &&= [];
  }

  async review(): Promise<void> {
    const backend = this.#backend;
    const serving = this.#noteEndpoints();
    const others = [...this.#others];
    for (const [node, other] of others) other.missed = serving.has(node) ? 0 : other.missed + 1;
    const allNames = [...this.#names, ...others.flatMap(([, { names }]) => names ?? [])];
    const before = others.filter(
      ([node, { missed, names }]) => node < backend.node && missed === 0 && names !== undefined,
    );
    const limit = MISSED_REVIEWS + before.length * REVIEWS_PER_NODE;
    const lost = others.filter(([, { missed, endpoint }]) => endpoint && missed >= limit);
    // No client uses this cluster as its sentinels.
    if (allNames.length === 0) {
      for (const [node] of lost) this.forget(node);
      return;
    }
    await Promise.all([this.#exchange(), lost.length > 0 && this.#switchFrom(lost, allNames)]);
  }

  async #exchange(): Promise<void> {
    const reports = await this.#backend.ask(peerRequest('masters', this.report()));
    for (const report of reports) this.hear(report);
  }

  async #switchFrom(lost: readonly [number, Other][], allNames: readonly string[]): Promise<void> {
    const backend = this.#backend;
    if (this.#isSwitching || backend.isCutOff) return;
    this.#isSwitching = true;
    try {
      await backend.catchUp?.();
    } catch {
      // This node may be the lost one. The next review retries.
      return;
    } finally {
      this.#isSwitching = false;
    }
    const { own } = backend.endpoints();
    const serving = this.#noteEndpoints();
    const moved = new Map<string, Endpoint>();
    for (const [node, other] of lost) {
      if (serving.has(node) || other.endpoint === undefined) continue;
      for (const name of other.names ?? allNames) moved.set(name, other.endpoint);
      this.forget(node);
      tell(backend, peerRequest('switched', [numberWord(node)]));
    }
    for (const [name, old] of moved) {
      this.named(name);
      const message = bytesOf(`${name} ${old.host} ${old.port} ${own.host} ${own.port}`);
      tell(backend, peerRequest('publish', [CHANNEL, message]));
      await this.#publish(CHANNEL, message);
    }
  }

  /** Notes where the nodes are that serve clients, and returns their numbers. */
  #noteEndpoints(): ReadonlySet<number> {
    const serving = new Set<number>();
    for (const endpoint of this.#backend.endpoints().others) {
      if (endpoint.node === undefined) continue;
      const other = this.#other(endpoint.node);
      if (other.isCutOff) continue;
      other.endpoint = endpoint;
      serving.add(endpoint.node);
    }
    return serving;
  }

  #other(node: number): Other {
    const other = this.#others.get(node) ?? {
      endpoint: undefined,
      names: undefined,
      isCutOff: false,
      missed: 0,
    };
    this.#others.set(node, other);
    return other;
  }
}
