import { randomId, sleep } from '@dle/common/internal';
import type { Contact, MemberTransport } from '@dle/net';
import { type Seat, secondName } from './membership.js';
import type { Runtime } from './options.js';

export interface Cluster {
  readonly id: string;
  /** The members of the first configuration. */
  readonly founders: readonly Seat[];
  /** The ids that the cluster had before its recoveries. */
  readonly replaced?: readonly string[] | undefined;
}

/** The answer to the request `identify`. */
export interface Introduction extends Seat {
  /** In sorted order. */
  readonly peers: readonly string[];
  readonly cluster?: Cluster | undefined;
}

const ROUND_MS = 50;
/**
 * The time in which the members of a cluster connect to a restarted member. An empty node forms no
 * cluster earlier, because its list of peers may be older than the cluster that it belongs to.
 */
const RECONNECT_MS = 600;

/**
 * Finds or forms the cluster of an empty node. As in `dle-server`, only the first node forms it,
 * and only if all peers answer, all are empty, and all have the same list. Rejects when `signal`
 * aborts.
 *
 * @param waits called in each round with the reason why there is no cluster yet.
 */
export async function findCluster(
  { clock, random }: Runtime,
  transport: MemberTransport,
  self: Introduction,
  { signal, waits }: { readonly signal: AbortSignal; readonly waits: (reason: string) => void },
): Promise<Cluster> {
  const ask = async (contact: Contact | undefined): Promise<Introduction | undefined> => {
    const options = { timeoutMs: 2_000, signal };
    const reply = contact && transport.request(contact.id, { op: 'identify' }, undefined, options);
    return (await reply?.catch(() => undefined))?.control as Introduction | undefined;
  };
  const formsFrom = clock.now() + RECONNECT_MS;
  transport.setPeers(self.peers);
  for (;;) {
    await sleep(clock, ROUND_MS, signal);
    signal.throwIfAborted();
    const answers = await Promise.all(
      self.peers.map((peer) => (peer === self.address ? self : ask(transport.contactAt(peer)))),
    );
    const caller = transport.callers.find(({ cluster }) => cluster !== undefined);
    const replaced = answers.flatMap((answer) => answer?.cluster?.replaced ?? []);
    const found =
      answers.find((answer) => answer?.cluster && !replaced.includes(answer.cluster.id)) ??
      (await ask(caller));
    if (found?.cluster !== undefined) return found.cluster;
    const obstacle = obstacleOf(self, answers);
    if (obstacle !== undefined) waits(obstacle);
    else if (caller === undefined && clock.now() >= formsFrom) {
      const founders = answers.map((answer) => ({ node: answer!.node, address: answer!.address }));
      return { id: randomId(random), founders };
    }
  }
}

function obstacleOf(
  { address, peers }: Introduction,
  answers: readonly (Introduction | undefined)[],
): string | undefined {
  for (const [at, peer] of peers.entries()) {
    const answer = answers[at];
    if (answer === undefined) return `${peer} does not answer, and a new cluster needs all peers`;
    if (answer.address !== peer) return secondName(peer, answer.address);
    if (String(answer.peers) !== String(peers)) {
      return `${peer} has the peers ${answer.peers}: give all members the same list`;
    }
  }
  return address === peers[0] ? undefined : `${peers[0]} has not formed the cluster yet`;
}
