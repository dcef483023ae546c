// @module-tag long
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { hasContainers } from '../support/child.js';

const SCRIPT = join(import.meta.dirname, '../support/foreign-reader.mjs');
const KEYS = 400;
const MOUNT = 'mount -t overlay overlay -o lowerdir=lower:empty merged';

describe.runIf(nativeStatus().loaded && process.getuid?.() === 0 && hasContainers())(
  "another user's store in a container image (needs root and unshare)",
  () => {
    let cwd: string;

    beforeAll(async () => {
      cwd = mkdtempSync(join(process.env.DLE_TEST_DISK ?? tmpdir(), 'dle-image-'));
      for (const name of ['empty', 'merged']) mkdirSync(join(cwd, name));
      const options = { segmentSize: 1024 * 1024, compaction: { automatic: false } };
      const store = await LogStore.open(join(cwd, 'lower'), { ...options, durability: 'none' });
      for (let n = 0; n < KEYS; n++) await store.put(`${(n * 37) % KEYS}`, randomBytes(64_000));
      await store.close();
      execFileSync('chmod', ['-R', 'a+rX', cwd]);
    });

    afterAll(() => rmSync(cwd, { recursive: true }));

    it.each(['get', 'getMany', 'values'])('%s does not wait for the disk', (call) => {
      const reader = [process.execPath, SCRIPT, 'merged', 'lower', call];
      const words = ['-m', 'sh', '-c', `${MOUNT} && exec "$@"`, 'sh', ...reader];
      const said = execFileSync('unshare', words, { cwd, encoding: 'utf8', timeout: 60_000 });
      const { values, waits } = JSON.parse(said);
      expect(values).toBe(KEYS);
      expect(waits).toBeLessThan(5);
    });
  },
);
