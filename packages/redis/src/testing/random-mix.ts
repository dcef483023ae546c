import { type RandomCommands, STRING_COMMANDS } from './random-commands.js';
import { HASH_COMMANDS } from './random-hashes.js';
import { SET_COMMANDS } from './random-sets.js';

/** The commands of all types, on the same keys. */
export const MIXED_COMMANDS: RandomCommands = [
  ...STRING_COMMANDS,
  ...SET_COMMANDS,
  ...HASH_COMMANDS,
];
