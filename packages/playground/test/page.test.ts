// @module-tag long

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { AxeBuilder } from '@axe-core/playwright';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, launch, SITE, type Site, serveSite } from './browser.js';
import { ENDS } from './ends.js';

/** A story advances with each frame, so a busy machine plays it more slowly. */
const PATIENCE_MS = 120_000;

const PHONE = { width: 360, height: 780 };

describe('the built page', () => {
  const files = readdirSync(join(SITE, 'assets')).map((name) => join(SITE, 'assets', name));
  const text = files.map((file) => readFileSync(file, 'utf8')).join('\n');

  it('needs no Node, and no other host', () => {
    expect(text).not.toMatch(/["'`]node:|\bprocess\.|\bBuffer\b|https?:\/\/(?!www\.w3\.org\/)/);
  });

  it('is small, and has no emoji, which some systems cannot show', () => {
    const bytes = files.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0);
    expect(bytes).toBeLessThan(45_000);
    expect(text).not.toMatch(/\p{Emoji_Presentation}/u);
  });
});

if (CHROMIUM === undefined) console.log('chromium was not found: the page is not tested');

// Most of the time they wait for the page, so they run at once.
describe.skipIf(CHROMIUM === undefined)('in a browser, the page (needs chromium)', () => {
  let browser: Browser;
  let site: Site;
  const problems: string[] = [];

  beforeAll(async () => {
    [browser, site] = await Promise.all([launch(), serveSite()]);
  });
  afterAll(async () => {
    await browser?.close();
    site?.server.close();
    // The content policy reports here what it has blocked.
    expect(problems).toEqual([]);
  });

  async function open(hash: string, options: BrowserContextOptions = {}): Promise<Page> {
    const page = await (await browser.newContext(options)).newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('pageerror', (error) => problems.push(`${error}`));
    page.on('console', (message) => problems.push(message.text()));
    await page.goto(`${site.url}${hash}`);
    await page.getByRole('heading', { level: 1 }).waitFor();
    return page;
  }
  const press = (page: Page, name: string) =>
    page.getByRole('button', { name, exact: true }).click();
  const heading = (page: Page) => page.getByRole('heading', { level: 1 }).textContent();

  it.concurrent('plays the first story, and sends no request meanwhile', async () => {
    const page = await open('');
    const requests: string[] = [];
    page.on('request', (request) => requests.push(request.url()));
    expect(await heading(page)).toBe('Node 2 leads in term 2.');
    await press(page, 'Stop the leader');
    const placeOfNext = () => page.getByRole('button', { name: 'Next', exact: true }).boundingBox();
    const place = await placeOfNext();
    await press(page, 'Node 3');
    await page.getByRole('button', { name: 'Pause' }).waitFor();
    expect(await placeOfNext()).toEqual(place);
    await page.getByText('You were right.').waitFor();
    await page.getByText('Nothing is lost').waitFor();
    expect(await heading(page)).toBe('Node 3 leads in term 3.');
    await press(page, 'Next story: Three candidates');
    await page.getByText('Five nodes').waitFor();
    expect(requests).toEqual([]);
    await page.close();
  });

  it.concurrent('runs each story by the same steps as Node, and says so if it does not', async () => {
    const page = await open('');
    const notice = page.locator('.notice');
    for (const end of ENDS) {
      await page.evaluate((hash) => {
        location.hash = hash;
      }, end);
      await page.getByText('Next story').or(page.getByText('It got the whole state')).waitFor();
      expect(await notice.textContent()).toBe('');
    }
    await page.evaluate(() => {
      location.hash = 'story=1&event=90&run=00000000';
    });
    await page.getByText('another version of dle').waitFor();
    await page.close();
  });

  it.concurrent('copies a link that repeats what one sees', async () => {
    const page = await open('#story=3', { permissions: ['clipboard-read', 'clipboard-write'] });
    await press(page, 'Cut off the leader');
    await page.getByText('Will a=2 survive?').waitFor();
    await press(page, 'Copy link');
    await page.getByText('The link is copied.').waitFor();
    const link = await page.evaluate(() => navigator.clipboard.readText());
    const other = await open(new URL(link).hash);
    await other.getByText('Will a=2 survive?').waitFor();
    expect(await other.locator('main').innerHTML()).toContain('no answer yet');
    await press(other, 'Next');
    expect(other.url()).toBe(site.url);
    await Promise.all([page.close(), other.close()]);
  });

  it.concurrent('shows what is wrong with a link as text', async () => {
    const page = await open('#nodes=3&seed=1&do=400.<img src=x onerror=alert(1)>');
    expect(await page.locator('.notice').textContent()).toContain('unknown action: 400.');
    expect(await page.locator('img').count()).toBe(0);
    await page.close();
  });

  it.concurrent('has no problem for assistive programs, in both colours and on a phone', async () => {
    for (const colorScheme of ['light', 'dark'] as const) {
      const page = await open('#story=8&event=200', { colorScheme, viewport: PHONE });
      await page.getByRole('button', { name: 'Node 2' }).click();
      const { violations } = await new AxeBuilder({ page }).analyze();
      expect(violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)])).toEqual([]);
      await page.close();
    }
  });

  it.concurrent('fits a phone with seven nodes and forty entries: only the logs scroll sideways', async () => {
    const writes = Array.from({ length: 40 }, (_, count) => `${400 + 15 * count}.write`);
    const page = await open(`#nodes=7&seed=1&do=${writes.join(',')}`, { viewport: PHONE });
    await page.getByRole('slider').fill('1000');
    await page.getByText('a=40').first().waitFor();
    const width = (selector: string) =>
      page.locator(selector).evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth);
    expect(await width('html')).toBe(0);
    expect(await width('.scroll')).toBeGreaterThan(0);
    await page.close();
  });

  it.concurrent('fits a phone when the logs have all kinds of entries', async () => {
    const page = await open('#story=8', { viewport: PHONE });
    await page.getByRole('slider').fill('750');
    await page.getByText('only in the state').waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
    await page.close();
  });

  it.concurrent('stops at a broken rule of Raft, and asks for a report', async () => {
    const page = await (await browser.newContext()).newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    // The checks remember entry 4 of term 3 wrongly.
    await page.addInitScript(() => {
      const { get } = Map.prototype;
      Map.prototype.get = function (key) {
        return key === '4@3' ? {} : get.call(this, key);
      };
    });
    await page.goto(site.url);
    await press(page, 'Stop the leader');
    await press(page, 'Show me');
    await page.getByText('A rule of Raft is broken: node 3 has a different entry').waitFor();
    await page.getByText('1 rules broken').waitFor();
    await press(page, 'Copy link');
    expect(page.url()).toContain('#story=1&event=');
    await page.close();
  });

  it.concurrent('can be used by keyboard alone', async () => {
    const page = await open('');
    const focused = () =>
      page.evaluate(() => {
        const { activeElement } = document;
        return activeElement?.getAttribute('aria-label') ?? activeElement?.textContent;
      });
    const tabTo = async (name: string) => {
      for (let stops = 0; stops < 30 && !(await focused())?.startsWith(name); stops++) {
        await page.keyboard.press('Tab');
      }
      expect(await focused()).toContain(name);
    };
    await tabTo('Node 3');
    await page.keyboard.press('Enter');
    await tabTo('Stop');
    await page.keyboard.press('Space');
    await page.getByRole('button', { name: 'Node 3 stopped' }).waitFor();
    // The buttons that would do nothing to a stopped node are off.
    expect(await page.locator('fieldset button:enabled').allTextContents()).toEqual(['Start']);
    await tabTo('Next');
    await page.keyboard.press('Enter');
    await page.close();
  });

  it.concurrent('moves nothing for readers who want no motion, and still plays', async () => {
    const page = await open('#story=7', { reducedMotion: 'reduce' });
    await press(page, 'Cut off node 1');
    const ring = () => page.locator('.ring').innerHTML();
    const seen = new Set([await ring()]);
    while (!(await page.getByText('Will it disturb').isVisible())) seen.add(await ring());
    // One picture for each change, and one for the selected button.
    expect(seen.size).toBeLessThan(5);
    await press(page, 'No');
    await page.getByText('You were right.').waitFor();
    await page.close();
  });
});
