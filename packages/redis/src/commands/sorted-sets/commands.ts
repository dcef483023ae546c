import type { KeyCommand } from '../command.js';
import { ADD_COMMANDS } from './add.js';
import { ALGEBRA_COMMANDS } from './algebra.js';
import { LOOKUP_COMMANDS } from './lookups.js';
import { POP_COMMANDS } from './pop.js';
import { RANGE_COMMANDS } from './ranges.js';
import { REMOVE_COMMANDS } from './remove.js';

export const SORTED_SET_COMMANDS: readonly KeyCommand[] = [
  ...ADD_COMMANDS,
  ...LOOKUP_COMMANDS,
  ...RANGE_COMMANDS,
  ...REMOVE_COMMANDS,
  ...POP_COMMANDS,
  ...ALGEBRA_COMMANDS,
];
