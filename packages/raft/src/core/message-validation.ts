import { DleError } from '@dle/common';
import { isValidConfiguration } from './configuration.js';
import { MAX_TERM } from './core-state.js';
import type { AppendRequest, EntryBatch, Message } from './types.js';

/** The fields of each message, except `from`, `to` and `term`. */
const FIELDS: {
  readonly [Type in Message['type']]: {
    readonly numbers: readonly string[];
    readonly flags: readonly string[];
  };
} = {
  preVoteRequest: { numbers: ['lastIndex', 'lastTerm'], flags: [] },
  preVoteResponse: { numbers: [], flags: ['granted', 'lostData'] },
  voteRequest: { numbers: ['lastIndex', 'lastTerm'], flags: ['transfer'] },
  voteResponse: { numbers: [], flags: ['granted', 'lostData'] },
  appendRequest: {
    numbers: ['previousIndex', 'previousTerm', 'lastIndex', 'commit', 'round'],
    flags: [],
  },
  appendResponse: { numbers: ['index', 'hintIndex', 'hintTerm', 'round'], flags: ['rejected'] },
  heartbeat: { numbers: ['commit', 'round'], flags: [] },
  heartbeatResponse: { numbers: ['round'], flags: ['lostData', 'isFull'] },
  timeoutNow: { numbers: [], flags: [] },
  readIndexRequest: { numbers: ['request'], flags: [] },
  readIndexResponse: { numbers: ['request', 'index'], flags: [] },
};

const COMMON_NUMBERS = ['from', 'to', 'term'];
const OPTIONAL_NUMBERS = ['backlog', 'lastIndex', 'pauseMs', 'promiseMs'];

/**
 * Checks the form of a message from the network: a known type, all fields present, and numbers that
 * are safe integers from 0. `RaftCore` checks the values.
 *
 * @throws DleError `DLE_FORMAT`
 */
export function parseMessage(control: Readonly<Record<string, unknown>>): Message {
  const { type } = control;
  if (typeof type !== 'string' || !Object.hasOwn(FIELDS, type)) {
    throw new DleError('DLE_FORMAT', `unknown consensus message: ${String(type).slice(0, 64)}`);
  }
  const { numbers, flags } = FIELDS[type as Message['type']];
  const wrong = firstNotWhole(control, COMMON_NUMBERS) ?? firstNotWhole(control, numbers);
  if (wrong !== undefined) {
    throw new DleError('DLE_FORMAT', `${type}: ${wrong} must be a whole number`);
  }
  for (const name of flags) {
    if (typeof control[name] !== 'boolean') {
      throw new DleError('DLE_FORMAT', `${type}: ${name} must be true or false`);
    }
  }
  return control as unknown as Message;
}

/** Returns the first of `names` whose field is not a whole number. `missing` is its default. */
function firstNotWhole(message: object, names: readonly string[], missing?: 0): string | undefined {
  for (let at = 0; at < names.length; at++) {
    const value = (message as Readonly<Record<string, number>>)[names[at]!] ?? missing;
    if (!Number.isSafeInteger(value) || value! < 0) return names[at];
  }
  return undefined;
}

/**
 * Whether a working peer can have sent this message. The core ignores other messages, so that a
 * faulty peer cannot stop this node.
 */
export function isValidMessage(message: Message, entries: EntryBatch | undefined): boolean {
  const { type, from, term } = message;
  if (!Object.hasOwn(FIELDS, type)) return false;
  if (!Number.isSafeInteger(from) || from < 1) return false;
  // A node refuses a pre-vote in its own term, which can be 0. All other terms start at 1.
  const lowestTerm = type === 'preVoteResponse' ? 0 : 1;
  if (!Number.isSafeInteger(term) || term < lowestTerm || term >= MAX_TERM) return false;
  if (firstNotWhole(message, FIELDS[type].numbers) !== undefined) return false;
  if (firstNotWhole(message, OPTIONAL_NUMBERS, 0) !== undefined) return false;
  return type === 'appendRequest' ? hasValidEntries(message, entries) : entries === undefined;
}

/** Whether the entries follow `previousIndex`, end at `lastIndex`, and have rising terms. */
function hasValidEntries(message: AppendRequest, entries: EntryBatch | undefined): boolean {
  const { previousIndex, previousTerm, lastIndex, term } = message;
  if (previousTerm > term) return false;
  if (entries === undefined) return lastIndex === previousIndex;
  if (entries.firstIndex !== previousIndex + 1 || entries.count < 1) return false;
  if (entries.firstIndex + entries.count - 1 !== lastIndex) return false;
  let lastTerm = previousTerm;
  for (let index = entries.firstIndex; index <= lastIndex; index++) {
    const entryTerm = entries.termAt(index);
    if (!(entryTerm >= lastTerm && entryTerm <= term)) return false;
    lastTerm = entryTerm;
  }
  return entries.configurations.every(({ configuration }) => isValidConfiguration(configuration));
}
