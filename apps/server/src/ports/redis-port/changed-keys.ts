import type { Backend, ChangedKey, Following } from '@dle/redis';
import { type ChangeCursor, ChangeKind } from '../../state/feed/changes.js';
import { Subscription, type SubscriptionComponents } from '../../state/feed/subscription.js';
import { databaseOf, keyInDatabase } from '../../state/records/system-keys.js';

type Changed = Parameters<NonNullable<Backend['follow']>>[0];

/** Implements `Backend.follow`. `catchUp` is the method of the same backend. */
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

function* keysIn(change: ChangeCursor): Iterable<ChangedKey | undefined> {
  let flushed = 0;
  while (change.next()) {
    if (change.kind === ChangeKind.flush) {
      flushed = change.revision;
      yield undefined;
    } else if (
      (change.isOfKey || change.kind === ChangeKind.touched) &&
      change.revision > flushed
    ) {
      const stored = change.key;
      yield { key: keyInDatabase(stored), database: databaseOf(stored) ?? 0 };
    }
  }
}
