import type { Backend, Endpoint, Master } from '../../backend.js';
import type { SentinelEvents } from './sentinel-events.js';

/** How many names and addresses of masters a port remembers, and how long a name may be. */
const MAX_NAMES = 64;
const MAX_NAME_BYTES = 256;
export const DEFAULT_NAME = 'dle';

/** Tells clients which node the backend names as the master, and when that changes. */
export class Masters {
  /** A node that stops does not answer as a sentinel. */
  isStopping = false;
  readonly #backend: Backend;
  readonly #events: SentinelEvents;
  /** The names under which clients have asked this port, the latest one last. */
  readonly #names = new Set<string>();
  /** The masters that this port has named before, by address. Clients may have stayed there. */
  readonly #former = new Map<string, { isDown: boolean }>();
  #announced: Master | undefined;

  constructor(backend: Backend, events: SentinelEvents) {
    this.#backend = backend;
    this.#events = events;
  }

  get known(): Master | undefined {
    return this.#announced;
  }

  /** Returns the names that are set for the master, and those under which clients have asked. */
  namesOf(master: Master): ReadonlySet<string> {
    return new Set([...this.#backend.masterNames, ...master.names, ...this.#names]);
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

  /**
   * Publishes at this node that the master has changed, or that a former master has failed or is
   * back. node-redis ignores `+switch-master`. At any of the other events, it asks for the master,
   * and sends the commands that are in flight at another node a second time. So these events come
   * only when the successor is known, and never call a node down that serves.
   */
  async announce(): Promise<void> {
    const backend = this.#backend;
    const old = this.#announced;
    const master = backend.provides('findMaster') ? backend.master : this.#firstEndpoint();
    this.#announced = master ?? old;
    if (!old || !master) return;
    const [from, to] = [addressOf(old), addressOf(master)];
    if (from === to && this.#former.size === 0) return;
    const { own, others, silent } = backend.endpoints();
    const serving = [own, ...others].filter(({ isFailing }) => !isFailing).map(addressOf);
    const sent: unknown[] = [];
    const names = this.namesOf(master);
    const publish = (event: string, textOf: (name: string) => string): void => {
      for (const name of names) sent.push(this.#events.publish(event, textOf(name)));
    };
    if (from !== to) {
      const isDown = !serving.includes(from);
      this.#former.delete(to);
      this.#former.set(from, { isDown });
      if (this.#former.size > MAX_NAMES) this.#former.delete(this.#former.keys().next().value!);
      if (isDown) {
        const votes = `${others.length + 1}/${quorumWith(others)}`;
        publish('+sdown', (name) => `master ${name} ${from}`);
        publish('+odown', (name) => `master ${name} ${from} #quorum ${votes}`);
      }
      const areClientsAsking = isDown && !silent?.includes(old.node);
      for (const name of names) {
        sent.push(this.#events.publishSwitch(`${name} ${from} ${to}`, areClientsAsking));
      }
    }
    for (const [address, former] of this.#former) {
      if (former.isDown !== serving.includes(address)) continue;
      former.isDown = !former.isDown;
      const sentinel = `sentinel ${address.replace(' ', ':')} ${address}`;
      publish(former.isDown ? '+sdown' : '-sdown', (name) => `${sentinel} @ ${name} ${to}`);
    }
    await Promise.all(sent);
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

/** Returns the majority of this sentinel and the others. */
export function quorumWith(others: readonly Endpoint[]): number {
  return Math.floor((others.length + 1) / 2) + 1;
}

function addressOf({ host, port }: Endpoint): string {
  return `${host} ${port}`;
}
