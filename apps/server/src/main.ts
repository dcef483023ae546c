import { withCompileCache } from './cli/compile-cache.js';
import { restartWithStartFlags } from './cli/start-flags.js';
import { StopSignals } from './cli/stop-signals.js';

restartWithStartFlags();
// Handles signals before the other modules are loaded, which takes a moment.
const signals = new StopSignals();
const { run } = await withCompileCache(() => import('./cli/program.js'));
await run(process.argv.slice(2), signals);
