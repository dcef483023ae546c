#!/usr/bin/env node
import { fileURLToPath } from 'node:url';

// The nodes run the bundle, as those of users do.
process.env.DLE_TEST_BIN ??= fileURLToPath(new URL('../../dle/bin', import.meta.url));
await import('../dist/main.js');
