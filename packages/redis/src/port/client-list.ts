import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { errorMessage, nullArrayReply } from '../protocol/replies.js';
import { type Client, NAMES_AT_ONCE } from './client.js';
import { bytesOf, numberWord } from './peer-request-words.js';
import type { Work } from './work.js';

/*
 * What a port does with its own clients when a client of any node sends CLIENT LIST, KILL or
 * UNBLOCK. A filter is a list of names and values. A client must match one value of each name.
 */

/** Some libraries fail without these facts. */
const NOT_MEASURED = 'age=0 idle=0 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0';
const UNBLOCKED = errorMessage('UNBLOCKED client unblocked via CLIENT UNBLOCK');

type Clients = ReadonlyMap<number, Client>;

export function describeClient(client: Client): string {
  const { id, name, addresses, channels, patterns, shardChannels, transaction } = client;
  const subscribed = client.subscriptionCount > 0 ? 'P' : '';
  const flags = `${subscribed}${client.waiter?.isBlocked ? 'b' : ''}` || 'N';
  return (
    `id=${id} addr=${addresses.remote} laddr=${addresses.local} name=${name} flags=${flags} ` +
    `db=${client.database} sub=${channels.size} psub=${patterns.size} ssub=${shardChannels.size} ` +
    `multi=${transaction?.commands.length ?? -1} resp=${client.protocol} ${NOT_MEASURED}\n`
  );
}

/** Returns the lines about the clients, in parts. */
export function* listClients(clients: Clients, filter: Command): Work<Command> {
  const parts: Uint8Array[] = [];
  for (const some of matching(clients, filter)) {
    if (some.length > 0) parts.push(bytesOf(some.map(describeClient).join('')));
    yield;
  }
  return parts;
}

/** Ends the connections. Returns their number. `asker`: the id of the client that gets the reply. */
export function* killClients(clients: Clients, asker: number, filter: Command): Work<Command> {
  let count = 0;
  for (const some of matching(clients, filter)) {
    for (const client of some) {
      if (client.id === asker) client.isLeaving = true;
      else client.link.close();
      count++;
      yield;
    }
    yield;
  }
  return [numberWord(count)];
}

/** Returns whether the client was blocked. */
export function unblockClient(client: Client | undefined, withError: boolean): boolean {
  const waiter = client?.waiter;
  if (waiter === undefined || waiter.end !== undefined) return false;
  waiter.interrupt(withError ? UNBLOCKED : nullArrayReply(client!.protocol));
  return true;
}

function* matching(clients: Clients, filter: Command): Iterable<readonly Client[]> {
  const wanted = new Map<string, Set<string>>();
  for (let at = 0; at + 1 < filter.length; at += 2) {
    const name = latin1(filter[at]!);
    wanted.set(name, (wanted.get(name) ?? new Set<string>()).add(latin1(filter[at + 1]!)));
  }
  const allows = (name: string, value: string): boolean => wanted.get(name)?.has(value) ?? true;
  const isWanted = ({ id, addresses, subscriptionCount }: Client): boolean =>
    allows('id', `${id}`) &&
    allows('addr', addresses.remote) &&
    allows('laddr', addresses.local) &&
    allows('type', subscriptionCount > 0 ? 'pubsub' : 'normal') &&
    wanted.get('except')?.has(`${id}`) !== true;
  const all = [...clients.values()];
  for (let at = 0; at < all.length; at += NAMES_AT_ONCE) {
    yield all.slice(at, at + NAMES_AT_ONCE).filter(isWanted);
  }
}
