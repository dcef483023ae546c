import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { json } from '../../src/index.js';
import { createClient, startNode } from '../support/cluster.js';

const STEPS = 40;
const KEYS = ['a', 'b', 'c', 'd', 'e'];
/** Not JSON. */
const BROKEN = '{';

/** What the map must contain: the keys below the prefix whose value is JSON. */
function modelOf(stored: ReadonlyMap<string, string>): string {
  const readable = [...stored].filter(([, value]) => value !== BROKEN);
  return show(readable.map(([key, value]) => [key, JSON.parse(value)]));
}

function show(entries: Iterable<readonly [string, unknown]>): string {
  return JSON.stringify([...entries].sort());
}

async function run(seed: number): Promise<void> {
  const dice = new Dice(seed);
  const node = await startNode();
  const { store } = node;
  const client = createClient([node]);
  const stored = new Map<string, string>();
  /** What the changes that a listener gets result in. */
  const told = new Map<string, unknown>();
  const problems: string[] = [];
  const change = (): void => {
    const changes: Record<string, string | undefined> = { other: 'x' };
    for (const key of KEYS) {
      if (dice.chance(0.5)) continue;
      const value = dice.pick([undefined, BROKEN, `[${dice.between(0, 9)}]`]);
      if (value === undefined) stored.delete(key);
      else stored.set(key, value);
      changes[`k/${key}`] = value;
    }
    // Readers must never see one without the other.
    const both = `${dice.between(0, 1_000)}`;
    for (const key of ['one', 'two']) {
      stored.set(key, both);
      changes[`k/${key}`] = both;
    }
    store.change(changes);
  };
  change();
  store.maxPageBytes = dice.pick([1, 20, Number.POSITIVE_INFINITY]);
  const map = await client.live('k/', json(), { onError: () => {} });
  for (const [key, value] of map) told.set(key, value);
  map.onChange((changes) => {
    for (const { type, key, value } of changes) {
      if (type === 'put') told.set(key, value);
      else if (!told.delete(key)) problems.push(`${key} was not there`);
    }
    if (show(told) !== show(map)) problems.push(`told ${show(told)} instead of ${show(map)}`);
    if (map.get('one') !== map.get('two')) problems.push(`half a revision: ${show(map)}`);
  });
  for (let step = 0; step < STEPS; step++) {
    const isAway = dice.chance(0.3);
    if (isAway) await node.stop();
    for (let count = dice.between(0, 3); count > 0; count--) change();
    if (isAway && dice.chance(0.5)) store.forget();
    if (isAway) await node.restart();
    if (dice.chance(0.3)) continue;
    await map.seen();
    expect(show(map)).toBe(modelOf(stored));
    expect(problems).toEqual([]);
  }
}

it.each(testSeeds(rounds(5)))('a live map equals a simple model, seed %i', run);
