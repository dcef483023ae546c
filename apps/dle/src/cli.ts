import { runProgram } from '@dle/cli-kit';
import { run } from '@dle/client/internal/cli';
import { backupCommand } from './backup/backup-command.js';
import { repairCommand } from './backup/repair-command.js';
import { restoreCommand } from './backup/restore-command.js';
import { consoleCommand } from './console/command.js';
import { exportRedisCommand, importRedisCommand } from './copier/command.js';
import { places } from './open/command-places.js';
import { upCommand } from './up/command.js';

const commands = [
  backupCommand,
  restoreCommand,
  repairCommand,
  importRedisCommand,
  exportRedisCommand,
  upCommand,
  consoleCommand,
];
await runProgram('dle', (words) => run(words, commands, places));
