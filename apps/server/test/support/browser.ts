import { existsSync } from 'node:fs';
import AxeBuilder from '@axe-core/playwright';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { PATIENCE_MS } from './eventually.js';

const PLACES = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

/** Undefined if this machine has no Chromium. The tests that need one are skipped then. */
export const CHROMIUM: string | undefined = PLACES.find((place) => existsSync(place));
if (CHROMIUM === undefined) console.log('no chromium: the console is not tested in a browser');

/** The timeout of a test that takes many steps in a browser. */
export const BROWSER_TEST_MS = 240_000;

/**
 * With the first three, each window starts two more processes, which no test needs.
 * This list replaces that of Playwright, so the others are from there.
 */
const DISABLED_FEATURES = [
  ...['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup', 'SpareRendererForSitePerProcess'],
  ...['AimEnabled', 'AvoidCorsURLLoaderRestartOnRedirect', 'AvoidUnnecessaryBeforeUnloadCheckSync'],
  ...['DestroyProfileOnBrowserClose', 'HttpsFirstBalancedModeAutoEnable', 'HttpsUpgrades'],
  ...['LensOverlay', 'MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints'],
  ...['PaintHolding', 'PreconnectToSearch', 'ThirdPartyStoragePartitioning'],
];

let browser: Promise<Browser> | undefined;

/** Opens a new window, without the cookies of the others. All tests of a file share one browser. */
export async function openPage(url: string, options: BrowserContextOptions = {}): Promise<Page> {
  // Names that end in .test stand for other machines.
  const args = ['--no-sandbox', '--host-resolver-rules=MAP *.test 127.0.0.1'];
  args.push(`--disable-features=${DISABLED_FEATURES.join()}`);
  browser ??= chromium.launch({ executablePath: CHROMIUM!, args });
  const context = await (await browser).newContext(options);
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  await page.goto(url);
  return page;
}

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
  browser = undefined;
}

/** Returns what axe finds wrong with the page, one line for each element. */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  const { violations } = await new AxeBuilder({ page }).analyze();
  return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}
