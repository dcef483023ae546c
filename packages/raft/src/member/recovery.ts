/** Makes a new cluster from one survivor of a cluster that has lost its quorum. */

import { DleError } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { nodeSockets, parseAddress } from '@dle/net';
import { openSocket } from '@dle/net/internal';
import { changeRefused } from '../driver/errors.js';
import { endOfLog } from '../log/log-end.js';
import { RaftLog } from '../log/raft-log.js';
import { MemberData } from './member-data.js';
import { addressesOf, seatsOf } from './membership.js';
import type { Runtime, SurvivorInfo } from './options.js';

/** A process that accepts no connection within this many milliseconds counts as lost. */
const CONNECT_MS = 3_000;

export function inspectMember(runtime: Runtime, directory: string): Promise<SurvivorInfo> {
  return withSurvivor(runtime, directory, async (_, survivor) => survivor);
}

/**
 * Keeps the whole log, because a command may have been acknowledged although this member has not
 * heard that it is committed.
 */
export function recoverMember(runtime: Runtime, directory: string): Promise<void> {
  return withSurvivor(runtime, directory, async (data, { address, members }) => {
    const { node, store } = data;
    if (store.log.lastIndex === 1) {
      const message = `${directory} has received nothing from its cluster: use another survivor`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const others = members.filter((other) => other !== address);
    await refuseIfAnyRuns(runtime, others);
    const { id, founders, replaced = [] } = data.cluster!;
    // The new id is durable first, so that the new configuration can never reach an old member.
    await data.enter({ id: randomId(runtime.random), founders, replaced: [...replaced, id] });
    const log = new RaftLog(store);
    const { term } = await log.recover();
    const alone = { voters: [node], members: [{ node, address }] };
    await store.log.whenFlushed(log.appendConfiguration(alone, store.log.lastIndex + 1, term + 1));
  });
}

/** Whether a process listens at `address`. One that hangs or refuses requests is not lost. */
export async function acceptsConnections(
  { clock, logger, sockets = nodeSockets }: Pick<Runtime, 'clock' | 'logger' | 'sockets'>,
  address: string,
): Promise<boolean> {
  const late = new AbortController();
  const cancel = clock.setTimer(() => late.abort(), CONNECT_MS);
  try {
    (await openSocket({ clock, logger, sockets }, parseAddress(address), late.signal)).destroy();
    return true;
  } catch {
    return false;
  } finally {
    cancel();
  }
}

async function refuseIfAnyRuns(runtime: Runtime, addresses: readonly string[]): Promise<void> {
  const runs = await Promise.all(addresses.map((other) => acceptsConnections(runtime, other)));
  const running = addresses.filter((_, at) => runs[at]);
  if (running.length === 0) return;
  const message =
    `a process still runs at ${running.join(' and ')}: stop all members first, and recover only ` +
    'one. If you can start a majority with their data instead, nothing is lost';
  throw changeRefused({ reason: 'invalid', message });
}

async function withSurvivor<Result>(
  runtime: Runtime,
  directory: string,
  use: (data: MemberData, survivor: SurvivorInfo) => Promise<Result>,
): Promise<Result> {
  const data = await MemberData.openExisting(runtime, directory);
  try {
    await data.recover();
    const { address, store } = data;
    const { configuration } = (await new RaftLog(store).latestConfiguration())!;
    const members = addressesOf(seatsOf(configuration));
    const { freshness } = endOfLog(store);
    return await use(data, { address, cluster: data.cluster!.id, members, freshness });
  } finally {
    await data.store.close();
  }
}
