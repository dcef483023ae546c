import { withCompileCache } from './cli/compile-cache.js';
import { StopSignals } from './cli/stop-signals.js';
import { restartWithSmallYoungGeneration } from './cli/young-generation.js';

restartWithSmallYoungGeneration();
// Handles signals before the other modules are loaded, which takes a moment.
const signals = new StopSignals();
const { run } = await withCompileCache(() => import('./cli/program.js'));
await run(process.argv.slice(2), signals);
