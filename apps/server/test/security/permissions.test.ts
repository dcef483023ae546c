// @module-tag long

import { compareBytes, toBytes } from '@dle/common';
import type { ClientRequest, KeyBounds, Transaction } from '@dle/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  authorize,
  authorizeTransaction,
  Permissions,
} from '../../src/state/access/permissions.js';

const EFFORT = Number(process.env.DLE_TEST_EFFORT ?? 1);
const SETTINGS = { numRuns: 2_000 * EFFORT };

/** Few letters, so that keys and prefixes often match. The last one has several bytes. */
const LETTERS = ['a', 'b', '\0', '\u{10ffff}'];
const text = fc.string({ unit: fc.constantFrom(...LETTERS), maxLength: 3 });
const prefixes = fc.array(text, { maxLength: 3 });
/** Includes bytes that are not valid UTF-8. */
const byte = fc.constantFrom(0, 0x61, 0x62, 0x63, 0xf4, 0x8f, 0xbf, 0xff);
const key = fc.oneof(
  text.map(toBytes),
  fc.array(byte, { maxLength: 4 }).map((bytes) => Uint8Array.from(bytes)),
);
const range: fc.Arbitrary<KeyBounds> = fc.record({
  gte: key,
  lt: fc.option(key, { nil: undefined }),
});

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/**
 * The model: a prefix covers a key if the hexadecimal digits of the key begin with those of the
 * prefix.
 */
function covers(granted: readonly string[], one: Uint8Array): boolean {
  return granted.some((prefix) => hexOf(one).startsWith(hexOf(toBytes(prefix))));
}

function isWithin({ gte, lt }: KeyBounds, one: Uint8Array): boolean {
  return compareBytes(one, gte) >= 0 && (lt === undefined || compareBytes(one, lt) < 0);
}

function isAllowed(judge: () => void): boolean {
  try {
    judge();
    return true;
  } catch (thrown) {
    expect(thrown).toMatchObject({ code: 'DLE_FORBIDDEN' });
    return false;
  }
}

describe.each(['read', 'write'] as const)('the right to %s', (verb) => {
  it('covers exactly the keys that begin with a prefix', async () => {
    const property = fc.property(prefixes, key, (granted, one) => {
      const may = new Permissions({ [verb]: granted });
      expect(isAllowed(() => may.requireKey(verb, one))).toBe(covers(granted, one));
      const other = verb === 'read' ? 'write' : 'read';
      expect(isAllowed(() => may.requireKey(other, one))).toBe(false);
    });
    await fc.assert(property, SETTINGS);
  });

  it('covers a range only if it covers each key in it', async () => {
    const property = fc.property(prefixes, range, fc.array(key), (granted, bounds, keys) => {
      const may = new Permissions({ [verb]: granted });
      fc.pre(isAllowed(() => may.requireRange(verb, bounds)));
      // The ends of the range, and the first keys after its start.
      const { gte, lt = gte } = bounds;
      for (const one of [...keys, gte, Uint8Array.of(...gte, 0), lt.subarray(0, -1)]) {
        if (isWithin(bounds, one)) expect([hexOf(one), covers(granted, one)]).toContain(true);
      }
    });
    await fc.assert(property, { ...SETTINGS, maxSkipsPerRun: 1_000 });
  });

  it('covers each range within one of its prefixes', async () => {
    const property = fc.property(prefixes, text, key, key, (granted, prefix, one, other) => {
      const may = new Permissions({ [verb]: [...granted, prefix] });
      const start = toBytes(prefix);
      const gte = Uint8Array.of(...start, ...one);
      const lt = Uint8Array.of(...start, ...other);
      expect(isAllowed(() => may.requireRange(verb, { gte, lt }))).toBe(true);
    });
    await fc.assert(property, SETTINGS);
  });
});

it('a transaction needs the rights for all its operations, including those that are not executed', async () => {
  const property = fc.property(
    prefixes,
    prefixes,
    key,
    key,
    key,
    (read, write, one, two, three) => {
      const may = new Permissions({ read, write });
      const transaction: Transaction = {
        call: undefined,
        conditions: [{ type: 'revision', key: one, revision: 0 }],
        whenMet: [{ type: 'get', key: two }],
        otherwise: [{ type: 'delete', key: three }],
      };
      const isCovered = covers(read, one) && covers(read, two) && covers(write, three);
      expect(isAllowed(() => authorizeTransaction(may, transaction))).toBe(isCovered);
    },
  );
  await fc.assert(property, SETTINGS);
});

it('only an administrator can change members, roles and tokens', () => {
  const common = { forwarded: false, caller: undefined };
  const requests: readonly ClientRequest[] = [
    { op: 'access', change: { action: 'list' }, ...common },
    { op: 'removeMember', id: 1, ...common },
    { op: 'transfer', target: undefined, ...common },
    { op: 'finishUpgrade', ...common },
  ];
  const all = { read: [''], write: [''], backup: true, metrics: true };
  for (const request of requests) {
    expect(isAllowed(() => authorize(new Permissions(all), request))).toBe(false);
    expect(isAllowed(() => authorize(new Permissions({ admin: true }), request))).toBe(true);
  }
});

it('the usage of a node needs the right for metrics, and a list of locks that to read them', () => {
  const range = { gte: Buffer.from('a/'), lt: Buffer.from('a0') };
  const requests: readonly ClientRequest[] = [
    { op: 'usage' },
    { op: 'locks', range, forwarded: false },
  ];
  const allowedBy = (may: Permissions): boolean[] =>
    requests.map((request) => isAllowed(() => authorize(may, request)));
  expect(allowedBy(new Permissions({ metrics: true, read: ['a/b'] }))).toEqual([true, false]);
  expect(allowedBy(new Permissions({ read: ['a/'] }))).toEqual([false, true]);
});
