/** The calls with which an operator repairs a machine. They need no replica. */

import { DleError } from '@dle/common';
import type { KvCalls } from '../kv-calls.js';
import {
  decodeGroup,
  MachineKeys,
  type Place,
  parseHead,
  parseSkips,
  revisionOf,
} from './layout.js';
import { invalid } from './replica-errors.js';

/**
 * Tells all replicas that start from now on to skip a command. `command` counts from 1, and may be
 * missing if the revision has only one.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_CONFLICT`
 */
export async function skipCommand(
  client: KvCalls,
  name: string,
  revision: number,
  command: number | undefined,
): Promise<void> {
  const keys = new MachineKeys(name);
  const place = await placeOfRevision(client, keys, revision);
  const found = place && (await client.getMany([keys.log + place, keys.head, keys.skip]));
  const [group, head, skip] = found || [];
  if (place === undefined || group?.value === undefined) {
    throw invalid(`the machine ${name} has no command at revision ${revision}`);
  }
  const { length } = decodeGroup(group.value).commands;
  const number = command ?? (length === 1 ? 1 : 0);
  if (number < 1 || number > length) {
    throw invalid(`revision ${revision} has ${length} commands: name one from 1 to ${length}`);
  }
  const skips = parseSkips(skip!.value);
  const numbers = skips.get(place) ?? [];
  if (numbers.includes(number)) return;
  const reports = { gte: keys.answers + place, lt: keys.answersEnd };
  const isReported = !(await client.range(reports, { limit: 1, keysOnly: true }).next()).done;
  if (isReported || (parseHead(head!.value)?.place ?? '') >= place) {
    throw invalid(`a replica has applied revision ${revision}, so all must: correct the others`);
  }
  skips.set(place, [...numbers, number]);
  const { succeeded } = await client.txn({
    if: [
      { key: keys.head, revision: head!.revision },
      { key: keys.skip, revision: skip!.revision },
      { range: reports, absent: true },
    ],
    do: [{ put: keys.skip, value: JSON.stringify([...skips]) }],
  });
  if (!succeeded) throw new DleError('DLE_CONFLICT', 'the machine has just changed: try again');
}

/**
 * Clears a stored difference, so that the replicas take snapshots again. Returns whether there was
 * one.
 */
export async function resolveDifference(client: KvCalls, name: string): Promise<boolean> {
  const keys = new MachineKeys(name);
  if ((await client.get(keys.id)) === undefined) throw invalid(`there is no machine ${name}`);
  if ((await client.get(keys.differs)) === undefined) return false;
  // Delete the reports too. Otherwise each replica that starts would find the same difference in
  // them.
  await client.deleteRange({ prefix: keys.answers }, { inParts: true });
  await client.del(keys.differs);
  return true;
}

async function placeOfRevision(
  client: KvCalls,
  keys: MachineKeys,
  revision: number,
): Promise<Place | undefined> {
  const options = { keysOnly: true, reverse: true };
  for await (const { key } of client.range({ prefix: keys.log }, options)) {
    const place = keys.placeIn(key);
    if (revisionOf(place) <= revision) return revisionOf(place) === revision ? place : undefined;
  }
  return undefined;
}
