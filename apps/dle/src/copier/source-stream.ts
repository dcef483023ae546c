import type { Connection, Words } from './connection.js';
import type { Reply } from './replies.js';
import type { Take, Write } from './writes.js';

const PENDING_PAGE = 1_000;
const MAX_PART = 2n ** 64n - 1n;

/** Adds a placeholder entry, which is removed again later. */
const standIn = (id: string): Write => ['XADD', id, '', ''];
const REMOVE_ALL: Write = ['XTRIM', 'MAXLEN', '0'];
/** Resets the last id to 0-0, which Redis allows for an empty stream. */
const REWIND: Write = ['XSETID', '0-0'];

export const EMPTY_STREAM: readonly Write[] = [standIn('0-1'), REMOVE_ALL, REWIND];

export type Pending = [id: string, consumer: string, idleMs: number, deliveries: number];

export function groupWrite(name: string, lastId: string, entriesRead = -1): Write {
  return ['XGROUP CREATE', name, lastId, 'ENTRIESREAD', `${entriesRead}`];
}

/**
 * Returns the writes that restore pending entries. Only an entry that exists can be claimed, and
 * the source may have deleted it, so each one gets a placeholder first.
 */
export function claimWrites(group: string, page: readonly Pending[]): Write[] {
  const claims = page.flatMap(([id, consumer, idleMs, deliveries]): Write[] => {
    const state = ['IDLE', `${idleMs}`, 'RETRYCOUNT', `${deliveries}`];
    return [standIn(id), ['XCLAIM', group, consumer, '0', id, ...state, 'FORCE', 'JUSTID']];
  });
  return [...claims, REMOVE_ALL, REWIND];
}

export function countsWrite(lastId: string, added: number, maxDeletedId = '0-0'): Write {
  return ['XSETID', lastId, 'ENTRIESADDED', `${added}`, 'MAXDELETEDID', maxDeletedId];
}

/**
 * Gives `take` the writes that build a stream: its groups first, then its entries, `count` at a time.
 *
 * `WATCH` does not notice changes of groups. The position of a group is read before its pending
 * entries, so an entry that is delivered meanwhile is delivered again, and is not lost.
 */
export async function readStream(
  server: Connection,
  key: string,
  count: number,
  take: Take,
): Promise<void> {
  const stream = fieldsOf(await server.call(['XINFO', 'STREAM', key]));
  await take(EMPTY_STREAM);
  for (const group of await server.call<Reply[][]>(['XINFO', 'GROUPS', key])) {
    await readGroup(server, key, fieldsOf(group), take);
  }
  const range = (start: string): Words => ['XRANGE', key, start, '+', 'COUNT', `${count}`];
  for await (const entries of pagesOf<[string, Words]>(server, range, count)) {
    await take(entries.map(([id, fields]) => ['XADD', id, ...fields]));
  }
  // Redis has these counters since version 7.
  const added = Number(stream['entries-added'] ?? stream.length);
  const deleted = stream['max-deleted-entry-id'] as string | undefined;
  await take([countsWrite(`${stream['last-generated-id']}`, added, deleted)]);
}

async function readGroup(
  server: Connection,
  key: string,
  group: Fields,
  take: Take,
): Promise<void> {
  const name = `${group.name}`;
  const consumers = await server.call<Reply[][]>(['XINFO', 'CONSUMERS', key, name]);
  await take([
    groupWrite(name, `${group['last-delivered-id']}`, Number(group['entries-read'] ?? -1)),
    ...consumers.map((one): Write => ['XGROUP CREATECONSUMER', name, `${fieldsOf(one).name}`]),
  ]);
  const range = (start: string): Words => ['XPENDING', key, name, start, '+', `${PENDING_PAGE}`];
  for await (const page of pagesOf<Pending>(server, range, PENDING_PAGE)) {
    await take(claimWrites(name, page));
  }
}

/**
 * Pages through items that begin with their ids. It computes the next id itself, because before
 * Redis 6.2, a range cannot exclude its start.
 */
async function* pagesOf<Item extends [string, ...Reply[]]>(
  server: Connection,
  range: (start: string) => Words,
  count: number,
): AsyncGenerator<Item[]> {
  for (let start = '-'; ;) {
    const page = await server.call<Item[]>(range(start));
    if (page.length > 0) yield page;
    if (page.length < count) return;
    const [time, sequence] = page.at(-1)![0].split('-').map(BigInt) as [bigint, bigint];
    if (time === MAX_PART && sequence === MAX_PART) return;
    start = sequence < MAX_PART ? `${time}-${sequence + 1n}` : `${time + 1n}-0`;
  }
}

export type Fields = Readonly<Record<string, Reply>>;

export function fieldsOf(reply: readonly Reply[]): Fields {
  const fields: Record<string, Reply> = {};
  for (let at = 0; at < reply.length; at += 2) fields[`${reply[at]}`] = reply[at + 1]!;
  return fields;
}
