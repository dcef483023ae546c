import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import type { WatchEvent } from '../../src/index.js';
import { createClient, startNode } from '../support/cluster.js';

/** Returns without a reference to the event, which would keep it in memory. */
async function take(events: AsyncIterator<WatchEvent, void>): Promise<WeakRef<WatchEvent>> {
  return new WeakRef((await events.next()).value!);
}

it('a watch does not keep the state and the changes that it has returned', async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const client = createClient([await startNode()]);
  await client.put('key', 'first');
  const events = client.watch({}, { initial: true });
  let event = take(events);
  for (const value of ['second', 'third']) {
    const returned = await event;
    event = take(events);
    // The turn that returned the event may still refer to it.
    await new Promise((resolve) => setTimeout(resolve, 20));
    collect();
    expect(returned.deref()).toBeUndefined();
    await client.put('key', value);
  }
  await event;
  await events.return();
});
