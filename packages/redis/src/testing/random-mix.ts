import { type RandomCommands, STRING_COMMANDS } from './random-commands.js';

/** The commands of all types, on the same keys. */
export const MIXED_COMMANDS: RandomCommands = [
  ...STRING_COMMANDS,
  // Each type has its own table.
];
