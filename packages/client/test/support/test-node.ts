import { silentLogger } from '@dle/common';
import { type Answer, type Rpc, TcpServer } from '@dle/net';
import { type ClientRequest, parseRequest } from '@dle/protocol';
import { exampleStatus } from '@dle/protocol/testing';
import type { NodeStatus } from '../../src/index.js';
import { isVirtual, newMachine } from './machine.js';
import { MemoryStore } from './memory-store.js';

const VIRTUAL_PORT = 9_001;

/** Returns the answer to a request, or `undefined` for the default answer. */
export type Behaviour = (request: ClientRequest, rpc: Rpc) => Answer | Promise<Answer> | undefined;

export interface TestNodeOptions {
  readonly node?: number;
  readonly store?: MemoryStore;
  /** Default `c1`. Undefined if the node has no cluster yet. */
  readonly cluster?: string | undefined;
  /** 0 selects a free port. */
  readonly port?: number;
}

/** A server with a map as its store. Tests can change how it behaves. */
export class TestNode {
  readonly node: number;
  readonly store: MemoryStore;
  /** The cluster that the node reports. */
  cluster: string | undefined;
  /** All received requests except `status`. */
  readonly requests: ClientRequest[] = [];
  connections = 0;
  /** The leader's address that the node reports. Undefined if the node leads. */
  leader: string | undefined;
  /** Fields that replace those of the default status. */
  statusOverrides: Partial<NodeStatus> = {};
  answersStatus = true;
  /** Called for every request except `status`. */
  behaviour: Behaviour = () => undefined;
  readonly #machine = newMachine();
  #server: TcpServer;
  #address = '';

  private constructor(options: TestNodeOptions) {
    const { node = 1, store = new MemoryStore(), port = isVirtual() ? VIRTUAL_PORT : 0 } = options;
    this.node = node;
    this.cluster = 'cluster' in options ? options.cluster : 'c1';
    this.store = store;
    this.#server = this.#newServer(port);
  }

  static async start(options: TestNodeOptions = {}): Promise<TestNode> {
    const node = new TestNode(options);
    await node.#listen();
    return node;
  }

  get address(): string {
    return this.#address;
  }

  /** The received requests as `op key`. */
  get asked(): string[] {
    return this.requests.flatMap((request) => {
      if (request.op === 'put')
        return [...request.puts].map(({ key }) => `put ${Buffer.from(key)}`);
      return 'key' in request ? `${request.op} ${Buffer.from(request.key)}` : request.op;
    });
  }

  /** Uses `behaviour` for the next request only. */
  once(behaviour: Behaviour): void {
    const before = this.behaviour;
    this.behaviour = (request, rpc) => {
      this.behaviour = before;
      return behaviour(request, rpc);
    };
  }

  /** Number of open connections. */
  get open(): number {
    return this.#server.stats().connections;
  }

  stop(): Promise<void> {
    return this.#server.close();
  }

  /** Starts the node again on the same port with the same store. */
  async restart(): Promise<void> {
    this.#server = this.#newServer(Number(this.#address.split(':')[1]));
    await this.#listen();
  }

  status(): NodeStatus {
    const { address } = this;
    const members = [{ id: this.node, instance: `i${this.node}`, address }];
    const { node, cluster } = this;
    const overrides = { node, cluster, instance: `i${node}`, address, members };
    return exampleStatus({ ...overrides, leader: this.node, ...this.statusOverrides });
  }

  async #listen(): Promise<void> {
    const { host, port } = await this.#server.listen();
    this.#address = `${host}:${port}`;
  }

  #newServer(port: number): TcpServer {
    const welcome = () => {
      const { node, cluster } = this;
      const own = { protocol: 1, node, instance: `i${node}` };
      return cluster === undefined ? own : { ...own, cluster };
    };
    const accepted = () => {
      this.connections++;
      return {
        request: (control: unknown, raw: Uint8Array, rpc: Rpc) => this.#answer(control, raw, rpc),
      };
    };
    return new TcpServer(
      {
        ...this.#machine.components,
        logger: silentLogger,
        acceptor: { hello: welcome, accepted },
      },
      { host: this.#machine.host, port, closeTimeoutMs: 1 },
    );
  }

  #answer(control: unknown, raw: Uint8Array, rpc: Rpc): Answer | Promise<Answer> {
    const request = parseRequest(control, raw);
    if (request.op === 'status') {
      return this.answersStatus ? { control: { ...this.status() } } : new Promise(() => {});
    }
    this.requests.push(request);
    const answer = this.behaviour(request, rpc);
    if (answer !== undefined) return answer;
    return request.op === 'watch'
      ? this.store.watch(request)
      : this.store.answer(request, this.leader);
  }
}

/** Leaves every request unanswered. */
export const silence: Behaviour = () => new Promise(() => {});
