import * as client from '@dle/client';
import * as server from '@dle/server';
import * as storage from '@dle/storage';
import { expect, it } from 'vitest';
import * as dle from '../src/index.js';

it('all entries of the package export the same classes', () => {
  // The store has a function `msgpack` of its own, for the same format.
  const all: Record<string, unknown> = { ...storage, ...server, ...client };
  expect(Object.keys(dle)).toEqual(
    expect.arrayContaining(['Client', 'createNode', 'DleError', 'LogStore']),
  );
  for (const [name, value] of Object.entries(dle)) expect(value, name).toBe(all[name]);
});
