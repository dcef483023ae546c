import { latin1 } from '@dle/common/internal';
import type { LogStore } from '../../src/store/log-store.js';
import { readersOf } from '../../src/store/node-parts.js';
import { Broken } from './crash-failure.js';
import type { State } from './model.js';
import type { World } from './world.js';

/** Reads all possible keys with `getSync`. */
export function stateOf(world: World, store: LogStore): State {
  const state = new Map<string, Uint8Array>();
  for (const key of world.workload.keys) {
    const value = store.getSync(world.workload.bytesOf(key));
    if (value !== undefined) state.set(key, value);
  }
  // The counts still contain some of the cleared keys.
  if (world.isClearing) return state;
  const { keys, liveBytes } = store.stats();
  if (keys !== state.size) throw new Broken(`stats: ${keys} keys, but ${state.size} exist`);
  const counted = liveBytesOf(world, store, state);
  if (liveBytes !== counted) {
    throw new Broken(`stats: ${liveBytes} live bytes, but ${counted} exist`);
  }
  return state;
}

/** Returns the size of the records of `state` in their files. */
function liveBytesOf({ vfs, workload }: World, store: LogStore, state: State): number {
  let bytes = 0;
  for (const key of state.keys()) {
    const record = vfs.undisturbed(() => readersOf(store).reader.find(workload.bytesOf(key))!);
    bytes += record.end - record.offset;
  }
  return bytes;
}

/** Checks that all keys together are the result of some number of writes. */
export function compareAll(world: World, store: LogStore): void {
  const { model, history, coverage } = world;
  const state = stateOf(world, store);
  const count = model.find(state);
  if (count === undefined) throw new Broken(`reads while running: ${model.explain(state)}`);
  history.add(`all keys are as after ${count} writes`);
  coverage.count('all keys compared while running');
  model.seen(count);
}

/** Reads a snapshot page by page. Nothing that happens in between may change it. */
export async function readSnapshot(
  world: World,
  store: LogStore,
  between: () => Promise<void>,
): Promise<void> {
  const { dice, model, history, coverage } = world;
  const [from, to] = [model.kept, model.count];
  const snapshot = store.snapshotKeys();
  history.add(`snapshot of ${snapshot.size} keys`);
  const state = new Map<string, Uint8Array>();
  for (;;) {
    const pairs = snapshot.next(dice.magnitude(4_000));
    if (pairs.length === 0) break;
    for (const { key, value } of pairs) state.set(latin1(key), value);
    await between();
  }
  snapshot.close();
  if (model.find(state, from, to) === undefined) {
    throw new Broken(`a snapshot after ${from} to ${to} writes: ${model.explain(state)}`);
  }
  history.add(`snapshot read, ${state.size} keys`);
  coverage.count('read of a whole snapshot');
}
