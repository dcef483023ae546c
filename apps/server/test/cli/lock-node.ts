import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { startDle } from '../support/dle-command.js';

/** Starts a node that runs until the end of the test. */
export async function startNode(): Promise<DleNode> {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-lock-'));
  const node = await createNode({ port: 0, dataDir });
  onTestFinished(async () => {
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  return node;
}

/** Starts `dle lock` with a shell that runs `script` while it holds the lock. */
export function lock(address: string, words: string, script: string): ReturnType<typeof startDle> {
  const options = [...words.split(' '), '--endpoints', address];
  return startDle(['lock', ...options, '--', 'sh', '-c', script]);
}
