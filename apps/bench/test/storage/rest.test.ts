import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { rest } from '../../src/storage/application-subject.js';

it('a store is not at rest while its compaction waits for its rate limit', async () => {
  const directory = temporaryFolder(onTestFinished);
  const segment = join(directory, 'segment');
  writeFileSync(segment, Buffer.alloc(2e6, 1));
  let checks = 0;
  const isCompacting = (): boolean => {
    if (++checks === 3) rmSync(segment);
    return checks <= 3;
  };

  expect((await rest(directory, 1, isCompacting)).diskMb).toBeLessThan(1);
});
