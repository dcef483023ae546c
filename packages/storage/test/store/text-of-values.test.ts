import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';

let directory: string;
let store: LogStore;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  await store.put('5', '7');
  await store.put('6', '8'.repeat(3_000));
});
afterEach(async () => {
  await store.close();
});

const long = '8'.repeat(3_000);

/** All methods that return keys or values, with the text of what they return. */
const FORMS: Record<string, [() => unknown, string]> = {
  get: [() => store.get('5'), '7'],
  getSync: [() => store.getSync('5'), '7'],
  'getSync of a long value': [() => store.getSync('6'), long],
  'getSync of an empty value': [
    async () => {
      await store.put('5', '');
      return store.getSync('5');
    },
    '',
  ],
  getView: [() => store.getView('5'), '7'],
  getEntry: [() => store.getEntry('5')?.value, '7'],
  getMany: [() => store.getMany(['6', '5']), `${long},7`],
  'get of a snapshot': [() => store.get('5', { snapshot: store.snapshot() }), '7'],
  'getSync of a snapshot': [() => store.getSync('5', { snapshot: store.snapshot() }), '7'],
  update: [() => store.update('5', (value) => String(Number(value) + 1)), '8'],
  'update with bytes': [() => store.update('5', () => Uint8Array.of(0x39)), '9'],
  'update after an unfinished write': [
    () => {
      void store.put('5', '20');
      return store.update('5', (value) => `${value}!`);
    },
    '20!',
  ],
  iterator: [() => store.iterator({ limit: 1 }).all(), '5,7'],
  keys: [() => store.keys().all(), '5,6'],
  values: [() => store.values().all(), `7,${long}`],
  entries: [
    async () => (await store.entries().all()).map(({ key, value }) => [key, value]),
    `5,7,6,${long}`,
  ],
  keyEntries: [async () => (await store.keyEntries().all()).map(({ key }) => key), '5,6'],
  snapshotKeys: [
    () => {
      const pairs = store.snapshotKeys().next(10_000);
      return pairs.flatMap(({ key, value }) => [key, value]).sort();
    },
    `5,6,7,${long}`,
  ],
};

it.each(Object.entries(FORMS))(
  '%s returns bytes that become their text',
  async (_, [read, text]) => {
    expect(String(await read())).toBe(text);
  },
);
