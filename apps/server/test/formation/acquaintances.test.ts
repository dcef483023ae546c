// @module-tag long

import { SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { rounds, testSeeds } from '@dle/common/test-support';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { expect, it } from 'vitest';
import type { Member } from '../../src/base/shared/member.js';
import { Acquaintances } from '../../src/cluster/formation/acquaintances.js';
import { decide } from '../../src/cluster/formation/decide.js';
import type { NodeInfo } from '../../src/cluster/peers/identify.js';

const SHARED = 'shared:9001';

/** A new node whose `peers` is one name, without network and time. */
class FormingNode {
  readonly self: Member;
  acquaintances: Acquaintances;
  formed: readonly Member[] | undefined;
  isRunning = false;

  constructor(id: number, nodes: number | undefined) {
    this.self = { id, instance: `i${id}`, address: `own:${id}` };
    this.#nodes = nodes;
    this.acquaintances = this.#begin();
  }

  readonly #nodes: number | undefined;

  restart(): void {
    this.acquaintances = this.#begin();
    this.isRunning = true;
  }

  get info(): NodeInfo {
    const cluster = this.formed && `c${this.formed.map(({ id }) => id)}`;
    return {
      ...this.self,
      level: NEWEST_CLUSTER_VERSION,
      ...this.acquaintances.known,
      cluster,
      members: this.formed,
    };
  }

  #begin(): Acquaintances {
    return new Acquaintances(this.self, [{ address: SHARED }], this.#nodes);
  }
}

/**
 * Lets nodes ask each other in a random order, with slow answers, restarts and a name that leads
 * anywhere. Returns the clusters that were formed.
 */
function form(seed: number, size: number, nodes: number | undefined): readonly string[] {
  const random = new SeededRandom(seed);
  const pick = (bound: number): number => randomBelow(random, bound);
  const all = Array.from({ length: size }, (_, at) => new FormingNode(at + 1, nodes));
  // The name sends some nodes always to the same place, until the end.
  const sticky = all.map(() => (pick(2) === 0 ? pick(size) : undefined));
  const clusters = new Set<string>();
  const ask = (from: FormingNode, to: FormingNode, address: string): readonly NodeInfo[] => {
    if (!to.isRunning) return [];
    if (to.formed === undefined) to.acquaintances.noteCaller(from.info, address);
    return [to.info];
  };
  for (let step = 0; step < 400; step++) {
    const at = pick(size);
    const node = all[at]!;
    if (!node.isRunning || pick(60) === 0) node.restart();
    if (node.formed !== undefined) continue;
    const target = step < 200 ? (sticky[at] ?? pick(size)) : pick(size);
    const hinted = [{ peer: { address: SHARED }, infos: ask(node, all[target]!, SHARED) }];
    const direct = node.acquaintances.toAsk.map((member) => {
      return { member, infos: ask(node, all[member.id - 1]!, member.address) };
    });
    // Others can ask this node before it has all answers.
    const other = all[pick(size)]!;
    if (other.isRunning && other.formed === undefined) ask(other, node, SHARED);
    const answers = node.acquaintances.update(hinted, direct);
    const { expected, unreachable } = node.acquaintances;
    const decision = decide(node.self, answers, { expected, unreachable });
    if (decision.kind === 'wait') node.acquaintances.announce(decision.met);
    else if (decision.kind === 'refuse') throw decision.error;
    else node.formed = decision.members;
    if (decision.kind === 'form') clusters.add(node.info.cluster!);
  }
  return [...clusters];
}

it('nodes behind one name never form two clusters, wherever the name leads', () => {
  for (const seed of testSeeds(100 * rounds(1), 0)) {
    const size = 3 + (seed % 6);
    const formed = form(seed, size, undefined);
    expect(formed.length, `seed ${seed}`).toBe(1);
    expect(formed[0]!.split(',').length, `seed ${seed}`).toBeGreaterThanOrEqual(3);
    expect(form(seed, size, size), `seed ${seed}`).toEqual([
      `c${Array.from({ length: size }, (_, at) => at + 1)}`,
    ]);
  }
});
