// @module-tag long

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { temporaryFolder } from '@dle/common/test-support';
import { hasRedis } from '@dle/redis/test-support';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AT_ONCE, DLE, expectSame } from '../support/copying.js';
import { startSource, startTarget, type TestServer } from '../support/import-servers.js';

describe.skipIf(!hasRedis())('the page on moving (needs redis-server)', () => {
  test('runs the commands of the manual', async () => {
    const [old, fresh] = [await startSource(...AT_ONCE), await startSource()];
    const [node, restored] = [await startTarget(), await startTarget()];
    await old.send('HSET session:1 a 1', 'RPUSH jobs 1 2');
    await restored.send('SELECT 3', 'SADD cart apples');
    const urls: Record<string, TestServer> = { old, new: fresh, 'node-1': node, restored };
    const page = readFileSync(new URL('../../../../docs/move.md', import.meta.url), 'utf8');
    const cwd = temporaryFolder(onTestFinished);
    for (const [, line] of page.matchAll(/^npx dle (.*)$/gm)) {
      const words = line!
        .replace(/redis:\/\/(\S+):6379/g, (_, name) => urls[name]!.url)
        .replaceAll("'", '')
        .split(' ');
      const error = await new Promise((resolve) => {
        const child = execFile(process.execPath, [DLE, ...words], { cwd }, resolve);
        onTestFinished(() => void child.kill('SIGKILL'));
        child.stderr!.on('data', (text) => text.includes('in step with') && child.kill('SIGINT'));
      });
      expect(error, line).toBeNull();
    }
    await expectSame(old, fresh, ['HGETALL session:1', 'LRANGE jobs 0 -1']);
    await expectSame(restored, node, ['SELECT 3', 'SMEMBERS cart']);
  });
});
