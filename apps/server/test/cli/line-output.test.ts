// @module-tag long

import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Client } from '@dle/client';
import { expect, it } from 'vitest';
import { freePorts } from '../../src/testing/process-cluster.js';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');
const WRITER = join(import.meta.dirname, 'lines-to-standard-output.mjs');

it.each(['a full disk', 'a pipe whose reader has ended'])(
  'serves clients while standard output and standard error are %s',
  async (kind) => {
    const dataDir = mkdtempSync(join(tmpdir(), 'dle-log-'));
    const [port] = await freePorts(1);
    const full = openSync('/dev/full', 'w');
    const stdio = kind === 'a full disk' ? full : 'pipe';
    const node = spawn(process.execPath, [PROGRAM, '--port', `${port}`, '--data-dir', dataDir], {
      stdio: ['ignore', stdio, stdio],
    });
    const exit = new Promise((resolve) => node.once('exit', resolve));
    closeSync(full);
    node.stdout?.destroy();
    node.stderr?.destroy();
    const client = new Client({}, { endpoints: [`127.0.0.1:${port}`] });
    try {
      // The node prints nothing that would tell when it has started.
      await client.put('key', 'value', { timeoutMs: 50_000 });
    } finally {
      await client.close();
      node.kill('SIGTERM');
      expect(await exit).toBe(0);
      rmSync(dataDir, { recursive: true });
    }
  },
);

it('continues while nothing reads its output, keeps some lines, and counts the lost ones', async () => {
  const writer = spawn(process.execPath, [WRITER]);
  await new Promise((resolve) => writer.stderr.once('data', resolve));
  const received = text(writer.stdout);
  // The waiting lines are written before the message about the lost ones.
  await new Promise<void>((resolve) => {
    writer.stdout.on('data', (chunk: Buffer) => {
      if (chunk.includes('lost')) resolve();
    });
  });
  writer.stdin.end();
  const lines = (await received).trimEnd().split('\n');
  expect(lines.pop()).toBe('end');
  const [, lost] = /^lost (\d+)$/.exec(lines.pop()!)!;
  expect(lines.length).toBeGreaterThan(1_000);
  expect(lines.length + Number(lost)).toBe(30_000);
  lines.forEach((line, position) => {
    expect(line).toBe(`${position} ${'x'.repeat(100)}`);
  });
});
