import { BIT_COMMANDS } from './random-bits.js';
import { type RandomCommands, STRING_COMMANDS } from './random-commands.js';
import { HASH_COMMANDS } from './random-hashes.js';
import { LIST_COMMANDS } from './random-lists.js';
import { SET_COMMANDS } from './random-sets.js';
import { SORTED_SET_COMMANDS } from './random-sorted-sets.js';
import { MIXED_STREAM_COMMANDS } from './random-streams.js';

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
