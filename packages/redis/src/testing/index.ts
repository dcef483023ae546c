export { compareServers, type Difference } from './comparison.js';
export { MemoryBackend, type MemoryBackendOptions } from './memory-backend.js';
export { type Batch, randomScenario, type Scenario } from './random-commands.js';
export { COMMANDS_BY_TYPE, MIXED_COMMANDS } from './random-mix.js';
