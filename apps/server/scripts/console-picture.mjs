// Makes docs/console.png from a cluster of three nodes under load. It takes five minutes, because
// the plots have a point for each minute. Needs a build, and Chromium.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client } from '@dle/client';
import { chromium } from 'playwright-core';
import { createNode } from '../dist/index.js';

const LOAD_MS = 320_000;
const FIRST_PORT = Number(process.env.FIRST_PORT ?? 9001);
const PICTURE = fileURLToPath(new URL('../../../docs/console.png', import.meta.url));

const dataDir = mkdtempSync(join(tmpdir(), 'dle-picture-'));
const ports = [0, 1, 2].map((at) => FIRST_PORT + at);
const peers = ports.map((port) => `127.0.0.1:${port}`);
const nodes = await Promise.all(
  ports.map((port, at) =>
    createNode({ id: at + 1, port, peers, dataDir, http: `127.0.0.1:${port + 100}` }),
  ),
);
const client = new Client({ endpoints: peers });
try {
  let orders = 0;
  for (const start = Date.now(); Date.now() - start < LOAD_MS; await sleep(200)) {
    const length = Math.round(30 + 15 * Math.sin((Date.now() - start) / 40_000));
    const value = JSON.stringify({ state: 'paid', note: 'x'.repeat(200) });
    await Promise.all(Array.from({ length }, () => client.put(`orders/${++orders}`, value)));
  }
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
  });
  try {
    const page = await browser.newPage({ viewport: { width: 1180, height: 588 } });
    await page.goto(`http://127.0.0.1:${FIRST_PORT + 100}/`);
    await page.getByText('One more node can fail.').waitFor();
    await page.screenshot({ path: PICTURE });
  } finally {
    await browser.close();
  }
} finally {
  await client.close();
  await Promise.all(nodes.map((node) => node.close()));
  rmSync(dataDir, { recursive: true });
}
