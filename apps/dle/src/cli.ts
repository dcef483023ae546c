import { runProgram } from '@dle/cli-kit';
import { run } from '@dle/client/cli';
import { backupCommand } from './backup/backup-command.js';
import { restoreCommand } from './backup/restore-command.js';
import { upCommand } from './up/command.js';

await runProgram('dle', (words) => run(words, [backupCommand, restoreCommand, upCommand]));
