import { temporaryFolder } from '@dle/common/test-support';
import { onTestFinished } from 'vitest';

/** Creates a directory that is removed at the end of the test. */
export function temporaryDirectory(): string {
  const path = temporaryFolder(onTestFinished);
  return path;
}
