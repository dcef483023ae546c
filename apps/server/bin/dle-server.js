#!/usr/bin/env node
import { createRequire } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { withCompileCache } from '../dist/cli/compile-cache.js';
import { StopSignals } from '../dist/cli/stop-signals.js';

// As `main.ts`, which is the entry of the bundle. `import` would open hundreds of files at once,
// which fails with `ulimit -n 256`. `require` opens one at a time.
const signals = new StopSignals();
const require = createRequire(import.meta.url);
const { run } = await withCompileCache(async () => require('../dist/cli/program.js'));
// A signal that arrived meanwhile ends the process here.
await setImmediate();
await run(process.argv.slice(2), signals);
