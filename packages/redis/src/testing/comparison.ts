import { equalBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command, Endpoint } from '../backend.js';
import { splitArray } from '../protocol/split-array.js';
import { EventLog } from './event-log.js';
import { FREE_ORDERS, FREE_REPLIES } from './free-replies.js';
import type { Batch, Scenario } from './random-commands.js';
import { RawClient } from './raw-client.js';
import { commandsFor70, commonWith70, partsFrom70 } from './redis-7-0.js';

/** A difference between the replies of two servers. */
export interface Difference {
  /**
   * The commands of the scenario that are needed to reproduce the difference, in order. The last
   * one shows it.
   */
  readonly commands: readonly string[];
  readonly expected: string;
  readonly actual: string;
}

/**
 * Runs the scenario on two servers, and compares the replies byte for byte. Deletes all their keys
 * first. Returns undefined if there is no difference.
 */
export async function compareServers(
  expected: Endpoint,
  actual: Endpoint,
  scenario: Scenario,
): Promise<Difference | undefined> {
  const isOld = await is70(expected);
  const find = (batches: readonly Batch[]): Promise<Found | undefined> =>
    findDifference(expected, actual, { ...scenario, batches }, isOld);
  let found = await find(scenario.batches);
  if (found === undefined) return undefined;
  const single = found.batches.flatMap(({ connection, commands }) =>
    commands.map((command) => ({ connection, commands: [command] })),
  );
  found = (await find(single)) ?? found;
  // Shrinks the scenario: drops ever smaller runs of batches while the difference remains.
  for (let size = found.batches.length >> 1; size >= 1; size >>= 1) {
    for (let start = 0; start < found.batches.length;) {
      const smaller = await find(found.batches.toSpliced(start, size));
      if (smaller === undefined) start += size;
      else found = smaller;
    }
  }
  return {
    commands: found.batches.flatMap(({ connection, commands }) =>
      commands.map((words) => `${connection}> ${words.map(show).join(' ')}`),
    ),
    expected: show(found.expected),
    actual: show(found.actual),
  };
}

export async function is70(server: Endpoint): Promise<boolean> {
  const client = await RawClient.connect(server);
  const [info] = await client.send([[Buffer.from('INFO'), Buffer.from('server')]]);
  client.close();
  return latin1(info!).includes('redis_version:7.0.');
}

interface Found {
  /** The batches up to the difference. */
  readonly batches: readonly Batch[];
  readonly expected: Uint8Array;
  readonly actual: Uint8Array;
}

async function findDifference(
  expected: Endpoint,
  actual: Endpoint,
  { protocol, connections, batches, comparesEvents, comparesOrder }: Scenario,
  isOld: boolean,
): Promise<Found | undefined> {
  const pairs: Pair[] = [];
  const logs: EventLog[] = [];
  try {
    for (let at = 0; at < connections; at++) pairs.push(await Pair.connect(expected, actual));
    await pairs[0]!.send([[Buffer.from('FLUSHALL')]]);
    for (const pair of pairs) await pair.send([[Buffer.from('HELLO'), Buffer.from(`${protocol}`)]]);
    if (comparesEvents) logs.push(await EventLog.open(expected), await EventLog.open(actual));
    for (const [at, { connection, commands }] of batches.entries()) {
      const sent = isOld ? commands.flatMap(commandsFor70) : commands;
      const answered = await pairs[connection]!.send(sent);
      if (isOld && answered.some(([, , reply]) => partsFrom70(reply))) return undefined;
      const different = answered.find(([command, left, right]) => {
        if (areEqual(command, left, right, comparesOrder)) return false;
        return !isOld || !areEqual(command, commonWith70(left), commonWith70(right), comparesOrder);
      });
      if (different === undefined) continue;
      return { batches: batches.slice(0, at + 1), expected: different[1], actual: different[2] };
    }
    if (!comparesEvents) return undefined;
    const [left, right] = [await logs[0]!.read(), await logs[1]!.read()];
    return equalBytes(left, right) ? undefined : { batches, expected: left, actual: right };
  } finally {
    for (const pair of pairs) pair.close();
    for (const log of logs) await log.close();
  }
}

type Answered = readonly [command: Command, expected: Uint8Array, actual: Uint8Array];

/** A connection to each of the two servers. */
class Pair {
  readonly #expected: RawClient;
  readonly #actual: RawClient;
  /** The commands since `MULTI`. */
  #queued: Command[] = [];

  private constructor(expected: RawClient, actual: RawClient) {
    this.#expected = expected;
    this.#actual = actual;
  }

  static async connect(expected: Endpoint, actual: Endpoint): Promise<Pair> {
    return new Pair(await RawClient.connect(expected), await RawClient.connect(actual));
  }

  /**
   * Sends the commands to both servers, and returns each with its two replies. The commands of a
   * transaction get their parts of the reply to `EXEC`.
   */
  async send(commands: readonly Command[]): Promise<Answered[]> {
    const [left, right] = await Promise.all([
      this.#expected.send(commands),
      this.#actual.send(commands),
    ]);
    return commands.flatMap((command, at) => this.#pairUp(command, left[at]!, right[at]!));
  }

  #pairUp(command: Command, left: Uint8Array, right: Uint8Array): Answered[] {
    const name = nameOf(command);
    if (latin1(left) === '+QUEUED\r\n') this.#queued.push(command);
    else if (name === 'exec' || name === 'discard') {
      const queued = this.#queued;
      this.#queued = [];
      const lefts = splitArray(left);
      const rights = splitArray(right);
      if (Array.isArray(lefts) && Array.isArray(rights) && lefts.length === rights.length) {
        return lefts.map((item, at) => [queued[at]!, item, rights[at]!]);
      }
    }
    return [[command, left, right]];
  }

  close(): void {
    this.#expected.close();
    this.#actual.close();
  }
}

export function nameOf(command: Command): string {
  return latin1(command[0]!).toLowerCase();
}

/** Whether two replies to the command are equal, or differ only where Redis promises nothing. */
export function areEqual(
  command: Command,
  left: Uint8Array,
  right: Uint8Array,
  inOrder = false,
): boolean {
  const name = nameOf(command);
  const areAlike = FREE_REPLIES[name] ?? (inOrder ? undefined : FREE_ORDERS[name]);
  return equalBytes(left, right) || areAlike?.(left, right, command) === true;
}

export function show(bytes: Uint8Array): string {
  return JSON.stringify(latin1(bytes));
}
