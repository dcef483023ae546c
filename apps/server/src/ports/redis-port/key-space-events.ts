import type { KeyChange, RedisPort } from '@dle/redis';
import type { ReadableState } from '../../state/access/access.js';
import { type ChangeCursor, ChangeKind } from '../../state/feed/changes.js';
import { Subscription, type SubscriptionComponents } from '../../state/feed/subscription.js';
import { readEvents } from '../../state/records/key-events.js';
import { databaseOf, EVENT_FLAGS_KEY, keyInDatabase } from '../../state/records/system-keys.js';

export interface KeySpaceEventsComponents extends SubscriptionComponents {
  readonly state: () => ReadableState | undefined;
  readonly port: () => Pick<RedisPort, 'report' | 'lostEvents'>;
}

/**
 * Returns a subscription that reports changes to the port, with the names that Redis gives them.
 */
export function keySpaceEvents(components: KeySpaceEventsComponents): Subscription {
  const { logger, port, state } = components;
  /** Returns the revision after which clients want keyspace events, or infinity if they are off. */
  const wantedAfter = (): number => {
    const flags = state()?.read(EVENT_FLAGS_KEY);
    return flags === undefined || flags.value.length === 0 ? Number.POSITIVE_INFINITY : flags.index;
  };
  const report = async (through: number, changes?: ChangeCursor): Promise<void> => {
    try {
      const after = wantedAfter();
      if (through <= after) return;
      if (changes === undefined) port().lostEvents(through);
      else await port().report(eventsIn(changes, after));
    } catch (err) {
      logger.warn({ err }, 'key-space events are lost; their subscribers are disconnected');
      port().lostEvents(through);
    }
  };
  return new Subscription(components, {
    take: (changes) => report(changes.through, changes),
    lost: (revision) => report(revision),
  });
}

function eventsIn(change: ChangeCursor, after: number): readonly KeyChange[] {
  const events: KeyChange[] = [];
  const add = (name: string, stored: Uint8Array): void => {
    const { revision } = change;
    events.push({ name, key: keyInDatabase(stored), database: databaseOf(stored), revision });
  };
  /** The events of the changes up to this revision are complete. */
  let done = after;
  while (change.next()) {
    const { kind, revision } = change;
    if (revision <= done || kind === ChangeKind.string || kind === ChangeKind.flush) continue;
    // Only a native `touch` changes a collection without naming its event.
    if (kind === ChangeKind.touched || kind === ChangeKind.collection) {
      add('expire', change.key.slice());
      continue;
    }
    if (change.isOfKey) {
      add(kind === ChangeKind.delete ? 'del' : 'set', change.key.slice());
      continue;
    }
    // This entry, or the last entries of its step, has explicit events, which replace the derived
    // ones.
    while (events.at(-1)?.revision === revision) events.pop();
    if (kind === ChangeKind.piece) continue;
    done = revision;
    for (const { name, key } of readEvents(change.value.slice())) add(name, key);
  }
  return events;
}
