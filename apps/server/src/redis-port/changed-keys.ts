import type { Backend, Following } from '@dle/redis';
import { type ChangeCursor, ChangeKind } from '../feed/changes.js';
import { Subscription, type SubscriptionComponents } from '../feed/subscription.js';
import { keyInDatabase } from '../state/system-keys.js';

type Changed = Parameters<NonNullable<Backend['follow']>>[0];

/** Does what `Backend.follow` promises. `catchUp` is that of the backend. */
export function followKeys(
  components: SubscriptionComponents,
  changed: Changed,
  catchUp: () => Promise<number>,
): Following {
  const subscription = new Subscription(components, {
    take: (changes) => changed(keysIn(changes)),
    lost: () => changed([undefined]),
  });
  subscription.start();
  return {
    close: () => subscription.stop(),
    caughtUp: async () => subscription.whenTaken(await catchUp()),
  };
}

function* keysIn(change: ChangeCursor): Iterable<Uint8Array | undefined> {
  let flushed = 0;
  while (change.next()) {
    if (change.kind === ChangeKind.flush) {
      flushed = change.revision;
      yield undefined;
    } else if (change.isOfKey && change.revision > flushed) yield keyInDatabase(change.key);
  }
}
