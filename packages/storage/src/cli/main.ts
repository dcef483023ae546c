import { runProgram } from '@dle/cli-kit';
import { PROGRAM } from './context.js';
import { run } from './run.js';

await runProgram(PROGRAM, run);
