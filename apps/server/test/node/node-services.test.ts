import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@dle/common';
import { NodeVfs } from '@dle/storage/internal';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { refuseOpenAccess } from '../../src/node/node-services.js';
import { type NodeOptions, resolveOptions } from '../../src/node/options.js';

let directory: string;

beforeEach(() => {
  directory = join(mkdtempSync(join(tmpdir(), 'dle-services-')), 'node-1');
});
afterEach(() => rmSync(join(directory, '..'), { recursive: true }));

/** Returns the error or the warning for a node with these options. The node is not started. */
async function said(options: NodeOptions): Promise<string> {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string) => void warnings.push(text) };
  const components = { vfs: new NodeVfs(), logger };
  return refuseOpenAccess(components, resolveOptions(options), directory).then(
    () => warnings.map((text) => `warning: ${text}`).join() || 'nothing',
    (error: Error) => error.message,
  );
}

it('a new node without credentials can listen on localhost only', async () => {
  const openAccess = /^every client that reaches 0\.0\.0\.0:9001 could read and change all data/;
  expect(await said({ host: '0.0.0.0' })).toMatch(openAccess);
  mkdirSync(directory);
  expect(await said({ host: '0.0.0.0' })).toMatch(openAccess);
  expect(await said({ host: '0.0.0.0', tlsCert: 'a', adminTokenFile: 'b' })).toMatch(openAccess);
  const secured = { tls: 'required', adminTokenFile: 'b' } as const;
  const fine = [{ host: '127.0.0.2' }, { host: '::1' }, { host: 'localhost' }];
  for (const options of [...fine, { host: '::', insecure: true }, { host: '::', ...secured }]) {
    expect(await said(options)).toBe('nothing');
  }
});

it('a node with data starts without credentials, with a warning', async () => {
  mkdirSync(directory);
  writeFileSync(join(directory, 'flushed'), '');
  expect(await said({ host: '0.0.0.0' })).toMatch(
    /^warning: every client that reaches 0\.0\.0\.0:9001/,
  );
});

it('an unreadable data directory does not count as empty', async () => {
  symlinkSync('node-1', directory);
  expect(await said({ host: '0.0.0.0' })).toMatch(/^cannot list .*ELOOP/);
});
