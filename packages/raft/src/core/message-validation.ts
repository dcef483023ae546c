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
  requireNumbers(control, COMMON_NUMBERS);
  requireNumbers(control, numbers);
  for (const name of flags) {
    if (typeof control[name] !== 'boolean') {
      throw new DleError('DLE_FORMAT', `${type}: ${name} must be true or false`);
    }
  }
  return control as unknown as Message;
}

function requireNumbers(
  control: Readonly<Record<string, unknown>>,
  names: readonly string[],
): void {
  for (const name of names) {
    if (isWholeNumber(control[name])) continue;
    throw new DleError('DLE_FORMAT', `${control.type}: ${name} must be a whole number`);
  }
}

/**
 * Whether a working peer can have sent this message. The core ignores other messages, so that a
 * faulty peer cannot stop this node.
 */
export function isValidMessage(message: Message, entries: EntryBatch | undefined): boolean {
  const { type, from, term } = message;
  if (!Object.hasOwn(FIELDS, type)) return false;
  if (!isWholeNumber(from) || from < 1) return false;
  // A node refuses a pre-vote in its own term, which can be 0. All other terms start at 1.
  const lowestTerm = type === 'preVoteResponse' ? 0 : 1;
  if (!isWholeNumber(term) || term < lowestTerm || term >= MAX_TERM) return false;
  const fields = message as unknown as Readonly<Record<string, unknown>>;
  for (const name of FIELDS[type].numbers) if (!isWholeNumber(fields[name])) return false;
  if (type === 'heartbeat' && !isWholeNumber(message.pauseMs ?? 0)) return false;
  if (type === 'heartbeatResponse' && !isWholeNumber(message.promiseMs ?? 0)) return false;
  if (type === 'timeoutNow' && !isWholeNumber(message.lastIndex ?? 0)) return false;
  if (!isWholeNumber(fields.backlog ?? 0)) return false;
  return type === 'appendRequest' ? hasValidEntries(message, entries) : entries === undefined;
}

function isWholeNumber(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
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
