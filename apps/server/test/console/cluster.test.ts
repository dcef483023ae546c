// @module-tag long

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeHealth, surveyCluster } from '@dle/client/internal';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { PATIENCE_MS } from '../support/eventually.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS });

const TOKEN = 'a-token-of-an-administrator';
/** More than the connections that a browser opens to one address. */
const TABS = 7;
const HEALTHY = 'Clients can read and write. One more node can fail.';

describe.runIf(CHROMIUM)('the screen Cluster (needs chromium)', () => {
  let cluster: ProcessCluster;
  let place: string;
  beforeAll(async () => {
    place = mkdtempSync(join(tmpdir(), 'dle-console-'));
    writeFileSync(join(place, 'token'), TOKEN);
    const flags = ['--admin-token-file', join(place, 'token')];
    cluster = await ProcessCluster.create({ http: true, flags, credentials: { token: TOKEN } });
    cluster.startAll();
    await cluster.converged(PATIENCE_MS);
  });
  afterAll(async () => {
    await Promise.all([closeBrowser(), cluster.destroy()]);
    rmSync(place, { recursive: true });
  });

  const linesIn = async (page: Page): Promise<string[]> => {
    const lines = await page.locator('h1, p.problem').allTextContents();
    return lines.map((line) => line.replace(/ Copy$/, ''));
  };

  it('goes on through another node, in all tabs, when its own one is killed', async () => {
    const leader = await cluster.leader();
    const { http } = (await cluster.status(leader))!;
    const page = await openPage(`http://${http}/`);
    await page.getByLabel('Token').fill('a-wrong-token-of-nobody');
    await page.keyboard.press('Enter');
    await page.getByText('this cluster does not know the token').waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await page.getByLabel('Token').fill(TOKEN);
    await page.keyboard.press('Enter');
    await page.getByText(HEALTHY).waitFor();
    expect(await page.getByRole('row').count()).toBe(4);
    expect(await accessibilityProblems(page)).toEqual([]);

    const others = Array.from({ length: TABS - 1 }, () => page.context().newPage());
    const tabs = [page, ...(await Promise.all(others))];
    await Promise.all(tabs.slice(1).map((tab) => tab.goto(`http://${http}/`)));
    await Promise.all(tabs.map((tab) => tab.getByText(HEALTHY).waitFor()));

    await cluster.server(leader).stop('SIGKILL');
    for (const tab of tabs) {
      await tab.getByText('If one more node fails, they cannot.').waitFor();
      await tab.getByText(`Node ${leader} stopped answering.`).waitFor();
    }
    await using client = cluster.client();
    // A busy machine may cause another election, which the page shows a little later.
    const compare = async (): Promise<void> => {
      const survey = await surveyCluster(client, cluster.endpoints, 2_000);
      expect(await linesIn(page)).toEqual(describeHealth(survey));
    };
    await vi.waitFor(compare, { timeout: PATIENCE_MS });
    expect(await accessibilityProblems(page)).toEqual([]);

    // Without a majority, the last node says why it has no keys.
    const [second, last] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
    const keys = tabs[1]!;
    await Promise.all(tabs.slice(2).map((tab) => tab.close()));
    await cluster.server(second).stop('SIGKILL');
    await page.getByText('Clients cannot write').waitFor();
    expect((await linesIn(page)).at(-1)).toContain('dle-server recover');
    await keys.getByRole('link', { name: 'Keys' }).click();
    await keys.getByText('The cluster does not answer').waitFor();

    await cluster.server(last).stop('SIGKILL');
    await page.getByRole('heading', { level: 1, name: 'No node answers.' }).waitFor();
    expect(await page.getByText('Clients can').count()).toBe(0);
  });
});
