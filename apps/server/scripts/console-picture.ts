// Makes docs/console.png from a cluster of three nodes under load. It takes five minutes, because
// the plots have a point for each minute. Needs a build, and Chromium.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@dle/client';
import { chromium } from 'playwright-core';
import { createNode } from '../dist/index.js';

const LOAD_MS = 320_000;
const FIRST_PORT = Number(process.env.FIRST_PORT ?? 9001);
const PICTURE = join(import.meta.dirname, '../../../docs/console.png');

using folder = mkdtempDisposableSync(join(tmpdir(), 'dle-picture-'));
const ports = [0, 1, 2].map((at) => FIRST_PORT + at);
const peers = ports.map((port) => `127.0.0.1:${port}`);
await using nodes = new AsyncDisposableStack();
await Promise.all(
  ports.map(async (port, at) => {
    const http = `127.0.0.1:${port + 100}`;
    nodes.use(await createNode({ id: at + 1, port, peers, dataDir: folder.path, http }));
  }),
);
await using client = new Client({ endpoints: peers });
let orders = 0;
for (const start = Date.now(); Date.now() - start < LOAD_MS; await sleep(200)) {
  const length = Math.round(30 + 15 * Math.sin((Date.now() - start) / 40_000));
  const value = JSON.stringify({ state: 'paid', note: 'x'.repeat(200) });
  await Promise.all(Array.from({ length }, () => client.put(`orders/${++orders}`, value)));
}
await using browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
});
const page = await browser.newPage({ viewport: { width: 1180, height: 588 } });
await page.goto(`http://127.0.0.1:${FIRST_PORT + 100}/`);
await page.getByText('One more node can fail.').waitFor();
await page.screenshot({ path: PICTURE });
