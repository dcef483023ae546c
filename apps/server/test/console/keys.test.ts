// @module-tag long

import { readFileSync } from 'node:fs';
import type { Client } from '@dle/client';
import type { KeyChangesView } from '@dle/console/internal';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { type ConsoleCluster, startConsoles } from './console-cluster.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS });

const MARKUP = '<img src=x onerror="document.title=1">';
const LARGE = 8 * 1024 * 1024;

/** Makes the page ask the node now, and not after its interval. */
async function refresh(page: Page): Promise<void> {
  await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
}

const hex = (key: string): string => Buffer.from(key).toString('hex');

describe.runIf(CHROMIUM)('the screen Keys (needs chromium)', () => {
  let cluster: ConsoleCluster;
  beforeAll(async () => {
    cluster = await startConsoles(1);
  });
  afterAll(async () => {
    await Promise.all([closeBrowser(), cluster.close()]);
  });

  async function openKeys(place: string = ''): Promise<{ client: Client; page: Page }> {
    const { client, urls } = cluster;
    const page = await openPage(`${urls[0]}#keys${place}`);
    onTestFinished(() => page.context().close());
    return { client, page };
  }

  it('lists 100 keys a page, and shows values as JSON, text and bytes', async () => {
    const { client, page } = await openKeys();
    const orders = Array.from({ length: 150 }, (_, at) => `orders/${1_000 + at}`);
    await Promise.all(orders.map((key) => client.put(key, '{"id":12345678901234567890}')));
    await page.getByLabel('Prefix or pattern').fill('orders/');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: '1099' }).waitFor();
    expect(await page.locator('.keys a').count()).toBe(100);
    await page.getByRole('link', { name: 'Next page' }).click();
    await page.getByRole('link', { name: '1149' }).click();
    const content = page.locator('pre');
    await content.waitFor();
    expect(await content.textContent()).toBe('{\n  "id": 12345678901234567890\n}');
    await page.getByRole('button', { name: 'Text' }).click();
    expect(await content.textContent()).toBe('{"id":12345678901234567890}');
    await page.getByRole('button', { name: 'Bytes' }).click();
    expect(await content.textContent()).toMatch(/^00000 {2}7b 22 69 64 22/);
    expect(await accessibilityProblems(page)).toEqual([]);
    // The page follows the value.
    await client.put('orders/1149', 'changed');
    await page.getByText('7 B, revision').waitFor();
  });

  it('shows keys and values that hold markup or are no text as what they are', async () => {
    const { client, page } = await openKeys();
    const binary = Buffer.from([0xff, 0x00, 0x41]);
    await client.put(MARKUP, `<script>document.title=2</script>${MARKUP}`);
    await client.put('!turned \u202e around', 'x');
    await client.put(binary, binary);
    await page.reload();
    await page.getByRole('link', { name: '!turned \\u{202e} around' }).waitFor();
    await page.getByRole('link', { name: MARKUP }).click();
    expect(await page.locator('pre').textContent()).toContain('<script>document.title=2</script>');
    expect(await page.locator('img').count()).toBe(0);
    await page.getByLabel('Prefix or pattern').fill('\\xff\\x00');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: '\\xff\\x00A' }).click();
    await page.getByText('00000  ff 00 41').waitFor();
    expect(await page.title()).toMatch(/^Keys /);
  });

  it('shows the start of a large value, and downloads all of it', async () => {
    const { client, page } = await openKeys(`?key=${hex('large')}`);
    await page.getByText('This key does not exist.').waitFor();
    const value = Buffer.alloc(LARGE, 'line\n');
    await client.put('large', value);
    await refresh(page);
    await page.getByText('8.4 MB, revision').waitFor();
    expect((await page.locator('pre').textContent())?.length).toBeLessThanOrEqual(65_536);
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download' }).click();
    expect(readFileSync(await (await downloading).path()).equals(value)).toBe(true);
  });

  it('changes keys only when that is switched on, and never over a newer value', async () => {
    const { client, page } = await openKeys(`?key=${hex('note')}`);
    await client.put('note', 'first', { ttlMs: 600_000 });
    await refresh(page);
    await page.getByText('5 B, revision').waitFor();
    expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('New value').fill('second');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Saved.').waitFor();
    const saved = await client.entry('note');
    expect(String(saved.value)).toBe('second');
    expect(saved.ttlMs).toBeGreaterThan(0);

    await page.getByText('6 B, revision').waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('New value').fill('mine');
    await client.put('note', 'of somebody else');
    // Either the page knows it already, or the cluster refuses.
    await page
      .getByRole('button', { name: 'Save' })
      .click({ timeout: 500 })
      .catch(() => {});
    await page
      .getByText(/[Aa]nother client has changed/)
      .first()
      .waitFor();
    expect(String(await client.get('note'))).toBe('of somebody else');

    await page.getByRole('button', { name: 'Cancel' }).click();
    await refresh(page);
    await page.getByText('16 B, revision').waitFor();
    await page.getByRole('button', { name: 'Delete' }).click();
    await client.put('note', 'newer');
    await refresh(page);
    await page.getByText('5 B, revision').waitFor();
    // The person has decided to delete another value.
    expect(await page.getByRole('button', { name: 'permanently' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('button', { name: 'Delete this key permanently' }).click();
    await page.getByText('This key does not exist.').waitFor();
    expect(await client.get('note')).toBeUndefined();
  });

  it('warns before it saves broken JSON', async () => {
    await cluster.client.put('settings', '{"a":1}');
    const { client, page } = await openKeys(`?key=${hex('settings')}`);
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('New value').fill('{"a":1,}');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('This is not valid JSON').waitFor();
    expect(String(await client.get('settings'))).toBe('{"a":1}');
    await page.getByRole('button', { name: 'Save anyway' }).click();
    await page.getByText('Saved.').waitFor();
    expect(String(await client.get('settings'))).toBe('{"a":1,}');
  });

  it('shows the remaining time of a key, however wrong the clock of the browser is', async () => {
    const { client, page } = await openKeys();
    await page.clock.setSystemTime(Date.now() + 5 * 3_600_000);
    await client.put('short', '', { ttlMs: 3_590_000 });
    await page.evaluate(`location.hash = 'keys?key=${hex('short')}'`);
    await page.getByText(/expires in 5\d min \d+ s/).waitFor();
  });

  it('follows changes, and loses none in a pause', async () => {
    const { client, page } = await openKeys('?begins=live/');
    await page.getByRole('button', { name: 'Watch changes' }).click();
    const changes = page.locator('.changes li');
    const seen = async (): Promise<string[]> => changes.allInnerTexts();
    await expect
      .poll(
        async () => {
          await client.put('live/first', 'yes');
          return (await seen()).length;
        },
        { timeout: PATIENCE_MS },
      )
      .toBeGreaterThan(0);
    await page.getByRole('button', { name: 'Pause' }).click();
    await client.put('live/second', '<b>bold</b>');
    await client.put('other', 'unseen');
    await client.del('live/first');
    await page.getByRole('button', { name: 'Continue' }).click();
    await page.getByText('live/first deleted').waitFor();
    expect((await seen()).slice(0, 2)).toEqual([
      expect.stringMatching(/^\d+:\d\d:\d\d.* live\/first deleted$/),
      expect.stringMatching(/^\d+:\d\d:\d\d.* live\/second <b>bold<\/b>$/),
    ]);
  });

  it('keeps what a person types while the page gets new answers', async () => {
    const { client, page } = await openKeys('?begins=typed/');
    await page.getByText('No key begins with this.').waitFor();
    await page.getByLabel('Prefix or pattern').fill('typed/half');
    await client.put('typed/new', '');
    await refresh(page);
    await page.getByRole('link', { name: 'new' }).waitFor();
    expect(await page.getByLabel('Prefix or pattern').inputValue()).toBe('typed/half');
  });

  it('creates a key, and keeps the draft when the time for editing is over', async () => {
    const { client, page } = await openKeys('?begins=fresh');
    await page.clock.install();
    await page.getByRole('link', { name: 'Create the key fresh' }).click();
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByLabel('New value').fill('much work');
    await page.clock.fastForward('10:01');
    await page.getByText('Editing is off.').waitFor();
    expect(await page.getByRole('button', { name: 'Save' }).isDisabled()).toBe(true);
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Saved.').waitFor();
    expect(String(await client.get('fresh'))).toBe('much work');
  });

  it('opens the empty key, and keeps the line ends of an edited value', async () => {
    await cluster.client.put('', 'one\r\ntwo');
    const { client, page } = await openKeys();
    await page.getByRole('link', { name: '(empty key)' }).click();
    await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('New value').fill('one\ntwo\nthree');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('Saved.').waitFor();
    expect(String(await client.get(''))).toBe('one\r\ntwo\r\nthree');
  });

  it('waits between two requests for a value that changes all the time', async () => {
    const { client, page } = await openKeys();
    const times: number[] = [];
    await page.route('**/value?*', async (route) => {
      times.push(performance.now());
      if (times.length > 2) return;
      await client.put('hot', `change ${times.length}`);
      await route.continue();
    });
    await page.evaluate(`location.hash = 'keys?key=${hex('hot')}'`);
    await page.getByText('change 2').waitFor();
    expect(times[1]! - times[0]!).toBeGreaterThan(1_000);
  });

  it('does not fall behind a burst of changes, and says that it skips some', async () => {
    const { client, urls } = cluster;
    const { revision: after } = await client.put('burst', '');
    let last = 0;
    for (let round = 0; round < 10; round++) {
      const puts = Array.from({ length: 100 }, (_, at) => ({ put: `burst/${at}`, value: '' }));
      last = (await client.txn({ do: puts })).revision;
    }
    const answer = await fetch(`${urls[0]}console/changes?prefix=${hex('burst/')}&after=${after}`);
    const { changes, hasGap } = (await answer.json()) as KeyChangesView;
    expect([changes.length, changes.at(-1)?.revision, hasGap]).toEqual([200, last, true]);
  });
});
