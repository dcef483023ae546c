import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { expectReads, READ_FORMS } from '../support/read-forms.js';

const KEYS = Array.from({ length: 12 }, (_, n) => `key ${n}`);
const contentOf = (key: string) => Buffer.from(`value of ${key} `.repeat(key.length * 9));
/** Size of a record header. The key follows. */
const HEADER = 36;

let directory: string;
let store: LogStore;
let file: string;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  for (const key of KEYS) await store.put(key, contentOf(key));
  const name = readdirSync(directory).find((name) => name.endsWith('.segment'))!;
  file = join(directory, name);
});

afterEach(async () => {
  await store.close();
});

/** Changes a bit in the file while the store is open. */
function flip(offset: number): void {
  const byte = readFileSync(file)[offset]!;
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, Uint8Array.of(byte ^ 4), 0, 1, offset);
  closeSync(descriptor);
}

/** Returns the offset of the changed byte in the file. `record` is the offset of the record. */
const PLACES: Record<string, (record: number) => number> = {
  'the magic': (record) => record,
  'the length of the value': (record) => record + 8,
  'the checksum of the payload': (record) => record + 12,
  'the term': (record) => record + 24,
  'the checksum of the header': (record) => record + 32,
  'the key': (record) => record + HEADER + 2,
  'the first byte of the value': (record) => record + HEADER + 'key 5'.length,
  'the last byte of the value': (record) =>
    record + HEADER + 'key 5'.length + contentOf('key 5').length - 1,
  'the padding': (record) =>
    record + Math.ceil((HEADER + 'key 5'.length + contentOf('key 5').length) / 8) * 8 - 1,
};

describe('a record that is damaged while the store is open', () => {
  for (const wasRead of [false, true]) {
    it.each(Object.keys(PLACES))(
      `is not returned, and the error names the file and place: %s; read before: ${wasRead}`,
      async (place) => {
        const record = readFileSync(file).indexOf('key 5') - HEADER;
        if (wasRead) {
          for (const key of KEYS) await expectReads(store, Buffer.from(key), contentOf(key));
        }
        const at = PLACES[place]!(record);
        flip(at);
        for (let times = 0; times < 2; times++) {
          for (const read of Object.values(READ_FORMS)) {
            const thrown = await (async () => read(store, Buffer.from('key 5')))().catch((e) => e);
            expect(isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')).toBe(true);
            expect(thrown.message).toContain(`${file} at byte ${record}`);
          }
          for (const key of KEYS) {
            if (key !== 'key 5') await expectReads(store, Buffer.from(key), contentOf(key));
          }
        }
        const { damage } = await store.verify();
        expect(damage).toHaveLength(1);
        expect(damage[0]!.file).toBe(file);
        // A new value replaces the damaged one.
        await store.put('key 5', 'new');
        for (const key of KEYS) {
          const expected = key === 'key 5' ? Buffer.from('new') : contentOf(key);
          await expectReads(store, Buffer.from(key), expected);
        }
      },
    );
  }
});
