import { runProgram } from '@dle/cli-kit';
import { run } from './run.js';

await runProgram('dle', run);
