// @module-tag long

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { utf8 } from '@dle/client';
import type { Locator, Page } from 'playwright-core';
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  it,
  onTestFinished,
  type TestOptions,
  vi,
} from 'vitest';
import type { NodeOptions } from '../../src/index.js';
import { Certificates } from '../../src/testing/index.js';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { ask, type ConsoleCluster, startConsoles } from './console-cluster.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS, hookTimeout: BROWSER_TEST_MS });

const TOKEN = 'a-token-of-an-administrator';
const PATIENCE = { timeout: PATIENCE_MS };

const hex = (key: string): string => Buffer.from(key).toString('hex');
const button = (within: Page | Locator, name: string) =>
  within.getByRole('button', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });
const hasFocus = (element: Locator) => element.and(element.page().locator(':focus')).waitFor();

/** Holds back the requests with this name, until the returned function is called. */
async function hold(page: Page, name: string): Promise<() => void> {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route(new RegExp(`/console/${name}\\b`), (route) =>
    released.then(() => route.continue()).catch(() => {}),
  );
  return release;
}

afterAll(closeBrowser);

describe.runIf(CHROMIUM).each(['open', 'with TLS and a token'])('%s (needs chromium)', (kind) => {
  const isSecure = kind !== 'open';
  /** CI runs the tests with these options against only one of the two kinds of node. */
  const [OPEN, SECURE] = [isSecure, !isSecure].map((isOther) => ({
    tags: isOther ? ['release'] : [],
  })) as [TestOptions, TestOptions];
  let root: string;
  let options: NodeOptions = {};
  let cluster: ConsoleCluster;
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'dle-operator-'));
    if (isSecure) {
      const files = new Certificates(root);
      files.authority();
      files.make('node');
      const [tlsCert, tlsKey, tlsCa] = [
        files.path('node.crt'),
        files.path('node.key'),
        files.path('ca.crt'),
      ];
      options = { adminToken: TOKEN, tls: 'required', tlsCert, tlsKey, tlsCa };
    }
    cluster = await startConsoles(1, options);
  });
  afterAll(async () => {
    await cluster.close();
    rmSync(root, { recursive: true });
  });

  const secured = (url: string): string => (isSecure ? url.replace('http', 'https') : url);

  async function open(place: string, width = 1_280, url = cluster.urls[0]!): Promise<Page> {
    const viewport = { width, height: 740 };
    const page = await openPage(`${secured(url)}#${place}`, { ignoreHTTPSErrors: true, viewport });
    onTestFinished(() => page.context().close());
    if (isSecure) {
      await page.getByLabel('Token').fill(TOKEN);
      await page.keyboard.press('Enter');
    }
    return page;
  }

  it(
    'a double click removes and retries nothing unasked, and a job shows its stack',
    OPEN,
    async () => {
      const queue = cluster.client.queue('mails', utf8);
      for (const id of ['a', 'b', 'c']) await queue.add(id, { id });
      function sendMail(): never {
        throw new Error('no such user');
      }
      const worker = await queue.work(sendMail, { tries: 1, onError() {} });
      await expect.poll(() => queue.counts(), PATIENCE).toMatchObject({ failed: 3 });
      await worker.close();
      const page = await open('queues?name=mails', 320);
      const job = (id: string) => page.getByRole('article', { name: `Job ${id}` });
      await job('a')
        .getByText(/no such user\s+at .*sendMail/)
        .waitFor();
      await job('a')
        .getByText(/last error at .*\d:\d\d:\d\d/)
        .waitFor();
      const sent: unknown[] = [];
      page.on('request', (one) => one.url().endsWith('/queue') && sent.push(one.postDataJSON()));
      await button(page, 'Allow for 10 minutes').dblclick();
      for (const width of [320, 540, 1_280]) {
        await page.setViewportSize({ width, height: 740 });
        for (const asking of [button(job('a'), 'Remove'), button(page, 'Retry all failed')]) {
          await asking.dblclick();
          await button(page, 'Cancel').click();
        }
      }
      const release = await hold(page, 'queue');
      await button(job('a'), 'Retry').dblclick();
      await job('a').locator('[aria-busy=true]').press('Enter');
      release();
      await page.getByText('Job a made ready again.').waitFor();
      await hasFocus(job('b'));
      await button(job('b'), 'Remove').press('Enter');
      await hasFocus(button(page, 'Cancel'));
      expect(await accessibilityProblems(page)).toEqual([]);
      await button(page, 'Remove this job permanently').dblclick();
      await page.getByText('Job b removed.').waitFor();
      expect(sent).toMatchObject([
        { action: 'retry', id: 'a' },
        { action: 'remove', id: 'b' },
      ]);
      await button(page, 'Turn off').click();
      await button(page, 'Retry').waitFor({ state: 'detached' });
    },
  );

  it(
    'an edit keeps the focus and its draft, and the next begins with the new value',
    SECURE,
    async () => {
      const { client } = cluster;
      for (const key of ['notes/a.txt', 'notes/b']) await client.put(key, 'old');
      const page = await open('keys');
      await page.getByLabel('Prefix or pattern').fill('notes/');
      await page.keyboard.press('Enter');
      await link(page, 'a.txt').waitFor();
      await hasFocus(page.getByLabel('Prefix or pattern'));
      await link(page, 'a.txt').press('Enter');
      await hasFocus(page.getByRole('region', { name: 'Value' }));
      await button(page, 'Allow for 10 minutes').press('Enter');
      await hasFocus(button(page, 'Turn off'));
      await button(page, 'Edit').press('Enter');
      const draft = page.getByLabel('New value');
      await hasFocus(draft);
      await draft.fill('new');
      const asked = page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
      await link(page, 'b').click();
      await asked;
      await page.waitForURL(new RegExp(hex('notes/a.txt')));
      await button(page, 'Save').dblclick();
      await page.getByText('Saved.').waitFor();
      await hasFocus(button(page, 'Edit'));
      await page.keyboard.press('Enter');
      expect(await draft.inputValue()).toBe('new');
      expect(await page.getByText('another client').count()).toBe(0);
      const downloading = page.waitForEvent('download');
      await button(page, 'Download').click();
      expect((await downloading).suggestedFilename()).toBe('notes_a.txt');
      await link(page, 'Back to the list').press('Enter');
      await hasFocus(link(page, 'a.txt'));
    },
  );

  it('Show counts and searches again, and the largest folder comes first', OPEN, async () => {
    const { client } = cluster;
    await Promise.all(Array.from({ length: 120 }, (_, at) => client.put(`f/${100 + at}/k`, '')));
    const page = await open('keys?begins=f/');
    await page.getByRole('row', { name: '100/ 1 key' }).waitFor();
    await client.put('f/100/more', Buffer.alloc(9_000));
    await client.put('f/219/more', Buffer.alloc(50_000));
    await client.put('f/key', Buffer.alloc(20_000));
    await button(page, 'Show').click();
    await page.getByRole('row', { name: '100/ 2 keys 9.0 KB' }).waitFor();
    await button(page, 'Largest first').click();
    await page.getByText('The largest of 120 folders and 1 key.').waitFor();
    expect((await page.locator('.title').allTextContents()).slice(0, 3)).toEqual([
      '219/',
      'key',
      '100/',
    ]);
    await page.getByLabel('Prefix or pattern').fill('f/*/more');
    await page.keyboard.press('Enter');
    await page.getByText('This result is from').waitFor();
    await client.del('f/100/more');
    await button(page, 'Show').click();
    await link(page, 'f/100/more').waitFor({ state: 'detached' });
  });

  it('watches only the keys of a pattern, and cuts no character in two', SECURE, async () => {
    const page = await open('keys?begins=user:*:cart');
    const watching = page.waitForRequest(/changes.*after=/);
    await button(page, 'Watch changes').click();
    await watching;
    await cluster.client.put('user:5:profile', '');
    await cluster.client.put('user:5:cart', '語'.repeat(100));
    await page.getByText(/user:5:cart 語{66}…/).waitFor();
    expect(await page.locator('.changes li').count()).toBe(1);
  });

  it('shows the latency of each node, and outlives its own node', OPEN, async () => {
    const { nodes, urls, client, close } = await startConsoles(3, options);
    onTestFinished(close);
    // The page may use only the consoles that its node knew when it sent the page.
    const policy = async () => `${(await ask(urls[0]!)).headers['content-security-policy']}`;
    await expect.poll(async () => (await policy()).match(/http:/g)?.length, PATIENCE).toBe(2);
    const page = await open('latency', 1_280, urls[0]);
    await link(page, 'Node 3').click();
    await page.getByRole('heading', { name: 'Node 3 in the last hour' }).waitFor();
    await page
      .getByRole('region', { name: 'Flushes' })
      .getByText(/half take up to \d/)
      .waitFor();
    await link(page, 'Cluster').click();
    await page.locator('h1.good').waitFor();
    // A browser takes no service worker from a server whose certificate it does not trust.
    if (!isSecure) await page.evaluate('navigator.serviceWorker.ready.then(() => {})');

    await nodes[0]!.close();
    const other = page.locator('.moved a');
    await page.locator('h1.weak').waitFor();
    expect(urls.slice(1).map(secured)).toContain(`${await other.textContent()}/`);
    await link(page, 'Playground').click();
    await page.getByText('dle playground').waitFor();
    if (isSecure) await link(page, 'Console').click();
    else await page.goBack();
    await page.locator('h1.weak').waitFor();
    await page.reload();
    await page.locator('h1.weak').waitFor();

    await link(page, 'Latency').click();
    await nodes[1]!.close();
    await expect(client.put('k', '', { timeoutMs: 500 })).rejects.toThrow();
    await page.getByRole('heading', { name: 'Requests: writes fail or time out now' }).waitFor();
  });
});

describe.runIf(CHROMIUM)('the console (needs chromium)', () => {
  it('has numbers on a wide axis, and calls no old minute current', async () => {
    const { urls, close } = await startConsoles(1);
    onTestFinished(close);
    const page = await openPage('about:blank');
    await page.addInitScript(`window.drawn = [];
      CanvasRenderingContext2D.prototype.fillText = (text) => drawn.push(text);`);
    const old = { at: Date.now() - 60_000, count: 10, p50: 0.02, p99: 9_000 };
    const commits = [old, { at: Date.now(), count: 0 }];
    const json = {
      requests: [{ ...old, failures: 9 }],
      commits,
      flushes: [old],
      flushWaitMs: 120_000,
    };
    await page.route('**/console/latency', (route) => route.fulfill({ json }));
    await page.goto(`${urls[0]}#latency`);
    await page.getByRole('heading', { name: /^Requests: 9 of 10 failed or timed out$/ }).waitFor();
    await page.getByRole('heading', { name: 'Commits: none since the minute from' }).waitFor();
    await page.getByRole('heading', { name: 'Flushes: one has been waiting for 2 min' }).waitFor();
    await page.waitForFunction(`drawn.some((text) => text.endsWith(' ms'))`);
    expect(await page.evaluate('drawn.join()')).not.toContain('null');
  });

  it('on a phone, reaches all jobs, keeps the place, and takes two taps as one', async () => {
    const { urls, client, close } = await startConsoles(1);
    onTestFinished(close);
    const queue = client.queue('q', utf8);
    const ids = Array.from({ length: 103 }, (_, at) => `${100 + at}`);
    await Promise.all(
      ids.flatMap((id) => [
        queue.add(id.padEnd(id === '202' ? 2_000 : 0), { id }),
        client.put(`k/${id}`, ''),
      ]),
    );
    const fail = () => Promise.reject('no');
    const worker = await queue.work(fail, { tries: 1, concurrency: 20, onError() {} });
    await expect.poll(() => queue.counts(), PATIENCE).toMatchObject({ failed: 103 });
    await worker.close();
    const viewport = { width: 360, height: 640 };
    const page = await openPage(`${urls[0]}#queues?name=q`, { viewport, hasTouch: true });
    await link(page, '170').click();
    await link(page, 'Back to the list').click();
    await hasFocus(link(page, '170'));
    await link(page, 'Next page').click();
    await page.getByText('The first 1.0 KB of 2.0 KB.').waitFor();
    const downloading = page.waitForEvent('download');
    await button(page, 'Download').click();
    expect(readFileSync(await (await downloading).path())).toHaveLength(2_000);

    await button(page, 'Allow for 10 minutes').click();
    const retry = button(page, 'Retry').first();
    await retry.scrollIntoViewIfNeeded();
    const { x, y } = (await retry.boundingBox())!;
    await page.touchscreen.tap(x + 9, y + 9);
    const said = page.getByText('Job 200 made ready again.');
    await said.waitFor();
    await page.touchscreen.tap(x + 9, y + 9);
    await said.waitFor({ state: 'detached' });

    await page.goto(`${urls[0]}#keys?begins=k/`);
    await link(page, '170').click();
    await button(page, 'Delete').click();
    await button(page, 'Delete this key permanently').click();
    await page.getByText('Deleted.').waitFor();
    await link(page, 'Back to the list').click();
    await hasFocus(link(page, '171'));
    expect(await page.evaluate('scrollY')).toBeGreaterThan(1_000);
    expect(await queue.counts()).toMatchObject({ failed: 102 });

    await page.getByLabel('Prefix or pattern').fill('k'.repeat(5_000));
    await page.keyboard.press('Enter');
    expect(await page.getByRole('alert').textContent()).not.toContain('retries');
  });

  it('returns to its own node, and reloads while that hangs', async () => {
    const { urls, close } = await startConsoles(2);
    onTestFinished(close);
    const policy = async () => `${(await ask(urls[0]!)).headers['content-security-policy']}`;
    await expect.poll(policy, PATIENCE).toContain('http:');
    const page = await openPage(urls[0]!);
    await page.evaluate('navigator.serviceWorker.ready.then(() => {})');
    await page.route(`${urls[0]}console/**`, (route) => route.abort());
    await page.locator('.moved').waitFor();
    await page.unrouteAll();
    await page.locator('.moved').waitFor({ state: 'detached' });
    await page.context().route(urls[0]!, () => {});
    await page.reload();
    await page.locator('h1.good').waitFor();
  });
});
