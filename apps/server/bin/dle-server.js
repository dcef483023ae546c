#!/usr/bin/env node
import { createRequire } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { restartWithStartFlags } from '../dist/cli/start-flags.js';
import { StopSignals } from '../dist/cli/stop-signals.js';

restartWithStartFlags();
// As `main.ts`, which is the entry of the bundle. `import` would open hundreds of files at once,
// which fails with `ulimit -n 256`. `require` opens one at a time. There is no compile cache for
// the same reason: on a full disk, Node keeps a file open for each module that it fails to cache.
const signals = new StopSignals();
const { run } = createRequire(import.meta.url)('../dist/cli/program.js');
// A signal that arrived meanwhile ends the process here.
await setImmediate();
await run(process.argv.slice(2), signals);
