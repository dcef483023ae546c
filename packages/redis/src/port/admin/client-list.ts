import { latin1, type Sliced } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { errorMessage, nullArrayReply } from '../../protocol/replies.js';
import { NAMES_AT_ONCE, type PortClient } from '../client.js';
import { bytesOf, numberWord } from '../peer-request-words.js';

/*
 * What a port does with its own clients when a client of any node sends CLIENT LIST, KILL or
 * UNBLOCK. A filter is a list of names and values. A client must match one value of each name.
 */

const UNBLOCKED = errorMessage('UNBLOCKED client unblocked via CLIENT UNBLOCK');
const FILTERS = ['id', 'user', 'addr', 'laddr', 'type', 'except'];

type Clients = ReadonlyMap<number, PortClient>;

/** The fields of Redis 7.2, in its order. There are no buffers of a fixed size, so theirs are 0. */
export function describeClient(client: PortClient): string {
  const { id, name, addresses, channels, patterns, shardChannels, transaction, link } = client;
  const { receivedBytes, unsentBytes, unsentWrites, isReading } = link.buffers;
  const secondsSince = (time: number): number => Math.floor((link.host.now() - time) / 1_000);
  return (
    `id=${id} addr=${addresses.remote} laddr=${addresses.local} fd=${addresses.descriptor} ` +
    `name=${name} age=${secondsSince(client.connectedAt)} idle=${secondsSince(client.activeAt)} ` +
    `flags=${flagsOf(client)} db=${client.database} sub=${channels.size} psub=${patterns.size} ` +
    `ssub=${shardChannels.size} multi=${transaction?.commands.length ?? -1} ` +
    `qbuf=${receivedBytes} qbuf-free=0 argv-mem=${client.runningBytes} ` +
    `multi-mem=${transaction?.size ?? 0} rbs=0 rbp=0 obl=0 oll=${unsentWrites} ` +
    `omem=${unsentBytes} tot-mem=${link.memory.bytes} ` +
    `events=${isReading ? 'r' : ''}${unsentBytes > 0 ? 'w' : ''} cmd=${client.lastCommand} ` +
    `user=${client.user} redir=${client.tracker?.redirect ?? -1} resp=${client.protocol} ` +
    `lib-name=${client.libraryName} lib-ver=${client.libraryVersion}\n`
  );
}

function flagsOf(client: PortClient): string {
  const { tracker } = client;
  let flags = client.port.monitors.clients.has(client) ? 'O' : '';
  if (client.subscriptionCount > 0) flags += 'P';
  if (client.transaction !== undefined) flags += 'x';
  if (client.waiter?.isBlocked) flags += 'b';
  if (tracker !== undefined) flags += 't';
  if (tracker?.isBroken) flags += 'R';
  if (tracker?.mode === 'bcast') flags += 'B';
  if (client.isLeaving) flags += 'c';
  if (client.noEvict) flags += 'e';
  if (client.noTouch) flags += 'T';
  return flags || 'N';
}

/** Returns the lines of `CLIENT LIST` for the matching clients, in several pieces. */
export function* listClients(clients: Clients, filter: Command): Sliced<Command> {
  const parts: Uint8Array[] = [];
  for (const some of matching(clients, filter)) {
    if (some.length > 0) parts.push(bytesOf(some.map(describeClient).join('')));
    yield;
  }
  return parts;
}

/**
 * Closes the matching connections, and returns their number. The client `asker`, which sent the
 * command, still gets its reply.
 */
export function* killClients(clients: Clients, asker: number, filter: Command): Sliced<Command> {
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
export function unblockClient(client: PortClient | undefined, withError: boolean): boolean {
  const waiter = client?.waiter;
  if (waiter === undefined || waiter.end !== undefined) return false;
  waiter.interrupt(withError ? UNBLOCKED : nullArrayReply(client!.protocol));
  return true;
}

function* matching(clients: Clients, filter: Command): Iterable<readonly PortClient[]> {
  const wanted = new Map<string, Set<string>>();
  for (let at = 0; at + 1 < filter.length; at += 2) {
    const name = latin1(filter[at]!);
    wanted.set(name, (wanted.get(name) ?? new Set<string>()).add(latin1(filter[at + 1]!)));
  }
  const [ids, users, remotes, locals, types, spared] = FILTERS.map((name) => wanted.get(name));
  const isWanted = (client: PortClient): boolean =>
    ids?.has(`${client.id}`) !== false &&
    users?.has(client.user) !== false &&
    remotes?.has(client.addresses.remote) !== false &&
    locals?.has(client.addresses.local) !== false &&
    types?.has(client.subscriptionCount > 0 ? 'pubsub' : 'normal') !== false &&
    spared?.has(`${client.id}`) !== true;
  const all = [...clients.values()];
  for (let at = 0; at < all.length; at += NAMES_AT_ONCE) {
    yield all.slice(at, at + NAMES_AT_ONCE).filter(isWanted);
  }
}
