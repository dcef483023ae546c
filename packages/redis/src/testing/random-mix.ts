import { BIT_COMMANDS } from './random-bits.js';
import { type RandomCommands, STRING_COMMANDS } from './random-commands.js';
import { HASH_COMMANDS } from './random-hashes.js';
import { SET_COMMANDS } from './random-sets.js';
import { SORT_COMMANDS } from './random-sort.js';
import { SORTED_SET_COMMANDS } from './random-sorted-sets.js';
import { MIXED_STREAM_COMMANDS } from './random-streams.js';

/** The commands of all types, on the same keys. */
export const MIXED_COMMANDS: RandomCommands = [
  ...STRING_COMMANDS,
  ...SORT_COMMANDS,
  ...BIT_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...SET_COMMANDS,
  ...HASH_COMMANDS,
  ...MIXED_STREAM_COMMANDS,
];
