// @module-tag long

import dns from 'node:dns';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, request } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Certificates } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import {
  accessibilityProblems,
  BROWSER_TEST_MS,
  CHROMIUM,
  closeBrowser,
  openPage,
} from '../support/browser.js';
import { put } from '../support/content.js';
import { PATIENCE_MS } from '../support/eventually.js';
import { ask, type ConsoleCluster, logIn, startConsoles } from './console-cluster.js';

vi.setConfig({ testTimeout: BROWSER_TEST_MS });

const TOKEN = 'Verwaltung-von-Zürich-🔑';
const HEALTHY = 'Clients can read and write. One more node can fail.';

let root: string;
let files: Certificates;
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'dle-ways-'));
  files = new Certificates(root);
  files.authority();
  files.make('node');
  // Names that end in .test stand for other machines.
  const lookup = dns.lookup as (...all: unknown[]) => void;
  vi.spyOn(dns, 'lookup').mockImplementation(((name: string, ...rest: unknown[]) =>
    lookup(name.endsWith('.test') ? '127.0.0.1' : name, ...rest)) as typeof dns.lookup);
});
afterAll(async () => {
  await closeBrowser();
  rmSync(root, { recursive: true });
});

/** Opens a page, and records its requests. */
async function open(url: string): Promise<{ page: Page; sent: { url: string; all: string }[] }> {
  const page = await openPage('about:blank', { ignoreHTTPSErrors: true });
  onTestFinished(() => page.context().close());
  const sent: { url: string; all: string }[] = [];
  page.on('request', (one) => {
    sent.push({ url: one.url(), all: JSON.stringify([one.url(), one.headers(), one.postData()]) });
  });
  await page.goto(url);
  return { page, sent };
}

async function typeToken(page: Page): Promise<void> {
  await page.getByLabel('Token').fill(TOKEN);
  await page.keyboard.press('Enter');
}

/**
 * Starts a proxy that replaces `/dle` by `/`, names the node in `Host` as nginx does, and sends
 * each request to the next node that answers. Returns its port.
 */
async function startProxy(urls: readonly string[], hasTls: boolean): Promise<number> {
  let turn = 0;
  const forward: RequestListener = (outer, response) => {
    if (!outer.url!.startsWith('/dle')) return void response.writeHead(404).end('<html>404</html>');
    const { host, port } = new URL(urls[turn++ % urls.length]!);
    const { method, headers } = outer;
    const path = outer.url!.replace('/dle', '/');
    const inner = request({ host: '127.0.0.1', port, method, path, headers: { ...headers, host } });
    inner.on('response', (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    inner.on(
      'error',
      () => response.headersSent || response.writeHead(502).end('<html>502</html>'),
    );
    outer.pipe(inner);
  };
  const [cert, key] = ['node.crt', 'node.key'].map((name) => readFileSync(files.path(name)));
  const server = hasTls ? createTlsServer({ cert, key }, forward) : createServer(forward);
  const [port] = (await freePorts(1)) as [number];
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return port;
}

describe('with TLS required', () => {
  let cluster: ConsoleCluster;
  beforeAll(async () => {
    const options = {
      adminToken: TOKEN,
      httpNames: ['DLE.test.'],
      tls: 'required',
      tlsCert: files.path('node.crt'),
      tlsKey: files.path('node.key'),
      tlsCa: files.path('ca.crt'),
    } as const;
    cluster = await startConsoles(3, options, (id) => `node${id}.test`);
  });
  afterAll(() => cluster.close());

  it('the node refuses tokens and logins without TLS, and answers health checks', async () => {
    const url = cluster.urls[0]!;
    const bearer = { authorization: Buffer.from(`Bearer ${TOKEN}`).toString('latin1') };
    const as = { ...bearer, ...(await logIn(url, TOKEN)) };
    const remote = { ...as, host: 'node1.test' };
    const refused = { status: 403, body: expect.stringContaining('requires TLS') };
    expect(await ask(`${url}console/login`, remote, TOKEN)).toMatchObject(refused);
    for (const path of ['metrics', 'status', 'console/keys']) {
      expect(await ask(url + path, remote)).toMatchObject(refused);
      expect(await ask(url + path, { host: remote.host })).toMatchObject(refused);
      expect((await ask(url + path, as)).status).toBe(200);
      expect((await ask(url + path, { ...remote, 'x-forwarded-proto': 'https' })).status).toBe(200);
    }
    for (const path of ['livez', 'readyz', 'writez']) {
      await expect
        .poll(async () => (await ask(url + path, { host: remote.host })).status, {
          timeout: PATIENCE_MS,
        })
        .toBe(200);
    }
  });

  it.runIf(CHROMIUM)(
    'the page asks for no token without TLS, also behind a proxy (needs chromium)',
    async () => {
      const direct = `http://node1.test:${new URL(cluster.urls[0]!).port}/`;
      for (const url of [direct, `http://dle.test:${await startProxy(cluster.urls, false)}/dle/`]) {
        const { page } = await open(url);
        await page.getByText('this node requires TLS').waitFor();
        expect(await page.getByLabel('Token').count()).toBe(0);
      }
    },
  );

  it.runIf(CHROMIUM)(
    'the page works below a path of a load balancer, and stays there (needs chromium)',
    async () => {
      const base = `https://dle.test:${await startProxy(cluster.urls, true)}`;
      const { page, sent } = await open(`${base}/dle#keys?key=6b`);
      await typeToken(page);
      await page.getByRole('button', { name: 'Allow for 10 minutes' }).click();
      await page.getByRole('button', { name: 'Create' }).click();
      await page.getByLabel('New value').fill('through the proxy');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByText('Saved.').waitFor();
      expect(await page.context().cookies()).toMatchObject([
        { path: '/dle/console', secure: true, httpOnly: true },
      ]);
      expect(await accessibilityProblems(page)).toEqual([]);
      await page.getByRole('button', { name: 'Log out' }).press('Enter');
      await page.getByLabel('Token').waitFor();
      expect(await page.context().cookies()).toEqual([]);
      expect(sent.filter(({ url }) => !url.startsWith(base))).toEqual([]);
    },
  );

  it.runIf(CHROMIUM)(
    'the page names the setting for a proxy with an unknown name (needs chromium)',
    async () => {
      const { page } = await open(
        `https://other.test:${await startProxy(cluster.urls, true)}/dle/`,
      );
      await typeToken(page);
      await page.getByText('no name other.test: add it to --http-names').waitFor();
    },
  );
});

it.runIf(CHROMIUM)(
  'a login goes on at another site when its node fails, without the token (needs chromium)',
  async () => {
    const cluster = await startConsoles(
      3,
      { adminToken: TOKEN, insecure: true },
      (id) => `node${id}.test`,
    );
    onTestFinished(cluster.close);
    await put(cluster.client, 'k', 'a value');
    const url = cluster.urls[0]!.replace('127.0.0.1', 'node1.test');
    // The page may use only the consoles that its node knew when it sent the page.
    const policy = async () =>
      (await ask(cluster.urls[0]!, { host: new URL(url).host })).headers['content-security-policy'];
    await expect.poll(policy, { timeout: PATIENCE_MS }).toMatch(/node2.*node3/);
    const { page, sent } = await open(url);
    await typeToken(page);
    await page.getByText(HEALTHY).waitFor();
    await cluster.nodes[0]!.close();
    await page.getByText(/Node 1 at \S+ does not answer/).waitFor();
    await page.evaluate("location.hash = 'keys?key=6b'");
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download' }).click();
    expect(readFileSync(await (await downloading).path(), 'utf8')).toBe('a value');

    const { name, value } = (await page.context().cookies())[0]!;
    await page.getByRole('button', { name: 'Log out' }).click();
    await typeToken(page);
    await page.getByText('Log in at another one').waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    const copy = await ask(`${cluster.urls[1]}console/cluster`, { cookie: `${name}=${value}` });
    expect(copy.body).toContain('ended with a logout');
    const withToken = sent.filter(({ all }) => all.includes('Verwaltung'));
    expect(withToken.map((one) => one.url)).toEqual([`${url}console/login`]);
  },
);
