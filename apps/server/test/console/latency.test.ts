// @module-tag long

import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { startConsoles } from './console-cluster.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS });

/** Whether a canvas has a point in the colour of p99. */
const HAS_RED = `(canvas) => {
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
  return new Uint32Array(data.buffer).includes(0xff002ccb);
}`;

describe.runIf(CHROMIUM)('the screen Latency (needs chromium)', () => {
  afterAll(closeBrowser);

  it('has a table with the numbers of each plot, and works by keyboard', async () => {
    const { urls, client, close } = await startConsoles(1);
    onTestFinished(close);
    await client.get('key');
    const page = await openPage(urls[0]!, { colorScheme: 'dark' });
    await page.getByText('Clients can read and write.').waitFor();
    // Cluster, Keys, Queues, Locks, Latency
    for (let link = 1; link <= 5; link++) await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    const commits = page.getByRole('region', { name: 'Commits' });
    await commits.getByText(/half take up to [\d.]+ ms, 99\s% up to [\d.]+ ms/).waitFor();
    expect(await page.locator('canvas').count()).toBe(3);
    // One minute is no line yet.
    await page.waitForFunction(`[...document.querySelectorAll('canvas')].every(${HAS_RED})`);
    await commits.getByText('Table').focus();
    await page.keyboard.press('Enter');
    await commits.getByRole('cell', { name: / ms$/ }).first().waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it('names the call that has held up another node', async () => {
    const { urls, client, close } = await startConsoles(3);
    onTestFinished(close);
    await Promise.all(Array.from({ length: 9_000 }, (_, at) => client.put(`<old>/${at}`, '')));
    await client.deleteRange({ prefix: '<old>/' });
    const { leader } = await client.status();
    const page = await openPage(urls[leader! % 3]!);
    await page.getByRole('link', { name: 'Latency' }).click();
    const row = page.getByRole('row', { name: 'dle.txn deleteRange <old>/' });
    expect(await row.getByRole('cell').last().textContent()).toBe(`${leader}`);
    expect(await accessibilityProblems(page)).toEqual([]);
  });
});
