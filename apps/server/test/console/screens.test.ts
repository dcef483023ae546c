// @module-tag long

import { json, NoRetryError } from '@dle/client';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { startConsoles } from './console-cluster.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS });

describe.runIf(CHROMIUM)('the console on a phone (needs chromium)', () => {
  afterAll(closeBrowser);

  it('says what takes the space, who holds a lock, and which job has failed', async () => {
    const { urls, client, close } = await startConsoles(1);
    onTestFinished(close);
    await client.put('images/cat', Buffer.alloc(50_000));
    await client.lock('backup');
    const mails = client.queue('mails', json());
    await mails.add({ to: 'bob' }, { id: 'welcome/bob' });
    const fail = (): never => {
      throw new NoRetryError('no such user');
    };
    const worker = await mails.work(fail, { onError: () => {} });
    await expect.poll(() => mails.counts(), { timeout: PATIENCE_MS }).toMatchObject({ failed: 1 });
    await worker.close();

    const viewport = { width: 360, height: 740 };
    const page = await openPage(urls[0]!, { colorScheme: 'dark', viewport });
    const follow = (name: string) => page.getByRole('link', { name, exact: true }).click();
    const check = async (): Promise<void> => {
      expect(await accessibilityProblems(page)).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(viewport.width);
    };
    await follow('Keys');
    await page.getByRole('row', { name: /images\/ 1 key 50 KB/ }).waitFor();
    await check();
    await follow('Locks');
    await page.getByRole('row', { name: new RegExp(`backup .* pid ${process.pid}`) }).waitFor();
    await check();
    await follow('Queues');
    await follow('mails');
    await page.getByText('no such user').waitFor();
    expect(await page.getByRole('button', { name: 'Retry' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Retry', exact: true }).waitFor();
    await check();
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await page.getByText('Job welcome/bob made ready again.').waitFor();
    expect(await mails.counts()).toMatchObject({ failed: 0, ready: 1 });
    await follow('Playground');
    await follow('Console');
    await page.getByText('Free disk').first().waitFor();
  });
});
