import type { KeyCommand } from '../command.js';
import { ENTRY_COMMANDS } from './entry-commands.js';
import { GROUP_COMMAND } from './group-commands.js';
import { INFO_COMMAND } from './info.js';
import { PENDING_COMMANDS } from './pending-commands.js';
import { READ_COMMANDS } from './read-commands.js';

export const STREAM_COMMANDS: readonly KeyCommand[] = [
  ...ENTRY_COMMANDS,
  ...READ_COMMANDS,
  ...PENDING_COMMANDS,
  GROUP_COMMAND,
  INFO_COMMAND,
];
