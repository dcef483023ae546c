import type { Control, Rpc } from '@dle/net';
import type { Consensus } from '../../cluster/raft/raft-runner.js';

/*
 * The entry that deletes a receipt is committed some time after the reply. So that a crash in
 * between undoes no pop, a node tells other members, its **witnesses**, as soon as it has written
 * the reply. It does not wait for them. The leader asks all members before it undoes a pop.
 */

/** The message that says which replies a member has written. */
export const DELIVERED = 'delivered';

/**
 * A witness forgets a reply after so many later pops of its process. It is confirmed long before.
 */
const KEPT_POPS = 16_384;
/** A witness remembers so many processes. */
const KEPT_ORIGINS = 16;

/** Splits the id of a receipt into its node, its process, and the place among the pops of that. */
export function partsOfId(id: string): { node: number; origin: string; place: number } {
  const origin = id.slice(0, id.lastIndexOf('.') + 1);
  return { node: Number.parseInt(id, 10), origin, place: Number(id.slice(origin.length)) };
}

/**
 * Tells so many members that every majority without this node has one of them. Returns false if it
 * can reach none.
 */
export function tellWitnesses(
  { transport }: Consensus,
  origin: string,
  places: readonly number[],
): boolean {
  const answering: Rpc[] = [];
  let members = 1;
  for (const peer of transport.peers) {
    members++;
    if (peer.isAnswering) answering.push(peer.rpc('control')!);
  }
  for (const rpc of answering.slice(0, members >> 1)) {
    rpc.send({ op: DELIVERED, origin, places });
    rpc.flush();
  }
  return answering.length > 0;
}

/** Remembers the replies that other members have written lately. */
export class Witness {
  readonly #places = new Map<string, Float64Array>();

  hear({ origin, places }: Control): void {
    const known = this.#places.get(origin as string) ?? this.#add(origin as string);
    for (const place of places as number[]) known[place % KEPT_POPS] = place;
  }

  knows(id: string): boolean {
    const { origin, place } = partsOfId(id);
    return this.#places.get(origin)?.[place % KEPT_POPS] === place;
  }

  #add(origin: string): Float64Array {
    const known = new Float64Array(KEPT_POPS);
    this.#places.set(origin, known);
    if (this.#places.size > KEPT_ORIGINS) this.#places.delete(this.#places.keys().next().value!);
    return known;
  }
}
