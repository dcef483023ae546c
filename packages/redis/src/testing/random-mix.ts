import { BIT_COMMANDS } from './random-bits.js';
import { COMPANION_COMMANDS, type RandomCommands, STRING_COMMANDS } from './random-commands.js';
import { COUNTER_COMMANDS } from './random-counters.js';
import { GEO_COMMANDS } from './random-geo.js';
import { HASH_COMMANDS } from './random-hashes.js';
import { LIST_COMMANDS } from './random-lists.js';
import { PAYLOAD_COMMANDS } from './random-payloads.js';
import { SET_COMMANDS } from './random-sets.js';
import { SORT_COMMANDS } from './random-sort.js';
import { SORTED_SET_COMMANDS } from './random-sorted-sets.js';
import { MIXED_STREAM_COMMANDS, STREAM_COMMANDS } from './random-streams.js';

/** The commands of each type, with those that go with any type. */
export const COMMANDS_BY_TYPE: Readonly<Record<string, RandomCommands>> = {
  strings: STRING_COMMANDS,
  bits: [...BIT_COMMANDS, ...COMPANION_COMMANDS],
  hashes: [...HASH_COMMANDS, ...COMPANION_COMMANDS],
  lists: [...LIST_COMMANDS, ...COMPANION_COMMANDS],
  sets: [...SET_COMMANDS, ...COMPANION_COMMANDS],
  'sorted-sets': [...SORTED_SET_COMMANDS, ...COMPANION_COMMANDS],
  streams: [...STREAM_COMMANDS, ...COMPANION_COMMANDS],
  sort: [...SORT_COMMANDS, ...COMPANION_COMMANDS],
  hyperloglog: [...COUNTER_COMMANDS, ...COMPANION_COMMANDS],
  geo: [...GEO_COMMANDS, ...COMPANION_COMMANDS],
  payloads: [...PAYLOAD_COMMANDS, ...COMPANION_COMMANDS],
};

/**
 * The commands of all types, on the same keys. `SORT` is left out: in Redis 7.0 it can fail after
 * any command that has read a number out of range.
 */
export const MIXED_COMMANDS: RandomCommands = [
  ...STRING_COMMANDS,
  ...LIST_COMMANDS,
  ...BIT_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...SET_COMMANDS,
  ...HASH_COMMANDS,
  ...MIXED_STREAM_COMMANDS,
];
