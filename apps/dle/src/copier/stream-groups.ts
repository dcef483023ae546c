import { CODES } from '@dle/redis/internal';
import type { Connection, Words } from './connection.js';
import type { Entry } from './entry.js';
import type { Reply } from './replies.js';
import { type Fields, fieldsOf, type Pending } from './source-stream.js';

/*
 * Redis does not tell replicas or caches of all changes of consumer groups. Depending on its
 * version, it leaves out a consumer that has got no entry, the count of deliveries when a consumer
 * reads its pending entries again, and the count of entries that a group has read.
 */

const STREAM_CODES: readonly number[] = Object.entries(CODES)
  .filter(([name]) => name.startsWith('stream'))
  .map(([, code]) => code);

export interface Group {
  readonly name: string;
  readonly lastId: string;
  /** Undefined if the server does not know it. */
  readonly entriesRead: number | undefined;
  readonly consumers: ReadonlySet<string>;
  /** The pending entries, without their idle times. */
  readonly pending: string;
}

export function mayBeStream({ value }: Entry): boolean {
  if (typeof value === 'string') return STREAM_CODES.includes(value.charCodeAt(0));
  return typeof value === 'function';
}

/** Returns the groups of each key, in the order of their names. Other types have none. */
export async function groupsOf(server: Connection, keys: Words): Promise<Group[][]> {
  const lists = await server.send(keys.map((key) => ['XINFO', 'GROUPS', key]));
  const groups = lists.map(recordsIn);
  const details = await server.send(
    keys.flatMap((key, at) =>
      groups[at]!.flatMap(({ name, pending }) => [
        ['XINFO', 'CONSUMERS', key, `${name}`],
        ['XPENDING', key, `${name}`, '-', '+', `${Number(pending) + 1}`],
      ]),
    ),
  );
  let next = 0;
  return groups.map((some) =>
    some.map((group) => ({
      name: `${group.name}`,
      lastId: `${group['last-delivered-id']}`,
      entriesRead: (group['entries-read'] as number | null | undefined) ?? undefined,
      consumers: new Set(recordsIn(details[next++]!).map(({ name }) => `${name}`)),
      pending: JSON.stringify(itemsIn<Pending>(details[next++]!).map((one) => one.toSpliced(2, 1))),
    })),
  );
}

/** Returns the commands that make `theirs` equal to `ours`, or undefined if only a new copy does. */
export function repairsOf(
  key: string,
  ours: readonly Group[],
  theirs: readonly Group[],
): Words[] | undefined {
  const repairs: Words[] = [];
  for (const [at, { name, lastId, entriesRead, consumers, pending }] of ours.entries()) {
    const other = theirs[at];
    if (other?.name !== name || other.lastId !== lastId || other.pending !== pending) {
      return undefined;
    }
    for (const consumer of new Set([...consumers, ...other.consumers])) {
      if (!other.consumers.has(consumer)) {
        repairs.push(['XGROUP', 'CREATECONSUMER', key, name, consumer]);
      } else if (!consumers.has(consumer)) return undefined;
    }
    if (entriesRead !== undefined && entriesRead !== other.entriesRead) {
      repairs.push(['XGROUP', 'SETID', key, name, lastId, 'ENTRIESREAD', `${entriesRead}`]);
    }
  }
  return ours.length === theirs.length ? repairs : undefined;
}

function itemsIn<Item>(reply: Reply): readonly Item[] {
  return Array.isArray(reply) ? reply : [];
}

function recordsIn(reply: Reply): Fields[] {
  return itemsIn<Reply[]>(reply).map(fieldsOf);
}
