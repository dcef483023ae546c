// @module-tag long

import { join } from 'node:path';
import { Client } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { createNode, type NodeOptions } from '@dle/server';
import { freePorts } from '@dle/server/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { shell } from './support/shell.js';

const ADMIN = 'the-token-of-an-administrator';
const REFUSED = 'DLE_UNAUTHENTICATED';

async function start(options: NodeOptions) {
  const [port] = (await freePorts(1)) as [number];
  const node = await createNode({ port, dataDir: temporaryFolder(onTestFinished), ...options });
  onTestFinished(() => node.close());
  const client = (token?: string): Client => {
    const made = new Client({ endpoints: node.address, token });
    onTestFinished(() => made.close());
    return made;
  };
  const read = (token?: string): Promise<string> =>
    client(token)
      .get('card')
      .then(String, ({ code }) => code);
  const folder = temporaryFolder(onTestFinished);
  const dle = (words: string, token = '') =>
    shell(folder, `export DLE_ENDPOINTS=${node.address} DLE_TOKEN=${token}; dle ${words}`);
  return { client, read, dle, folder };
}

/** Starts a node with a secret, and tokens that it stores or only has in its settings. */
async function startWithTokens(where: string) {
  const node = await start(where === 'settings' ? { adminToken: ADMIN } : {});
  const admin = where === 'settings' ? ADMIN : (await node.dle('token create')).out.trim();
  await node.client(admin).put('card', 'private');
  return { ...node, admin, access: node.client(admin).access };
}

it.each(['cluster', 'settings'])('a restore does not drop tokens in the %s', async (where) => {
  const { dle, folder, admin } = await startWithTokens(where);
  const [port] = (await freePorts(1)) as [number];
  const restore = `restore b --advertise 127.0.0.1:${port} --data-dir`;
  const { out } = await dle(`backup b && dle ${restore} kept`, admin);
  expect(out).toContain('Clients need a token');
  const restored = await start({ port, dataDir: join(folder, 'kept') });
  expect(await restored.read()).toBe(REFUSED);
  expect(await restored.read(admin)).toBe(where === 'cluster' ? 'private' : REFUSED);
  expect((await dle(`${restore} open --without-tokens`)).out).toContain('Clients need no token');
});

it.each(['cluster', 'settings'])(
  'revoking all tokens opens nothing, with the administrator in the %s',
  async (where) => {
    const { dle, read, admin, access } = await startWithTokens(where);
    await access.setRole('reader', { read: [''] });
    const made = await Promise.all(['reader', 'admin'].map((role) => access.createToken({ role })));
    expect((await dle('token revoke --all', admin)).out).toContain('clients still need a token');
    const tokens = [undefined, ...made.map(({ token }) => token), admin];
    expect(await Promise.all(tokens.map(read))).toEqual([REFUSED, REFUSED, REFUSED, 'private']);
    expect(await dle('token off', admin)).toMatchObject({ code: 0 });
    expect(await read()).toBe(where === 'cluster' ? 'private' : REFUSED);
  },
);

it('a forgotten --role makes no second administrator', async () => {
  const { dle, admin, access } = await startWithTokens('cluster');
  const err = expect.stringContaining('--role');
  expect(await dle('token create', admin)).toMatchObject({ code: 2, out: '', err });
  expect((await access.list()).tokens).toHaveLength(1);
  expect(await dle('token create --role admin', admin)).toMatchObject({ code: 0 });
});
