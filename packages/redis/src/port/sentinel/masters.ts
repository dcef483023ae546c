import type { Backend, Master } from '../../backend.js';
import { bytesOf } from '../peer-request-words.js';

const CHANNEL = bytesOf('+switch-master');
/** How many names of masters a port remembers, and how long they may be. */
const MAX_NAMES = 64;
const MAX_NAME_BYTES = 256;
export const DEFAULT_NAME = 'dle';

/** Sends a message to the subscribers of this node. */
type Publish = (channel: Uint8Array, message: Uint8Array) => unknown;

/** Tells clients which node the backend names as the master, and when that changes. */
export class Masters {
  /** A node that stops does not answer as a sentinel. */
  isStopping = false;
  readonly #backend: Backend;
  readonly #publish: Publish;
  /** The names under which clients have asked this port, the latest one last. */
  readonly #names = new Set<string>();
  #announced: Master | undefined;

  constructor(backend: Backend, publish: Publish) {
    this.#backend = backend;
    this.#publish = publish;
  }

  get known(): Master | undefined {
    return this.#announced;
  }

  /** Returns the master for a client that calls it `name`. A node that is cut off knows none. */
  async find(name: string): Promise<Master | undefined> {
    if (this.isStopping || this.#backend.isCutOff) return undefined;
    const kept = name.length > MAX_NAME_BYTES ? DEFAULT_NAME : name;
    this.#names.delete(kept);
    this.#names.add(kept);
    if (this.#names.size > MAX_NAMES) this.#names.delete(this.#names.values().next().value!);
    if (!(await this.#backend.findMaster(kept))) return undefined;
    void this.announce();
    return this.#announced;
  }

  /** Publishes `+switch-master` at this node if the address of the master has changed. */
  async announce(): Promise<void> {
    const backend = this.#backend;
    const old = this.#announced;
    const master = backend.provides('findMaster') ? backend.master : this.#firstEndpoint();
    this.#announced = master ?? old;
    if (!old || !master || (old.host === master.host && old.port === master.port)) return;
    const change = `${old.host} ${old.port} ${master.host} ${master.port}`;
    const names = [...new Set([...master.names, ...this.#names])];
    await Promise.all(names.map((name) => this.#publish(CHANNEL, bytesOf(`${name} ${change}`))));
  }

  /** For a backend that names no master, all ports choose by the same order. */
  #firstEndpoint(): Master | undefined {
    if (this.#names.size === 0) return undefined;
    const { own, others } = this.#backend.endpoints();
    const [first] = [...others, ...(this.isStopping ? [] : [{ ...own, node: this.#backend.node }])]
      .filter(({ node }) => node !== undefined)
      .sort((a, b) => (b.priority ?? 0) - (a.priority ?? 0) || a.node! - b.node!);
    const { node, epoch = 0 } = this.#announced ?? {};
    if (first === undefined || first.node === node) return this.#announced;
    return { host: first.host, port: first.port, node: first.node!, epoch: epoch + 1, names: [] };
  }
}
