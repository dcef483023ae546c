// @module-tag long

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { LOGIN_MS } from '../../src/ports/http/console/logins.js';
import { makeTicket, readTicket } from '../../src/ports/http/console/ticket.js';
import { hashOf } from '../../src/state/access/access.js';
import { isLoggedOut, MAX_LOGOUTS, withLogout } from '../../src/state/access/logouts.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';
import { ask, type ConsoleCluster, logIn, startConsoles } from './console-cluster.js';

const ADMIN = 'Verwaltung-von-Zürich-🔑';

describe('a login', () => {
  let cluster: ConsoleCluster;
  beforeAll(async () => {
    cluster = await startConsoles(3, { adminToken: ADMIN });
    await cluster.client.access.setRole('reader', { read: [''] });
  });
  afterAll(() => cluster.close());

  const newToken = () => cluster.client.access.createToken({ role: 'reader' });
  const answers = (as: { cookie: string }, path = 'keys') =>
    Promise.all(cluster.urls.map((url) => ask(`${url}console/${path}`, as)));
  const statuses = async (as: { cookie: string }, path?: string) =>
    (await answers(as, path)).map(({ status }) => status);

  it('is valid at all nodes, and writes nothing but the first use of its token', async () => {
    const { token, id } = await newToken();
    await logIn(cluster.urls[0]!, token);
    await eventually('the note of the use', async () => {
      return (await cluster.client.access.list()).tokens.find((one) => one.id === id)?.usedAt;
    });
    const terms = () => cluster.nodes.map((node) => node.status().term);
    const firstTerm = Math.min(...terms());
    const { revision } = await cluster.client.put('before', '', { exactlyOnce: true });
    for (const one of [token, ADMIN]) {
      expect(await statuses(await logIn(cluster.urls[1]!, one))).toEqual([200, 200, 200]);
    }
    const after = await cluster.client.put('after', '', { exactlyOnce: true });
    // A busy machine may cause elections, and each new leader writes an entry.
    expect(after.revision - revision).toBeLessThanOrEqual(1 + Math.max(...terms()) - firstTerm);
  });

  it('ends with its token', async () => {
    const { token, id } = await newToken();
    const as = await logIn(cluster.urls[0]!, token);
    expect(await statuses(as, 'cluster')).toEqual([200, 200, 200]);
    await cluster.client.access.revokeToken(id);
    expect(await statuses(as)).toEqual([401, 401, 401]);
    await expect
      .poll(() => statuses(as, 'cluster'), { timeout: PATIENCE_MS })
      .toEqual([401, 401, 401]);
  });

  it.each(['reader', 'administrator'])(
    'of any %s ends at all nodes with a logout, also for a copy of the cookie',
    async (who) => {
      const token = who === 'reader' ? (await newToken()).token : ADMIN;
      const [first, second] = cluster.urls as [string, string];
      const [as, colleague] = [await logIn(first, token), await logIn(first, token)];
      expect(await statuses(as)).toEqual([200, 200, 200]);
      const { status, headers } = await ask(`${second}console/logout`, as, '');
      expect([status, `${headers['set-cookie']}`]).toEqual([
        200,
        expect.stringMatching(/=; Max-Age=0;/),
      ]);
      expect((await ask(`${second}console/keys`, as)).body).toContain('ended with a logout');
      await expect.poll(() => statuses(as), { timeout: PATIENCE_MS }).toEqual([401, 401, 401]);
      expect(await statuses(colleague)).toEqual([200, 200, 200]);
    },
  );

  it('cannot be ended as if it were a token, or with an id of another form', async () => {
    const { access } = cluster.client;
    await expect(access.revokeToken('0'.repeat(64))).rejects.toThrow('there is no token');
    await expect(access.logOut('1')).rejects.toThrow('24 hexadecimal digits');
  });

  it('expires, whatever the browser does', async () => {
    const as = await logIn(cluster.urls[0]!, ADMIN);
    const { now } = Date;
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + LOGIN_MS - 60_000);
    onTestFinished(() => clock.mockRestore());
    expect(await statuses(as, 'latency')).toEqual([200, 200, 200]);
    clock.mockImplementation(() => now() + LOGIN_MS);
    for (const { status, body } of await answers(as, 'latency')) {
      expect([status, body]).toEqual([401, expect.stringContaining('has expired')]);
    }
  });

  it('works without a majority, where a logout says that it is not stored', async () => {
    const { token } = await newToken();
    const url = cluster.urls[0]!;
    await logIn(url, token);
    await Promise.all(cluster.nodes.slice(1).map((node) => node.close()));
    const as = await logIn(url, token);
    expect((await ask(`${url}console/cluster`, as)).status).toBe(200);
    const { status, headers } = await ask(`${url}console/logout`, as, '');
    expect([status, `${headers['set-cookie']}`]).toEqual([
      503,
      expect.stringContaining('Max-Age=0'),
    ]);
  });
});

it('a ticket hides its token, and is invalid after a change of any byte', () => {
  const hash = hashOf(ADMIN);
  const ticket = makeTicket(ADMIN, 1_234);
  expect(readTicket(ticket, hash)).toMatchObject({ token: ADMIN, expiresAt: 1_234 });
  const bytes = Buffer.from(ticket, 'base64url');
  expect(bytes.includes('Verwaltung')).toBe(false);
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes).fill(bytes[at]! ^ 1, at, at + 1);
    expect(readTicket(changed.toString('base64url'), hash)).toBeUndefined();
    expect(readTicket(bytes.subarray(0, at).toString('base64url'), hash)).toBeUndefined();
  }
});

it('the record of logouts has a limit, and no ended login comes back', () => {
  const hash = hashOf(ADMIN);
  let value: Uint8Array | undefined;
  const state = { read: () => value && { value, index: 1 } };
  const ids = Array.from({ length: 2 * MAX_LOGOUTS }, (_, at) => `${at}`.padStart(24, '0'));
  const [kept, ...ended] = ids.toReversed();
  for (const id of ended) value = withLogout(state, hash, id);
  expect(ids.filter((id) => !isLoggedOut(state, hash, id))).toEqual([kept]);
  expect(value!.length).toBeLessThan(3_000);
});
