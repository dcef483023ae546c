import type { Clock } from '@dle/common';
import { latin1, timeOfDayOn } from '@dle/common/internal';
import type { Backend, Command, Endpoint } from '../../backend.js';
import { bytesOf, numberIn, numberWord, peerRequest } from '../peer-request-words.js';

const CHANNEL = bytesOf('+switch-master');
/** See `whenFlowing`. A node of 0.3.0 ignores the word, and only catches up. */
const FLOWING = peerRequest('catchUp', [bytesOf('flowing')]);
/**
 * A silent master counts as lost after this many reviews in a row, so a brief pause moves no
 * client.
 */
const MISSED_REVIEWS = 3;
/** How many names of masters a port remembers, and how long they may be. */
const MAX_NAMES = 64;
const MAX_NAME_BYTES = 256;

/** The node to which the sentinels send clients. */
export interface Master extends Endpoint {
  readonly node: number;
  /** Rises with each change of the master. */
  readonly epoch: number;
  /** When the master was chosen, as a time of day. It only breaks ties within one epoch. */
  readonly chosenAt: number;
}

export interface MastersComponents {
  readonly backend: Backend;
  readonly clock: Clock;
  /** The time between two reviews, in milliseconds. */
  readonly reviewMs: number;
  /** Sends a message to the subscribers of this node. */
  readonly publish: (channel: Uint8Array, message: Uint8Array) => unknown;
}

/**
 * Agrees with the other ports on one master, and publishes `+switch-master` when it changes.
 *
 * Every node accepts every command, so no data depends on the master, and it is not in the log. The
 * ports tell each other their newest choice. A port chooses only after it has reached the leader,
 * and if no other port sees the master. Nothing happens until a client asks for a master.
 */
export class Masters {
  readonly #components: MastersComponents;
  readonly #backend: Backend;
  readonly #names = new Set<string>();
  /** The other nodes that have reported that they are cut off, degraded or stopping. */
  readonly #absent = new Set<number>();
  #master: Master | undefined;
  /** False if the other nodes may have chosen a master without this node hearing of it. */
  #isCurrent = false;
  #reviewedAt: number;
  #missed = 0;
  #isStopping = false;
  #agreeing: Promise<boolean> | undefined;

  constructor(components: MastersComponents) {
    this.#components = components;
    this.#backend = components.backend;
    this.#reviewedAt = components.clock.now();
  }

  /** The newest choice that this node knows of. */
  get known(): Master | undefined {
    return this.#master;
  }

  /** Returns the master for a client that calls it `name`. A node that is cut off knows none. */
  async find(name: string): Promise<Master | undefined> {
    if (!this.#isPresent) return undefined;
    const isNew = this.#addName(name);
    if (this.#isInDoubt) return (await this.#agree()) ? this.#master : undefined;
    if (isNew) this.#backend.tell(this.#request);
    return this.#master;
  }

  async review(): Promise<void> {
    const isInDoubt = this.#isInDoubt;
    this.#reviewedAt = this.#components.clock.now();
    if (this.#names.size === 0 && this.#master === undefined) return;
    this.#backend.tell(this.#request);
    this.#missed = this.#master && !this.#serves(this.#master.node) ? this.#missed + 1 : 0;
    const isDue = isInDoubt || this.#missed >= MISSED_REVIEWS;
    if (isDue && this.#isPresent) await this.#agree();
  }

  /** Tells the others that this node stops, and names a successor if it is the master. */
  handOver(): Promise<void> {
    this.#isStopping = true;
    return this.giveUp();
  }

  /** Tells the others that this node must not be the master, and names a successor if it is. */
  async giveUp(): Promise<void> {
    const isMaster = this.#master?.node === this.#backend.node && !this.#backend.isCutOff;
    if (isMaster) await Promise.all([this.#choose(), this.#exchange()]);
    else this.#backend.tell(this.#request);
  }

  /**
   * Makes this node the master in place of the current master, if this node is eligible. Clients
   * end their side of a connection when the master changes, and their commands are then not
   * retried. So the change waits until the commands at the old master flow again.
   */
  async claim(): Promise<void> {
    const backend = this.#backend;
    const { node, leaderTerm } = backend;
    const old = this.#master;
    if (old === undefined || old.node === node || !this.#serves(node)) return;
    await backend.ask(FLOWING, old.node);
    if (this.#master !== old || backend.leaderTerm !== leaderTerm || !this.#serves(node)) return;
    void this.#name({ ...backend.endpoints().own, node });
    backend.tell(this.#request);
  }

  /** Returns this node's state and its view of the master, for the other ports. */
  report(): Command {
    const { node } = this.#backend;
    const { epoch = 0, chosenAt = 0, node: master = 0, host = '', port = 0 } = this.#master ?? {};
    const seen = [this.#serves(node), epoch > 0 && this.#serves(master)].map(Number);
    const numbers = [node, ...seen, epoch, chosenAt, master, port].map(numberWord);
    return [...numbers, ...[host, ...this.#names].map(bytesOf)];
  }

  /** Takes the `report` of another node. Returns whether that node serves, and sees the master. */
  hear(report: Command): boolean {
    const [host, ...names] = report.slice(7).map(latin1);
    if (host === undefined) return false;
    const [from, serves, sees, epoch, chosenAt, node, port] = report.slice(0, 7).map(numberIn);
    this.#note(from!, serves === 1, names);
    const master = { epoch: epoch!, chosenAt: chosenAt!, node: node!, host, port: port! };
    if (master.epoch > 0 && isNewer(master, this.#master)) void this.#adopt(master);
    return serves === 1 && sees === 1 && node === this.#master?.node;
  }

  get #request(): Command {
    return peerRequest('master', this.report());
  }

  /** Whether this node has to ask the others before it names the master. */
  get #isInDoubt(): boolean {
    const { clock, reviewMs } = this.#components;
    const hasPaused = clock.now() - this.#reviewedAt > 2 * reviewMs;
    if (hasPaused || !this.#backend.hasLeader) this.#isCurrent = false;
    return !this.#isCurrent || this.#master === undefined || this.#isGone(this.#master.node);
  }

  /** Agrees with the other ports on the master. Resolves with false if no leader can be reached. */
  #agree(): Promise<boolean> {
    this.#agreeing ??= this.#askAndChoose().finally(() => {
      this.#agreeing = undefined;
    });
    return this.#agreeing;
  }

  async #askAndChoose(): Promise<boolean> {
    try {
      await this.#backend.catchUp();
    } catch {
      return false;
    }
    const isSeen = await this.#exchange();
    if (this.#master === undefined || this.#isLost(this.#master.node, isSeen)) {
      await Promise.all([this.#choose(), this.#exchange()]);
    }
    this.#isCurrent = true;
    return true;
  }

  /** Exchanges reports with the other ports. Resolves with whether any of them sees the master. */
  async #exchange(): Promise<boolean> {
    const reports = await this.#backend.ask(this.#request);
    return reports.map((report) => this.hear(report)).includes(true);
  }

  /**
   * Chooses a new master: the highest priority, and then the leader, where writes are cheapest.
   * With this fixed order, nodes that choose at the same time choose the same master.
   */
  #choose(): unknown {
    const { own, others } = this.#backend.endpoints();
    const [first] = [{ ...own, node: this.#backend.node }, ...others]
      .filter(({ node }) => node !== undefined && this.#serves(node))
      .sort((a, b) => byPreference(a, b) || a.node! - b.node!);
    return first && this.#name(first);
  }

  #name({ node, host, port }: Endpoint): Promise<unknown> | undefined {
    const chosenAt = Math.floor(timeOfDayOn(this.#components.clock));
    const epoch = (this.#master?.epoch ?? 0) + 1;
    return this.#adopt({ node: node!, host, port, epoch, chosenAt });
  }

  /** Adopts a master, and publishes `+switch-master` at this node if its address has changed. */
  #adopt(master: Master): Promise<unknown> | undefined {
    const old = this.#master;
    this.#master = master;
    this.#missed = 0;
    if (old === undefined || (old.host === master.host && old.port === master.port)) return;
    const change = `${old.host} ${old.port} ${master.host} ${master.port}`;
    const { publish } = this.#components;
    return Promise.all(
      [...this.#names].map((name) => publish(CHANNEL, bytesOf(`${name} ${change}`))),
    );
  }

  #isLost(node: number, isSeen: boolean): boolean {
    if (this.#absent.has(node)) return true;
    if (this.#serves(node)) return this.#hasMoved;
    return !isSeen && (this.#isGone(node) || this.#missed >= MISSED_REVIEWS);
  }

  /** Whether the master is known to be unfit or down, so that waiting for it is pointless. */
  #isGone(node: number): boolean {
    if (node === this.#backend.node) return this.#hasMoved || this.#backend.isDegraded;
    return this.#absent.has(node) || this.#backend.isDown(node);
  }

  /** Whether this node is the master, and has restarted with another address. */
  get #hasMoved(): boolean {
    const { node, host, port } = this.#master!;
    if (node !== this.#backend.node) return false;
    const { own } = this.#backend.endpoints();
    return own.host !== host || own.port !== port;
  }

  /** Whether this node answers as a sentinel. */
  get #isPresent(): boolean {
    return !this.#isStopping && !this.#backend.isCutOff;
  }

  /** Whether a node may be the master. */
  #serves(node: number): boolean {
    const backend = this.#backend;
    if (node === backend.node) return this.#isPresent && !backend.isDegraded;
    return !this.#absent.has(node) && backend.endpoints().others.some((one) => one.node === node);
  }

  #note(node: number, serves: boolean, names: readonly string[]): void {
    if (serves) this.#absent.delete(node);
    else this.#absent.add(node);
    // Names from another node never evict local names, or full lists would keep changing.
    for (const name of names) if (this.#names.size < MAX_NAMES) this.#names.add(name);
  }

  /** Returns whether the name is new. */
  #addName(name: string): boolean {
    if (name.length > MAX_NAME_BYTES) return false;
    const isKnown = this.#names.delete(name);
    this.#names.add(name);
    if (this.#names.size > MAX_NAMES) this.#names.delete(this.#names.values().next().value!);
    return !isKnown;
  }
}

function byPreference(one: Endpoint, other: Endpoint): number {
  const byPriority = (other.priority ?? 0) - (one.priority ?? 0);
  return byPriority || Number(other.isLeader === true) - Number(one.isLeader === true);
}

function isNewer(one: Master, other: Master | undefined): boolean {
  if (other === undefined) return true;
  return (one.epoch - other.epoch || other.chosenAt - one.chosenAt || other.node - one.node) > 0;
}
