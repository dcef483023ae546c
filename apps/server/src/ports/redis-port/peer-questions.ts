import { questionRequest } from '@dle/protocol';
import type { Command } from '@dle/redis';
import { decodeWords, encodeWords, nodeInNumbers } from '@dle/redis/internal';
import type { Peer } from '../../cluster/peers/peer.js';
import type { PeerTransport } from '../../cluster/peers/peer-transport.js';

type Transport = Pick<PeerTransport, 'peers' | 'onProbed'>;
type Request = ReturnType<typeof questionRequest>;

/**
 * Carries the questions of the Redis port to the other members. A member that does not answer the
 * probe still gets them, in order, but this node does not wait for its answers.
 */
export class PeerQuestions {
  readonly #transport: () => Transport | undefined;
  readonly #timeoutMs: number;
  /** For each member, the functions that end the pending waits for its answers. */
  readonly #waits = new WeakMap<Peer, Set<(answer: undefined) => void>>();

  constructor(transport: () => Transport | undefined, timeoutMs: number) {
    this.#transport = transport;
    this.#timeoutMs = timeoutMs;
  }

  /** Asks all members, or `node` alone. Members that do not answer are left out. */
  ask(question: Command, node?: number): Promise<readonly Command[]> {
    return this.askSome(question, (peers) =>
      node === undefined ? peers : peersNamed(peers, node),
    );
  }

  /** Like `ask`, for the members that `choose` returns. */
  async askSome(
    question: Command,
    choose: (peers: readonly Peer[]) => readonly Peer[],
  ): Promise<readonly Command[]> {
    const transport = this.#transport();
    if (transport === undefined) return [];
    const asked = choose([...transport.peers]);
    if (asked.length === 0) return [];
    transport.onProbed(this.#probed);
    const request = questionRequest(encodeWords(question));
    const answers = await Promise.all(asked.map((peer) => this.#askOne(peer, request)));
    return answers.filter((answer) => answer !== undefined).map(decodeWords);
  }

  /**
   * Sends a question without waiting for answers. It is flushed before the reply to the client,
   * because this node may be lost right after that reply.
   */
  tell(question: Command): void {
    const request = questionRequest(encodeWords(question));
    for (const peer of this.#transport()?.peers ?? []) {
      this.#send(peer, request, () => {});
      peer.rpc('forward')?.flush();
    }
  }

  #askOne(peer: Peer, request: Request): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      const waits = this.#waits.get(peer) ?? new Set();
      this.#waits.set(peer, waits);
      if (peer.isAnswering) waits.add(resolve);
      else resolve(undefined);
      this.#send(peer, request, (answer) => {
        waits.delete(resolve);
        resolve(answer);
      });
    });
  }

  #send(peer: Peer, { control, raw }: Request, done: (answer?: Uint8Array) => void): void {
    const rpc = peer.rpc('forward');
    if (rpc === undefined) done();
    else {
      const options = { timeoutMs: this.#timeoutMs };
      rpc.ask(control, raw, { succeed: (reply) => done(reply.raw), fail: () => done() }, options);
    }
  }

  readonly #probed = (peer: Peer): void => {
    if (peer.isAnswering) return;
    for (const end of this.#waits.get(peer) ?? []) end(undefined);
    this.#waits.delete(peer);
  };
}

/**
 * Returns the members that `node` can mean: it is a member id, or the truncated form of one in the
 * id of a client or a cursor.
 */
function peersNamed(peers: readonly Peer[], node: number): readonly Peer[] {
  const exact = peers.filter(({ member }) => member.id === node);
  return exact.length > 0 ? exact : peers.filter(({ member }) => nodeInNumbers(member.id) === node);
}
