import { crc32 } from 'node:zlib';
import { SeededRandom, systemClock, toBytes } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { decodeManifest, encodeManifest } from '../src/files/manifest.js';
import { LogStore } from '../src/index.js';
import { EntryBatch, EntryBatchBuilder, Log, Namespace } from '../src/internal.js';
import { MemVfs } from '../src/testing/index.js';

// FORMAT.md, field by field. A change here changes the files of users.
type Field = readonly [bytes: number, value: number | string];

/** Encodes fields one after the other: text as its bytes, numbers in little-endian order. */
function encode(...fields: readonly Field[]): Buffer {
  return Buffer.concat(
    fields.map(([length, value]) => {
      if (typeof value === 'string') return Buffer.from(value.padEnd(length, '\0'), 'latin1');
      const bytes = Buffer.alloc(8);
      bytes.writeBigUInt64LE(BigInt(value));
      return bytes.subarray(0, length);
    }),
  );
}

/** Encodes fields with their checksum. */
function sealed(...fields: readonly Field[]): Buffer {
  const bytes = encode(...fields);
  return Buffer.concat([bytes, encode([4, crc32(bytes)])]);
}

/** Encodes a header of 60 bytes with its checksum. */
function header(...fields: readonly Field[]): Buffer {
  const bytes = sealed(...fields);
  expect(bytes.length).toBe(64);
  return bytes;
}

interface RecordFields {
  readonly kind: number;
  readonly flags: number;
  readonly namespace?: number;
  readonly key: string;
  readonly value: string;
  readonly index?: number;
  readonly term?: number;
}

function record({ kind, flags, namespace, key, value, index, term }: RecordFields): Buffer {
  const payload = Buffer.from(key + value, 'latin1');
  const bytes = Buffer.concat([
    sealed(
      [1, 0xd1],
      [1, 2],
      [1, 36],
      [1, kind],
      [1, flags],
      [1, namespace ?? 0],
      [2, key.length],
      [4, value.length],
      [4, crc32(payload)],
      [8, index ?? 0],
      [8, term ?? 0],
    ),
    payload,
  ]);
  return Buffer.concat([bytes, Buffer.alloc((8 - (bytes.length % 8)) % 8)]);
}

/** Encodes the only block in the hint file of `segment`. */
function block(fields: {
  readonly segment: number;
  readonly count: number;
  readonly entries: Buffer;
  readonly unpacked: number;
}): Buffer {
  const { segment, count, entries, unpacked } = fields;
  const body = Buffer.concat([entries, Buffer.alloc(8_192 - 40 - entries.length)]);
  const head = sealed(
    [4, 'DLEB'],
    [1, 2],
    [1, 0],
    [2, 40],
    [8, segment],
    [4, 0],
    [4, count],
    [4, entries.length],
    [4, crc32(body)],
    [4, unpacked],
  );
  return Buffer.concat([head, body]);
}

const PUT = { kind: 1, flags: 1, key: 'k', value: 'value 1', index: 1, term: 3 };
const BATCH = [
  { kind: 1, flags: 0, key: 'batch', value: '', index: 2, term: 3 },
  { kind: 2, flags: 1, key: 'k', value: '', index: 2, term: 3 },
];
const OPAQUE = { kind: 3, flags: 1, namespace: 1, key: 'noop', value: '', index: 3, term: 4 };

function entries(): EntryBatch {
  const third = new EntryBatchBuilder(1, 3);
  third.put(toBytes('k'), toBytes('value 1'));
  third.endEntry();
  third.put(toBytes('batch'), toBytes(''));
  third.delete(toBytes('k'));
  third.endEntry();
  const fourth = new EntryBatchBuilder(3, 4);
  fourth.opaque(Namespace.consensus, toBytes('noop'), toBytes(''));
  fourth.endEntry();
  return EntryBatch.join([third.finish(), fourth.finish()]);
}

describe('a record', () => {
  it('has exactly the bytes of FORMAT.md', () => {
    expect(Buffer.from(entries().bytes)).toEqual(
      Buffer.concat([PUT, ...BATCH, OPAQUE].map(record)),
    );
  });

  it('has the documented bytes for each kind of record', () => {
    expect(record(PUT).toString('hex')).toBe(
      'd10224010100010007000000dbbdd62e01000000000000000300000000000000299d1cbc' +
        '6b76616c75652031' +
        '00000000',
    );
  });

  it('is decoded only from these bytes', () => {
    const read: object[] = [];
    EntryBatch.decode(Buffer.concat([PUT, ...BATCH, OPAQUE].map(record))).forEachRecord((each) => {
      const { kind, namespace, lastOfEntry, index, term } = each;
      const [key, value] = [each.key, each.value].map((bytes) => Buffer.from(bytes).toString());
      read.push({ kind, namespace, flags: lastOfEntry ? 1 : 0, index, term, key, value });
    });
    expect(read).toEqual([PUT, ...BATCH, OPAQUE].map((fields) => ({ namespace: 0, ...fields })));
  });
});

describe('a log', () => {
  it('has exactly the bytes of FORMAT.md', async () => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock: systemClock });
    const components = { vfs, clock: systemClock, random: new SeededRandom(2) };
    const options = { directory: '/log', segmentSize: 4_096, idleFlushMs: 60_000 };
    const log = await Log.open(components, options);
    await log.whenFlushed(log.append(entries()));
    log.setCommit(2);
    const replacement = new EntryBatchBuilder(3, 5);
    replacement.put(toBytes('r'), toBytes(''));
    replacement.endEntry();
    log.append(replacement.finish(), { replaces: true });
    await log.whenFlushed(log.setLocalState('vote', toBytes('x')));
    await log.close();

    let checksum = 0;
    const frame = (fields: {
      offset: number;
      sequence: number;
      flushed: number;
      records?: Buffer;
      commit?: number;
      replacesFrom?: number;
      flags?: number;
    }): Buffer => {
      const records = fields.records ?? Buffer.alloc(0);
      const bytes = header(
        [4, 'DLEF'],
        [1, 1],
        [1, fields.flags ?? 0],
        [2, 64],
        [8, 1],
        [4, fields.offset],
        [4, records.length],
        [8, fields.sequence],
        [8, fields.flushed],
        [8, fields.commit ?? 0],
        [8, fields.replacesFrom ?? 0],
        [4, checksum],
      );
      checksum = bytes.readUInt32LE(60);
      return Buffer.concat([bytes, records]);
    };
    const segment = header(
      [8, 'DLESEGM\n'],
      [1, 2],
      [1, 0],
      [2, 64],
      [4, 0],
      [8, 1],
      [8, 1],
      [4, 0],
      [4, 0],
      [16, Buffer.from(log.storeId, 'hex').toString('latin1')],
      [4, 0],
    );
    const appended = Buffer.concat([PUT, ...BATCH, OPAQUE].map(record));
    const replaced = record({ kind: 1, flags: 1, key: 'r', value: '', index: 3, term: 5 });
    const vote = record({ kind: 4, flags: 1, key: 'vote', value: 'x' });
    let offset = 64;
    const next = (fields: Omit<Parameters<typeof frame>[0], 'offset'>): Buffer => {
      const bytes = frame({ ...fields, offset });
      offset += bytes.length;
      return bytes;
    };
    const expected = Buffer.concat([
      segment,
      next({ sequence: 1, flushed: 0 }),
      next({ sequence: 2, flushed: 0 }),
      next({ sequence: 3, flushed: 2, records: appended }),
      next({ sequence: 4, flushed: 3, records: replaced, commit: 2, replacesFrom: 3 }),
      next({ sequence: 5, flushed: 3, records: vote, commit: 2 }),
      next({ sequence: 6, flushed: 5, commit: 2, flags: 1 }),
    ]);
    const content = Buffer.from(vfs.contentOf('/log/0000000000000001.segment'));
    expect(content.subarray(0, expected.length)).toEqual(expected);
    expect(content.length).toBe(4_096);
    expect(content.subarray(expected.length).every((byte) => byte === 0)).toBe(true);
    const copy = header(
      [8, 'DLEMARK\n'],
      [1, 1],
      [1, 0],
      [2, 64],
      [4, checksum],
      [8, 6],
      [8, 1],
      [8, 3],
      [16, Buffer.from(log.storeId, 'hex').toString('latin1')],
      [4, 0],
    );
    const mark = Buffer.concat([copy, Buffer.alloc(4_096 - 64), copy]);
    expect(Buffer.from(vfs.contentOf('/log/flushed'))).toEqual(mark);
  });

  it('has a hint file for each sealed segment', async () => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock: systemClock });
    const store = await LogStore.open(
      '/store',
      { segmentSize: 4_096, idleFlushMs: 60_000 },
      { vfs },
    );
    // The first three records fill the first segment. The fourth does not fit into the rest.
    await store.put('b', 'x'.repeat(1_000));
    await store.batch([
      { type: 'del', key: 'ab' },
      { type: 'put', key: 'c', value: 'y'.repeat(2_000) },
    ]);
    await store.put('b', 'z');
    await store.put('d', 'w'.repeat(1_000));
    await store.verify();
    const segment = Buffer.from(vfs.contentOf('/store/0000000000000001.segment'));
    const directory = Buffer.from(vfs.contentOf('/store/0000000000000001.directory'));
    const offsets = [
      // Segment header, two frames without records, and one frame for each write.
      64 + 64 + 64 + 64,
      64 + 64 + 64 + 64 + 1_040 + 64,
      64 + 64 + 64 + 64 + 1_040 + 64 + 40,
      64 + 64 + 64 + 64 + 1_040 + 64 + 40 + 2_040 + 64,
    ];
    const last = offsets[3]! - 64;
    const end = offsets[3]! + 40;
    const head = encode(
      [8, 'DLEKEYS\n'],
      [1, 2],
      [1, 0],
      [2, 128],
      [4, 8_192],
      [8, 1],
      [16, Buffer.from(store.log.storeId, 'hex').toString('latin1')],
      [8, segment.readUInt32LE(last + 24)],
      [4, segment.readUInt32LE(last + 60)],
      [4, crc32(segment.subarray(end))],
      [8, end],
      [8, segment.length],
      [8, 3],
      [8, 0],
      [8, 0],
      [8, 1],
      [8, 3],
      [4, 1],
      [4, 0],
      [4, 1],
    );
    // Each entry has the offset of its record, unless that is adjacent to the previous one. It has
    // length and kind, unless the record is a put without a value or equal to the previous one in
    // both.
    const place = (offset: number): Field => [3, offset / 8];
    const entries = Buffer.concat([
      encode([1, 1 + 16], place(offsets[1]!), [3, 1], [3, 0], [1, 2], [1, 0], [1, 2], [2, 'ab']),
      encode([1, 1 + 16], place(offsets[3]!), [3, 2], [3, 1], [1, 1], [1, 0], [1, 1], [1, 'b']),
      encode([1, 1 + 16], place(offsets[2]!), [3, 1], [3, 2_000], [1, 1], [1, 0], [1, 1], [1, 'c']),
    ]);
    const blocks = block({ segment: 1, count: 3, entries, unpacked: 3 * 20 });
    expect(directory).toEqual(Buffer.concat([head, encode([4, crc32(head)]), blocks]));
    await store.close();
  });
});

describe('compaction', () => {
  const COMPACTION = { automatic: false } as const;

  it('writes sorted tables with their hint files, and a manifest that names them', async () => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock: systemClock });
    // An idle frame would change the following bytes.
    const options = { segmentSize: 4_096, idleFlushMs: 60_000, compaction: COMPACTION };
    const store = await LogStore.open('/store', { ...options, compression: false }, { vfs });
    const storeId = Buffer.from(store.log.storeId, 'hex').toString('latin1');
    await store.put('c', 'old');
    await store.batch([
      { type: 'put', key: 'b', value: 'value of b' },
      { type: 'del', key: 'a' },
    ]);
    await store.put('c', 'new');
    await store.compact();
    await store.verify();
    const records = Buffer.concat([
      record({ kind: 1, flags: 0, key: 'b', value: 'value of b', index: 2 }),
      record({ kind: 1, flags: 1, key: 'c', value: 'new', index: 3 }),
    ]);
    // The log has segment 1, which was removed, and segment 2. The sorted table gets the next id.
    const sorted = header(
      [8, 'DLESORT\n'],
      [1, 1],
      [1, 0],
      [2, 64],
      [4, 0],
      [8, 3],
      [4, 1],
      [4, 2],
      [8, 1],
      [16, storeId],
      [4, 0],
    );
    const content = Buffer.from(vfs.contentOf('/store/0000000000000003.sorted'));
    expect(content).toEqual(Buffer.concat([sorted, records]));

    const entries = Buffer.concat([
      encode([1, 1 + 16], [3, 64 / 8], [3, 1], [3, 10], [1, 1], [1, 0], [1, 1], [1, 'b']),
      encode([1, 0 + 16], [3, 2], [3, 3], [1, 1], [1, 0], [1, 1], [1, 'c']),
    ]);
    const head = encode(
      [8, 'DLEKEYS\n'],
      [1, 2],
      [1, 1],
      [2, 128],
      [4, 8_192],
      [8, 3],
      [16, storeId],
      [8, 0],
      [4, 0],
      [4, 0],
      [8, content.length],
      [8, content.length],
      [8, 3],
      [8, 0],
      [8, 0],
      [8, 1],
      [8, 2],
      [4, 1],
      [4, 0],
      [4, 0],
    );
    expect(Buffer.from(vfs.contentOf('/store/0000000000000003.directory'))).toEqual(
      Buffer.concat([
        head,
        encode([4, crc32(head)]),
        block({ segment: 3, count: 2, entries, unpacked: 2 * 20 }),
      ]),
    );

    const successor = Buffer.from(vfs.contentOf('/store/0000000000000002.segment'));
    const [firstSequence, previousChecksum] = [
      Number(successor.readBigUInt64LE(24)),
      successor.readUInt32LE(32),
    ];
    const named = Buffer.concat([
      encode([8, 3], [8, content.length], [8, 1], [4, 1], [4, 0]),
      encode(
        [8, 1],
        [8, 1],
        [8, 1],
        [8, firstSequence - 1],
        [8, 3],
        [8, 0],
        [8, 0],
        [4, 0],
        [4, previousChecksum],
        // Header and five frames, three of which hold one or two records.
        [8, 64 + 5 * 64 + 40 + 48 + 40 + 40],
      ),
    ]);
    const manifest = header(
      [8, 'DLEMANI\n'],
      [1, 1],
      [1, 0],
      [2, 64],
      [4, 1],
      [4, 1],
      [4, 0],
      [16, storeId],
      [8, 4],
      // The delete. Only the newest record of a key in a segment is considered.
      [8, 1],
      [4, crc32(named)],
    );
    expect(Buffer.from(vfs.contentOf('/store/manifest'))).toEqual(Buffer.concat([manifest, named]));
    await store.close();
  });

  it('writes a compressed segment as two copies of a dictionary, and short records', async () => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock: systemClock });
    // Only such small segments have dictionaries of less than 4 KiB.
    const options = { compaction: COMPACTION, segmentSize: 8_192 };
    await using store = await LogStore.open('/store', options, { vfs });
    const value = 'The quick brown fox jumps over us';
    const keys = Array.from({ length: 32 }, (_, at) => `${10 + at}`);
    await store.batch(keys.map((key) => ({ type: 'put', key, value })));
    await store.put('z'.repeat(256), 'raw');
    await store.compact();
    const short = (payload: string, rest: Buffer, ...fields: readonly Field[]): Buffer => {
      const head = encode(...fields, [4, crc32(payload)]);
      const bytes = Buffer.concat([head, encode([2, crc32(head) & 0xffff]), rest]);
      return Buffer.concat([bytes, Buffer.alloc(-bytes.length & 7)]);
    };
    const copy = short(value, Buffer.from(value), [1, 0x80], [1, 0], [2, 33]);
    // A match of 4 + 15 + 9 bytes at the distance 33, and the last five bytes as literals.
    const lz4 = encode([1, 0x0f], [2, 33], [1, 9], [1, 0x50], [5, value.slice(-5)]);
    const records = keys.map((key) => {
      const rest = Buffer.concat([Buffer.from(key), lz4]);
      return short(key + value, rest, [1, 0x99], [1, 2], [2, 33], [1, 24 / 8], [1, 1]);
    });
    const last = `${'z'.repeat(256)}raw`;
    records.push(short(last, Buffer.from(last), [1, 0xa9], [2, 256], [3, 3], [1, 2]));
    const [content, hintFile, manifest] = ['3.sorted', '3.directory', 'manifest'].map((end) =>
      Buffer.from(vfs.contentOf(vfs.paths.find((path) => path.endsWith(end))!)),
    ) as [Buffer, Buffer, Buffer];
    expect(content.subarray(64)).toEqual(Buffer.concat([copy, copy, ...records]));
    expect([content[8], content.readUInt32LE(28)]).toEqual([2, 33]);
    const sizes = [hintFile.readUInt32LE(40), hintFile.readUInt32LE(88)];
    expect([hintFile[9], ...sizes]).toEqual([3, 2 * 48, 32 * 72 + 296]);
    const first = encode(
      [1, 1 + 16 + 64],
      [3, 20],
      [3, 0],
      [3, 33],
      [1, 1],
      [1, 3],
      [1, 0],
      [1, 2],
    );
    expect(hintFile.subarray(168, 168 + first.length)).toEqual(first);
    expect([manifest[8], manifest.readUInt32LE(64 + 28)]).toEqual([4, 1]);
  });
});

describe('a clear', () => {
  it('is the first entry of a segment whose header says so', async () => {
    const vfs = new MemVfs({ random: new SeededRandom(1), clock: systemClock });
    const options = { segmentSize: 4_096, idleFlushMs: 60_000 };
    const store = await LogStore.open('/store', options, { vfs });
    await Promise.all(['a', 'b', 'c', 'd'].map((key) => store.put(key, '')));
    await store.clear({ gte: 'a', lte: 'c' });
    const segment = Buffer.from(vfs.contentOf('/store/0000000000000002.segment'));
    expect(segment[8]).toBe(3);
    const cleared = record({ kind: 5, flags: 1, key: 'a', value: 'c\0', index: 5 });
    const offset = 3 * 64;
    expect(segment.subarray(offset, offset + cleared.length)).toEqual(cleared);
    await store.close();
  });

  it('is in the manifest once compaction has removed its segment', () => {
    const storeId = '0123456789abcdef0123456789abcdef';
    const clears = [
      { index: 7, segment: 2, from: toBytes('a'), to: toBytes('c') },
      { index: 9, segment: 4, from: toBytes('x'), to: undefined },
    ];
    const manifest = { storeId, nextId: 6, dropped: 3, sorted: [], gaps: [], clears };
    const content = encode(
      ...([
        [8, 7],
        [8, 2],
        [2, 1],
        [2, 1],
        [1, 'a'],
        [1, 'c'],
      ] as Field[]),
      ...([
        [8, 9],
        [8, 4],
        [2, 1],
        [2, 0],
        [1, 'x'],
      ] as Field[]),
    );
    const head = header(
      [8, 'DLEMANI\n'],
      [1, 3],
      [1, 0],
      [2, 64],
      [4, 0],
      [4, 0],
      [4, 2],
      [16, Buffer.from(storeId, 'hex').toString('latin1')],
      [8, 6],
      [8, 3],
      [4, crc32(content)],
    );
    const bytes = encodeManifest(manifest);
    expect(Buffer.from(bytes)).toEqual(Buffer.concat([head, content]));
    expect(decodeManifest(bytes, { name: 'manifest', offset: 0 })).toEqual(manifest);
  });
});
