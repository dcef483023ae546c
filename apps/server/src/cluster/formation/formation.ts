import { DleError, isDleError } from '@dle/common';
import { doubledDelay, randomBelow, sleep } from '@dle/common/internal';
import { type Address, parseAddress, type Rpc } from '@dle/net';
import { isWildcard } from '@dle/net/internal';
import type { Member, PeerHint } from '../../base/shared/member.js';
import { askNode, askNodes } from '../peers/ask-nodes.js';
import {
  IDENTIFY_TIMEOUT_MS,
  type IdentifyComponents,
  identify,
  type NodeInfo,
} from '../peers/identify.js';
import { Acquaintances, type DirectAnswer, type HintAnswer } from './acquaintances.js';
import { type Answer, type Decision, decide } from './decide.js';

/**
 * Shortest and longest backoff between two rounds of requests, in milliseconds. It doubles while
 * nothing changes. A request from a new node ends the backoff.
 */
const ROUND_MS: readonly [number, number] = [100, 1_000];

/**
 * The number of rounds that a node waits before it forms a cluster alone, or stops because another
 * node has its id. If several nodes share the address that it asks, a later round may reach another
 * of them.
 */
const ROUNDS_IN_DOUBT = 5;

const LOOPBACK: readonly string[] = ['localhost', '127.0.0.1', '::1'];

export interface FormationOptions {
  readonly self: Member;
  readonly peers: readonly PeerHint[];
  /** The node never forms a cluster, and waits until it is added to one. */
  readonly joinsOnly: boolean;
  /** How many nodes form the cluster. Undefined if that follows from `peers`. */
  readonly nodes: number | undefined;
  /** The address at which this node listens. */
  readonly listens: Address;
  /** What this node says about itself. */
  readonly nodeInfo: () => NodeInfo;
}

/**
 * Finds or forms the cluster of an empty node. In each round the node asks all nodes that it knows,
 * and all members that have connected to it, for their `NodeInfo`, until `decide` returns a result.
 */
export class Formation {
  readonly #components: IdentifyComponents;
  readonly #options: FormationOptions;
  readonly #hints: readonly PeerHint[];
  readonly #acquaintances: Acquaintances;
  /** Connections from members of a cluster that has added this node. */
  readonly #callers = new Set<Rpc>();
  #reason = 'it has just been started';
  /** Set when a member knows this node's id with another data directory. */
  #rejection: DleError | undefined;
  #roundsInDoubt = 0;
  /** The number of rounds in which nothing has changed. */
  #quietRounds = 0;
  #backoff = new AbortController();

  constructor(components: IdentifyComponents, options: FormationOptions) {
    const { self, peers, nodes } = options;
    this.#components = components;
    this.#options = options;
    // Remove duplicates: some people write a shared name once for each node.
    this.#hints = [...new Map(peers.map((peer) => [peer.address, peer])).values()];
    this.#acquaintances = new Acquaintances(self, peers, nodes);
  }

  /** The fields of this node's `NodeInfo` that come from its search for a cluster. */
  get known(): Pick<NodeInfo, 'met' | 'nodes' | 'joins'> {
    return { ...this.#acquaintances.known, ...(this.#options.joinsOnly && { joins: true }) };
  }

  /** Why the node is not in a cluster yet. */
  get reason(): string {
    return this.#reason;
  }

  /** Adds a connection from a member that treats this node as a member of its cluster. */
  addCaller(rpc: Rpc): void {
    this.#callers.add(rpc);
    this.#hurry();
  }

  removeCaller(rpc: Rpc, why: DleError): void {
    this.#callers.delete(rpc);
    const reason = why.cause instanceof DleError ? why.cause : why;
    if (reason.code === 'DLE_WIPED_MEMBER') this.#rejection = reason;
  }

  /** Records the `NodeInfo` of a node that has reached this one at `address`. */
  noteCaller(caller: NodeInfo, address: string): void {
    if (caller.cluster !== undefined || caller.joins === true) return;
    if (this.#acquaintances.noteCaller(caller, address)) this.#hurry();
  }

  /**
   * Runs until there is a decision other than `wait`.
   *
   * @throws DleError `DLE_ABORTED`
   */
  async run(signal: AbortSignal): Promise<Exclude<Decision, { kind: 'wait' }>> {
    const { self, joinsOnly } = this.#options;
    const stop = (): void => this.#backoff.abort();
    signal.addEventListener('abort', stop);
    try {
      for (;;) {
        const answers = await this.#askAll(signal);
        if (signal.aborted) throw new DleError('DLE_ABORTED', 'the node is stopping');
        const { unreachable, isAddressShared } = this.#acquaintances;
        const isAtHome = this.#isAtHome;
        const expected = isAtHome ? undefined : this.#acquaintances.expected;
        const options = { joinsOnly, unreachable, isAddressShared, expected };
        const decision = decide(self, answers, options);
        const isDoubtful =
          decision.kind === 'form'
            ? isAtHome
            : expected === undefined && isSameId(decision) && answers.some(isFoundElsewhere);
        if (isDoubtful && ++this.#roundsInDoubt < ROUNDS_IN_DOUBT) {
          this.#quietRounds = 0;
        } else if (decision.kind !== 'wait') {
          return decision;
        } else if (this.#rejection !== undefined) {
          return { kind: 'refuse', error: this.#rejection };
        } else {
          this.#announce(decision);
        }
        await this.#rest();
      }
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  /** Closes the callers' connections. They connect again and then reach this node as a member. */
  end(): void {
    for (const caller of this.#callers) caller.close();
  }

  async #askAll(signal: AbortSignal): Promise<readonly Answer[]> {
    const { self, nodeInfo } = this.#options;
    const options = { signal, caller: nodeInfo() };
    const hinted = this.#hints.map(async (peer): Promise<HintAnswer> => {
      const ask = () => askNodes(this.#components, self, peer.address, options);
      return { peer, ...(await this.#ask(peer.address, ask)) };
    });
    const direct = this.#acquaintances.toAsk.map(async (member): Promise<DirectAnswer> => {
      const ask = async () => [await askNode(this.#components, self, member.address, options)];
      const { infos } = await this.#ask(member.address, ask);
      return { member, infos: infos.filter(({ instance }) => instance === member.instance) };
    });
    const callers = Array.from(this.#callers, async (rpc): Promise<readonly Answer[]> => {
      const limits = { signal, timeoutMs: IDENTIFY_TIMEOUT_MS };
      const { infos } = await this.#ask(rpc.remote, async () => [await identify(rpc, limits)]);
      return infos.map((info) => ({ peer: { address: rpc.remote }, info }));
    });
    const told = (await Promise.all(callers)).flat();
    return [
      ...this.#acquaintances.update(await Promise.all(hinted), await Promise.all(direct)),
      ...told,
    ];
  }

  async #ask(
    address: string,
    ask: () => Promise<readonly NodeInfo[]>,
  ): Promise<Pick<HintAnswer, 'infos' | 'refusal'>> {
    try {
      return { infos: await ask() };
    } catch (thrown) {
      const { code, message, cause } = DleError.from(thrown);
      this.#components.logger.debug({ peer: address, code }, message);
      const refusal = [thrown, cause].find((error) => isDleError(error, 'DLE_HELLO_REFUSED'));
      const isSilent = code === 'DLE_TIMEOUT';
      return {
        infos: [],
        refusal: refusal?.message ?? (isSilent ? silenceOf(address) : undefined),
      };
    }
  }

  /** Whether `peers` names only this node itself, and no other node has contacted it. */
  get #isAtHome(): boolean {
    const { self, nodes, listens } = this.#options;
    const own = { advertised: self.address, listens };
    const isAlone = nodes === undefined && this.#acquaintances.isAlone;
    return isAlone && this.#hints.every(({ address }) => isOwnAddress(address, own));
  }

  #announce({ met, reason }: Extract<Decision, { kind: 'wait' }>): void {
    if (met.join() !== this.#acquaintances.known.met.join()) this.#quietRounds = 0;
    this.#acquaintances.announce(met);
    // Logged only when it changes, not in every round.
    if (reason === this.#reason) return;
    this.#quietRounds = 0;
    this.#reason = reason;
    this.#components.logger.info({ met }, `not in a cluster yet: ${reason}`);
  }

  async #rest(): Promise<void> {
    const { clock, random } = this.#components;
    const delay = doubledDelay(...ROUND_MS, this.#quietRounds++);
    this.#backoff = new AbortController();
    // Add jitter, so that a round-robin load balancer does not send each node to the same peer
    // every time.
    await sleep(clock, delay / 2 + randomBelow(random, delay), this.#backoff.signal);
  }

  #hurry(): void {
    this.#quietRounds = 0;
    this.#backoff.abort();
  }
}

function silenceOf(address: string): string {
  const causes = 'it hangs, packets are lost, or round trips are too long';
  return `no answer from ${address} within ${IDENTIFY_TIMEOUT_MS} ms (${causes})`;
}

function isSameId(decision: Decision): boolean {
  return decision.kind === 'refuse' && decision.error.code === 'DLE_DUPLICATE_ID';
}

/** Whether the node does not advertise the address at which it was found. Others may share it. */
function isFoundElsewhere({ peer, info }: Answer): boolean {
  return info !== undefined && info.address !== peer.address;
}

/**
 * Whether `address` is the one that this node advertises, or the port at which it listens, on this
 * machine. Other names that lead here do not count: when more nodes have started, they may lead to
 * those as well.
 */
function isOwnAddress(
  address: string,
  own: { readonly advertised: string; readonly listens: Address },
): boolean {
  const { advertised, listens } = own;
  if (address.toLowerCase() === advertised.toLowerCase()) return true;
  const { host, port } = parseAddress(address);
  const hearsLoopback = LOOPBACK.includes(listens.host) || isWildcard(listens.host);
  return port === listens.port && LOOPBACK.includes(host) && hearsLoopback;
}
