import { fileURLToPath } from 'node:url';

export { buildCommit } from './build-commit.js';
export { FencedFile, type FencedWrite, fencedProblems } from './fenced.js';
export { generatedPartOf, HOW_TO_RENEW } from './generated-page.js';
export { GREEDY_SCRIPTS, LARGE_OPERATIONS, largeScript } from './large-scripts.js';
export type { FromHolder, ToHolder } from './lock-holder.js';
export type { FromWorker, TestJob, ToWorker } from './queue-worker.js';

/** The paths of two programs for `fork`. */
export const LOCK_HOLDER: string = fileURLToPath(new URL('lock-holder.js', import.meta.url));
export const QUEUE_WORKER: string = fileURLToPath(new URL('queue-worker.js', import.meta.url));
