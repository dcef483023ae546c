import { questionRequest } from '@dle/client/protocol';
import { type Clock, DleError } from '@dle/common';
import { parseAddress, type Reply } from '@dle/net';
import {
  type Backend,
  type Command,
  decodeWords,
  type Endpoint,
  encodeWords,
  type Watch,
} from '@dle/redis';
import type { Access, Caller, ReadableState } from '../access/access.js';
import type { Commands } from '../api/commands.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { CLOCK } from '../peers/identify.js';
import type { Peer } from '../peers/peer.js';
import { unavailable } from '../shared/errors.js';
import { EVENT_FLAGS_KEY } from '../state/system-keys.js';
import { CommandRunner, type CommandRunnerComponents } from './command-runner.js';

/** Interval at which the other members are asked for their Redis ports, in milliseconds. */
const REVIEW_MS = 1_000;
/** A node without a leader is cut off after this time, in milliseconds. An election takes less. */
const CUT_OFF_MS = 3_000;
const PEER_TIMEOUT_MS = 1_000;

export interface NodeBackendComponents extends CommandRunnerComponents {
  readonly clock: Clock;
  readonly access: Access;
  readonly commands: Commands;
  readonly consensus: () => Consensus | undefined;
  /** The applied state. Undefined while the node has no open store. */
  readonly state: () => ReadableState | undefined;
}

/** The store of a node and its cluster, as `@dle/redis` sees them. */
export class NodeBackend implements Backend {
  readonly node: number;
  readonly #components: NodeBackendComponents;
  readonly #runner: CommandRunner;
  readonly #own: Endpoint;
  /** The Redis ports of the other members, by address of the member. */
  readonly #ports = new Map<string, number>();
  readonly #cutOff: () => void;
  /** When this node last had a leader, in monotonic milliseconds. */
  #ledAt: number;
  #cancelTimer: () => void = () => {};

  /** `cutOff` is called again and again while the node is cut off from its cluster. */
  constructor(components: NodeBackendComponents, node: number, own: Endpoint, cutOff: () => void) {
    this.#components = components;
    this.#runner = new CommandRunner(components);
    this.node = node;
    this.#own = own;
    this.#cutOff = cutOff;
    this.#ledAt = components.clock.now();
    this.#review();
  }

  close(): void {
    this.#cancelTimer();
  }

  get anonymous(): Caller | undefined {
    const { access } = this.#components;
    return access.isOn ? undefined : access.callerWith(undefined);
  }

  get isCutOff(): boolean {
    return this.#components.clock.now() - this.#ledAt > CUT_OFF_MS;
  }

  run(...call: Parameters<Backend['run']>): void {
    this.#runner.run(...call);
  }

  watch(keys: readonly Uint8Array[], caller: object): Promise<Watch> {
    return this.#runner.watch(keys, caller);
  }

  mayRead(caller: object, key?: Uint8Array): boolean {
    const { access, state } = this.#components;
    if (!access.isOn) return true;
    const applied = state();
    // The token was valid when the node last had its data.
    if (applied === undefined) return key === undefined;
    let mayRead = false;
    try {
      (caller as Caller).check(applied, (permissions) => {
        mayRead = key === undefined || permissions.allowsKey('read', key, 0, key.length);
      });
    } catch {
      // The token is revoked, or its record cannot be read.
    }
    return mayRead;
  }

  async ask(question: Command, node?: number): Promise<readonly Command[]> {
    const { control, raw } = questionRequest(encodeWords(question));
    const asked = this.#peers.filter(({ member }) => node === undefined || member.id === node);
    const answers = await Promise.all(
      asked.map((peer) => ask(peer, control, raw).catch(() => undefined)),
    );
    return answers.flatMap((answer) => (answer === undefined ? [] : [decodeWords(answer.raw)]));
  }

  /** The password is a token. Its role says what the caller may do, whatever the name is. */
  async authenticate(user: string, password: string): Promise<Caller> {
    const { access, state } = this.#components;
    if (!access.isOn && user !== 'default') {
      throw new DleError('DLE_UNAUTHENTICATED', 'this cluster has no tokens');
    }
    const caller = access.callerWith(password);
    const applied = state();
    if (applied === undefined) throw unavailable('the node is opening its data; try again');
    caller.check(applied, () => {});
    return caller;
  }

  get keyCount(): number {
    return this.#runner.keyCount;
  }

  get eventFlags(): string {
    const flags = this.#components.state()?.read(EVENT_FLAGS_KEY);
    return flags === undefined ? '' : Buffer.from(flags.value).toString();
  }

  async setEventFlags(flags: string, caller: object): Promise<void> {
    await this.#components.commands.setEventFlags(flags, caller as Caller);
  }

  endpoints(): { readonly own: Endpoint; readonly others: readonly Endpoint[] } {
    const others = this.#peers.flatMap(({ member: { address } }) => {
      const port = this.#ports.get(address);
      return port === undefined ? [] : { host: parseAddress(address).host, port };
    });
    return { own: this.#own, others };
  }

  get #peers(): readonly Peer[] {
    return [...(this.#components.consensus()?.transport.peers ?? [])];
  }

  #review(): void {
    const { clock, consensus } = this.#components;
    this.#cancelTimer = clock.setTimer(() => this.#review(), REVIEW_MS);
    const raft = consensus()?.raft;
    if (raft?.stopped === undefined && (raft?.core.leader ?? 0) !== 0) this.#ledAt = clock.now();
    else if (this.isCutOff) this.#cutOff();
    for (const peer of this.#peers) {
      const { address } = peer.member;
      ask(peer, { op: CLOCK }, []).then(
        ({ control: { redisPort } }) => {
          if (typeof redisPort === 'number') this.#ports.set(address, redisPort);
          else this.#ports.delete(address);
        },
        // Clients should not be sent to a member that does not answer.
        () => this.#ports.delete(address),
      );
    }
  }
}

/** Sends a request to another member. */
async function ask(
  peer: Peer,
  control: Readonly<Record<string, unknown>>,
  raw: readonly Uint8Array[],
): Promise<Reply> {
  const rpc = peer.rpc('forward');
  if (rpc === undefined) throw unavailable(`node ${peer.member.id} cannot be reached; try again`);
  return rpc.request(control, raw, { timeoutMs: PEER_TIMEOUT_MS });
}
