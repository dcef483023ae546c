import * as clientPackage from '@dle/client';
import * as raftPackage from '@dle/raft';
import * as serverPackage from '@dle/server';
import * as storagePackage from '@dle/storage';
import { expect, it } from 'vitest';
import * as client from '../dist/client.js';
import * as dle from '../dist/index.js';
import * as raft from '../dist/raft.js';
import * as server from '../dist/server.js';
import * as storage from '../dist/storage.js';

it('all entries of the package export the same classes', () => {
  // The store has a function `msgpack` of its own, for the same format.
  const all: Record<string, unknown> = { ...storage, ...server, ...client };
  expect(Object.keys(dle)).toEqual(
    expect.arrayContaining(['Client', 'createNode', 'DleError', 'LogStore']),
  );
  const { open: _open, backup: _backup, ...repeated } = dle;
  for (const [name, value] of Object.entries(repeated)) expect(value, name).toBe(all[name]);
  for (const entry of [storage, server, client, raft]) expect(entry.DleError).toBe(dle.DleError);
});

/** The names of the exports, and the names and members of those that are classes or functions. */
function outlineOf(entry: object): object {
  const outlines = Object.entries(entry).map(([name, value]) => {
    if (typeof value !== 'function') return [name, typeof value];
    const members = [value, value.prototype ?? {}].map((one) => new Set(Reflect.ownKeys(one)));
    return [name, { name: value.name, members }];
  });
  return Object.fromEntries(outlines);
}

it.each([
  ['client', client, clientPackage],
  ['storage', storage, storagePackage],
  ['server', server, serverPackage],
  ['raft', raft, raftPackage],
])('dle/%s exports what its package does', (_, bundled, original) => {
  expect(outlineOf(bundled)).toEqual(outlineOf(original));
});
