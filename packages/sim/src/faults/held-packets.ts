import type { HoldRule, VirtualSocket } from '@dle/virtual';
import type { Machine } from '../cluster/machine.js';
import type { SimCluster } from '../cluster/sim-cluster.js';

/* Faults that a client aims at the worst moment of its own request. */

/** Whether both ends of the connection are nodes. */
function isBetweenNodes({ machines }: SimCluster, socket: VirtualSocket): boolean {
  return socket.host <= machines.length && socket.remoteHost <= machines.length;
}

/**
 * Calls `rule` for the first packet with `text` that `machine` sends to another node, or to `to`.
 * Returns a function that ends the wait for it.
 */
export function ambush(
  cluster: SimCluster,
  machine: Machine,
  text: string,
  rule: (from: VirtualSocket) => number,
  to?: Machine,
): () => void {
  const { holdRules } = cluster.network;
  const waiting: HoldRule = (packet, from) => {
    if (from.host !== machine.id || !isBetweenNodes(cluster, from)) return 0;
    if ((to !== undefined && from.remoteHost !== to.id) || !packet.includes(text)) return 0;
    holdRules.delete(waiting);
    return rule(from);
  };
  holdRules.add(waiting);
  return () => void holdRules.delete(waiting);
}

/** Holds back all that other nodes send to `machine` within the next `ms`, until these are over. */
export function deafen(cluster: SimCluster, machine: Machine, ms: number): void {
  cluster.say(machine.name, `hears no other node for ${Math.round(ms)} ms`);
  holdFor(cluster, ms, (from) => from.remoteHost === machine.id && isBetweenNodes(cluster, from));
}

/** Holds back the packets of the next `ms` that `isHeld` chooses, until these are over. */
export function holdFor(
  cluster: SimCluster,
  ms: number,
  isHeld: (from: VirtualSocket, packet: Buffer) => boolean,
): void {
  const { time, network } = cluster;
  const until = time.now + ms;
  const rule: HoldRule = (packet, from) => (isHeld(from, packet) ? until - time.now : 0);
  network.holdRules.add(rule);
  cluster.schedule(ms, () => network.holdRules.delete(rule));
}

/** The sender loses the connection at once. What it has sent still arrives, after `ms`. */
export function strand(cluster: SimCluster, socket: VirtualSocket, ms: number): number {
  const what = `loses a connection to node ${socket.remoteHost}`;
  cluster.say(`node ${socket.host}`, `${what}, whose last packet takes ${Math.round(ms)} ms`);
  const error = Object.assign(new Error('ETIMEDOUT'), { code: 'ETIMEDOUT' });
  cluster.schedule(0, () => {
    // The receiver must not learn of the end first, or by a reset in answer to its own packets.
    holdFor(cluster, 2 * ms, (from) => from === socket || from === socket.peer);
    socket.destroy(error);
  });
  return ms;
}
