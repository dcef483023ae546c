import { join } from 'node:path';

export { buildCommit } from './build-commit.js';
export { FencedFile, type FencedWrite, fencedProblems } from './fenced.js';
export { generatedPartOf, HOW_TO_RENEW } from './generated-page.js';
export { GREEDY_SCRIPTS, LARGE_OPERATIONS, largeScript } from './large-scripts.js';
export type { FromHolder, ToHolder } from './lock-holder.js';
export type { FromWorker, TestJob, ToWorker } from './queue-worker.js';

/** The paths of two programs for `fork`. */
export const LOCK_HOLDER: string = join(import.meta.dirname, 'lock-holder.js');
export const QUEUE_WORKER: string = join(import.meta.dirname, 'queue-worker.js');
