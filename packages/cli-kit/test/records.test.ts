import { toBytes } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type ReadOptions, readRecords } from '../src/index.js';
import { type FormatName, writerFor } from '../src/records/formats.js';
import { MAX_LINE_BYTES } from '../src/records/lines.js';
import type { Pair } from '../src/records/record-format.js';

/** Random bytes with many characters that have a special meaning in the formats. */
const special = fc.constantFrom(
  ...Buffer.from('\0\t\n\r "\\:,;xtnrCkeyvalu\x7f\x80'),
  0xef,
  0xbb,
  0xbf,
);
const anyBytes = fc
  .array(fc.oneof(special, fc.nat(255)), { maxLength: 30 })
  .map((list) => Uint8Array.from(list));
const pieces = fc.constantFrom(
  'C:\t',
  'C:\\temp',
  '\\\\',
  '"',
  'key',
  'value',
  'VALUE ',
  '{',
  '[1]',
  '{"a":1}',
  'sep=',
  ',',
  ';',
  '\ufeff',
  'a',
  '\n',
);
const text = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.array(pieces, { maxLength: 5 }).map((parts) => parts.join('')),
);
const pairs = (content: fc.Arbitrary<Uint8Array>) =>
  fc
    .uniqueArray(fc.record({ key: content, value: content }), {
      selector: ({ key }) => Buffer.from(key).toString('latin1'),
    })
    .map((list) => list.sort((a, b) => Buffer.compare(a.key, b.key)));

interface Read {
  readonly records: { key: string; value: string; line: number; expiresAt?: number | undefined }[];
  readonly notes: string[];
  readonly failure: unknown;
}

/**
 * Returns the records and the error of a file that is read in pieces of `pieceBytes`, optionally
 * from a pipe.
 */
async function read(
  file: string | Uint8Array,
  {
    path = '-',
    pieceBytes = 1_000_000,
    ...options
  }: Partial<ReadOptions> & { pieceBytes?: number } = {},
): Promise<Read> {
  const bytes = Buffer.from(toBytes(file));
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
  }
  const input = { chunks: chunks(), totalBytes: bytes.length, doneBytes: 0 };
  const found: Read = { records: [], notes: [], failure: undefined };
  const defaults = { format: undefined, delimiter: undefined, header: undefined } as const;
  const note = (one: string) => found.notes.push(one);
  const all = { ...defaults, cells: 'plain', fromLine: 1, note, path, ...options } as const;
  try {
    for await (const portion of readRecords(input, all)) {
      for (const { key, value, ...rest } of portion) {
        found.records.push({ key: `${Buffer.from(key)}`, value: `${Buffer.from(value)}`, ...rest });
      }
    }
  } catch (failure) {
    return { ...found, failure };
  }
  return found;
}

/** Returns the records of a valid file as `key=value`. */
async function recordsOf(file: string | Uint8Array, options = {}): Promise<string[]> {
  const { records, failure } = await read(file, options);
  if (failure !== undefined) throw failure;
  return records.map(({ key, value }) => `${key}=${value}`);
}

function write(format: FormatName, records: readonly Pair[]): Buffer {
  const { begin, between, end, format: formatOne } = writerFor(format, undefined, format);
  const parts = records.flatMap((pair, at) => [toBytes(at === 0 ? '' : between), formatOne(pair)]);
  return Buffer.concat([toBytes(begin), ...parts, toBytes(end)]);
}

const hex = ({ key, value }: Pair) => [key, value].map((one) => Buffer.from(one).toString('hex'));

describe.each(['tsv', 'csv', 'json', 'jsonl'] as const)('%s', (format) => {
  const content = fc.oneof(
    text.map(toBytes).filter((bytes) => format !== 'csv' || !bytes.includes(0)),
    format === 'csv' ? fc.constant(toBytes('key')) : anyBytes,
  );

  it('reads back the written records from the content alone, however it is split', async () => {
    const options = { numRuns: 300 };
    const pieceBytes = fc.integer({ min: 1, max: 40 });
    const paths = fc.constantFrom(`dump.${format}`, '-');
    const property = fc.property(pairs(content), pieceBytes, paths, async (...given) => {
      const [records, bytes, path] = given;
      const file = write(format, records);
      async function* chunks() {
        for (let at = 0; at < file.length; at += bytes) yield file.subarray(at, at + bytes);
      }
      const input = { chunks: chunks(), totalBytes: file.length, doneBytes: 0 };
      const found: string[][] = [];
      const how = { format: undefined, delimiter: undefined, header: undefined, fromLine: 1 };
      for await (const portion of readRecords(input, { ...how, path, cells: 'plain', note() {} })) {
        found.push(...[...portion].map(hex));
      }
      expect(found).toEqual(records.map(hex));
    });
    await fc.assert(property, options);
  });

  it('keeps text readable', () => {
    const line = write(format, [{ key: toBytes('Zürich'), value: toBytes('東京') }]).toString();
    expect(line).toContain('Zürich');
    expect(line).toContain('東京');
  });
});

describe('a file of records', () => {
  const tsv = 'Bern\t3000\nZürich\t8001\n';
  const jsonl = '{"key":"Bern","value":"3000"}\n{"key":"Zürich","value":"8001"}\n';
  const both = ['Bern=3000', 'Zürich=8001'];
  const utf16 = Buffer.from(`\ufeff${tsv}`, 'utf16le');

  it.each([
    ['UTF-16 with a mark', utf16],
    ['UTF-16 in the other order', Buffer.from(utf16).swap16()],
    ['UTF-8 with a mark', `\ufeff${tsv}`],
    ['files that were joined, with a mark within', tsv.replace('Z', '\ufeffZ')],
    ['lines that end as on Windows', tsv.replaceAll('\n', '\r\n')],
    ['lines that end in a carriage return', tsv.replaceAll('\n', '\r')],
    ['blank lines', `\n \n${tsv.replaceAll('\n', '\n\r\n  \n')}   `],
    ['rows that a spreadsheet leaves empty', `${tsv}\t\n\t\t\n`],
    ['columns that are empty', tsv.replaceAll('\n', '\t\t\n')],
    ['no line end behind the last line', tsv.trimEnd()],
    ['names of columns', `KEY\tValue\n${tsv}`],
    ['a title above the names', `Swiss cities\n\nkey\tvalue\n${tsv}`],
    ['names again where files were joined', `key\tvalue\n${tsv}key\tvalue\n`],
    ['commas', 'Bern,3000\nZürich,"8001"\n'],
    ['commas and spaces', 'key, value\nBern, 3000\nZürich, "8001"\n'],
    ['commas and spaces, but none before quotes', 'key, value\nBern,"3000"\nZürich, 8001\n'],
    ['semicolons and a title', 'Cities;\nkey;value\r\nBern;3000\r\n;\r\nZürich;8001'],
    ['a line that names the delimiter', 'sep=;\r\nBern;3000\r\nZürich;8001\r\n'],
    ['JSON lines', jsonl],
    ['JSON lines as on Windows, and blank ones', jsonl.replaceAll('\n', '\r\n\r\n')],
    ['JSON over many lines', jsonl.replaceAll(/[{,:}]/g, '$&\n  ')],
    ['a list', `[${jsonl.trim().replace('\n', ',')}]`],
    ['lists that were joined', `\ufeff[${jsonl.replace('\n', ']\n\ufeff[')}]`],
    ['an object of keys', '{"Bern": 3000, "Zürich": "8001"}'],
    ['names in capitals', jsonl.replaceAll('"key"', '"Key"').replaceAll('"value"', '"Value"')],
  ])('is accepted: %s', async (_, file) => {
    for (const pieceBytes of [1, 7, 1_000_000]) {
      expect(await recordsOf(file, { pieceBytes })).toEqual(both);
    }
  });

  it('is read by its content if the file name clearly is wrong', async () => {
    expect(await recordsOf(jsonl, { path: 'a.tsv' })).toEqual(both);
    expect(await recordsOf(jsonl, { path: 'a.csv' })).toEqual(both);
    expect(await recordsOf(tsv, { path: 'a.jsonl' })).toEqual(both);
    expect(await recordsOf(tsv, { path: 'a.csv' })).toEqual(both);
    expect(await recordsOf('{"a"\t1\n', { path: 'a.tsv' })).toEqual(['{"a"=1']);
  });

  it.each(['Name,City\nAnna,Bern\n', 'Name\tCity\nAnna\tBern\n'])(
    'may begin with names of columns that it stores, and says how to leave them out: %j',
    async (file) => {
      const notes = [
        'line 1 is read as a record: if it names the columns, add --header yes, ' +
          'and delete the key "Name"',
      ];
      const found = await read(file);
      expect(found).toMatchObject({ notes, records: [{ key: 'Name' }, { key: 'Anna' }] });
      expect(await read(file, { header: false })).toMatchObject({ notes: [] });
      expect(await read(file, { fromLine: 2 })).toMatchObject({ notes: [] });
      expect(await read('Bern,3000\nBasel,4000\n')).toMatchObject({ notes: [] });
    },
  );

  it('is reported if it is empty', async () => {
    expect(await read(' \r\n', { path: 'a.tsv' })).toMatchObject({ notes: ['a.tsv is empty'] });
    expect(await recordsOf('[]')).toEqual([]);
  });

  it.each([
    ['Latin-1', Buffer.from('Bern\t1\nZ\xfcrich\t2\n', 'latin1'), /^line 2: not UTF-8.*iconv/],
    ['UTF-16 without a mark', utf16.subarray(2), /^line 1: .*UTF-16 without a byte order mark/],
    [
      'the same with an umlaut first',
      Buffer.from('ü\t1\n', 'utf16le'),
      /^line 1: .*UTF-16 without/,
    ],
    ['UTF-16 that is cut off', utf16.subarray(0, -1), /^line 2: invalid UTF-16/],
    ['UTF-8 that is cut off', Buffer.from('a\t\ufffd\nb\tü').subarray(0, -1), /^line 2: not UTF-8/],
    ['UTF-32', Buffer.from('\xff\xfe\0\0a\0\0\0', 'latin1'), /UTF-32/],
    ['gzip', Buffer.from('\x1f\x8b\x08\0\0', 'latin1'), /gzip/],
    ['a workbook', Buffer.from('PK\x03\x04..[Content_Types].xml'), /Excel/],
    ['a database', Buffer.from('SQLite format 3\0'), /SQLite/],
    ['a byte 0', 'a\t1\nb\t\0\n', /^line 2: a NUL byte/],
    ['a code block', '```\na\t1\n```\n', /^line 1: .*Markdown/],
    ['prose', 'hello\nworld\n', /neither JSON, nor/],
    ['prose with commas', 'Hello, world\nThis, too\n', /neither JSON, nor/],
    ['cells in quotes', 'a\t1\nb\t"2"\n', /^line 2: a cell in quotes: --format csv/],
    ['a path', 'a\tC:\\temp\n', /^line 1: a path.*--raw/],
    ['a path of a server', 'a\t\\\\nas\\team\n', /^line 1: a path.*--raw/],
    ['a backslash', 'a\tC:\\Users\n', /^line 1: \\U is not an escape.*--raw/],
    ['three columns', 'a\tb\tc\n', /^line 1: more than one tab/],
    ['one column', 'a\tb\nc\n', /^line 2: no tab/],
    ['a cell without a key', 'a\tb\n\tc\n', /^line 2: no key/],
    ['a value without its key', 'Value\tKey\nb\t\n', /^line 2: no key after/],
    ['a value of CSV without its key', 'value,key\n"""",\n', /^line 2: no key;/],
    ['a value of CSV alone', 'value,key\n1,a\n2\n', /^line 3: no key: no ","/],
    ['two delimiters', 'a;1,5\nb;2,5\n', /add --delimiter/],
    ['three columns of CSV', 'a,b\nc,d,e\n', /^line 2: 3 columns/],
    ['one column of CSV', 'a,"b\nb"\nc\n', /^line 3: no value/],
    ['quotes that do not end', 'a,b\nc,"d\n', /^line 2: a quoted cell/],
    ['JSON that is cut off', '[{"key":"a","value":"b"},\n{"key":"c"', /^line 2: .*cut off/],
    ['a list that is cut off', '[{"key":"a","value":"b"},\n', /^line 2: .*cut off/],
    ['a line that is cut off', '{"key":"a","value"\n{"key":"b","value":""}', /^line 1: not JSON/],
    ['lines of other objects', '{"id":1,"name":"a"}\n{"id":2,"name":"b"}', /unknown field "id"/],
    ['a field that would be lost', '{"key":"a","value":"b","ttl":1}', /unknown field "ttl"/],
    ['null', '{"key":"a","value":null}', /^line 1: value is null/],
    ['no value', '{"key":"a"}', /value is missing/],
    ['base64 that is none', '{"key":{"base64":"*"},"value":""}', /key is not base64/],
    ['base64 without padding', '{"key":{"base64":"aGk"},"value":""}', /key is not base64/],
    ['half a surrogate pair', '{"key":"\\ud800","value":""}', /half a surrogate pair/],
    ['deep nesting', `{"a":${'['.repeat(9_999)}1${']'.repeat(9_999)}}`, /^line 1: nested deeper/],
    ['a long key', `a\t1\n${'k'.repeat(4_097)}\t2`, /^line 2: the key has 4097 bytes/],
    ['a long key of JSON', `{"key":"${'k'.repeat(4_097)}","value":""}`, /^line 1: the key has/],
  ])('is refused with the cause, and yields no record: %s', async (_, file, message) => {
    const { records, failure } = await read(file);
    expect(failure).toMatchObject({ message: expect.stringMatching(message) });
    expect(records).toEqual([]);
  });

  it('with an error in the middle yields the records before it, and the line number', async () => {
    const good = Array.from({ length: 50_000 }, (_, n) => `key ${n}\tvalue\n`).join('');
    const { records, failure } = await read(`${good}bad\n`, { pieceBytes: 65_536 });
    expect(records).toHaveLength(50_000);
    expect(failure).toMatchObject({ message: expect.stringMatching(/^line 50001: no tab/) });
    const rest = await recordsOf(good, { fromLine: 50_000, pieceBytes: 65_536 });
    expect(rest).toEqual(['key 49999=value']);
  });

  it.each([
    ['a column too many', 'a,b,c\n', /^line 50002: 3 columns/],
    ['quotes that do not end', 'a,"b\n', /^line 50002: a quoted cell/],
    ['quotes within a cell', 'a"b",c\n', /^line 50002: invalid CSV/],
  ])(
    'of CSV with an error in the middle yields the records before it: %s',
    async (_, bad, message) => {
      const good = Array.from({ length: 50_000 }, (_, n) => `key ${n},"a ""value"""\r\n`).join('');
      const file = `key,value\r\n${good}${bad}`;
      const { records, failure } = await read(file, { pieceBytes: 65_536 });
      expect(failure).toMatchObject({ message: expect.stringMatching(message) });
      expect(records).toHaveLength(50_000);
      expect(records.at(-1)).toEqual({ key: 'key 49999', value: 'a "value"', line: 50_001 });
    },
  );

  it('with an endless line is refused before it fills the memory', async () => {
    const { failure } = await read(Buffer.alloc(MAX_LINE_BYTES + 1_000_000, 0x61), {
      format: 'tsv',
    });
    expect(failure).toMatchObject({ message: expect.stringMatching(/^line 1: longer than/) });
  });
});

describe('a table whose header names the value first', () => {
  it.each<[string, string, Partial<ReadOptions>?]>([
    ['commas', 'value,key\n1,a\n,b\n'],
    ['tabs', 'Value\tKey\n1\ta\n\tb\n'],
    ['a spreadsheet', '\ufeffsep=;\r\nTitle;\r\n"VALUE";"KEY";\r\n"1";a;\r\n;;\r\n;b;\r\n'],
    ['spaces', 'value, key\n1, a\n, b\n'],
    ['joined files', 'value,key\n1,a\nvalue,key\n,b\n'],
    ['--header yes', 'value,key\n1,a\n,b\n', { header: true }],
    ['--delimiter', 'value|key\n1|a\n|b\n', { delimiter: '|' }],
    ['--raw', 'value\tkey\n1\ta\n\tb\n', { cells: 'raw' }],
  ])('is read by the names of its columns: %s', async (_, file, options) => {
    expect(await recordsOf(file, options)).toEqual(['a=1', 'b=']);
  });

  it('keeps its order when a load is continued', async () => {
    expect(await recordsOf('value,key\n1,a\n2,b\n', { fromLine: 3 })).toEqual(['b=2']);
  });

  it('may have an empty key, an expiry, and tabs in a raw value', async () => {
    const { records } = await read('value,key\n"x,""y","",expiresAt=5\n');
    expect(records).toEqual([{ key: '', value: 'x,"y', expiresAt: 5, line: 2 }]);
    expect(await recordsOf('value\tkey\n1\t2\ta\n', { cells: 'raw' })).toEqual(['a=1\t2']);
  });

  it('is an ordinary table with --header no', async () => {
    expect(await recordsOf('value,key\n1,a\n', { header: false })).toEqual(['value=key', '1=a']);
  });
});

describe('flags', () => {
  it('decide ambiguous cases', async () => {
    const row = 'a\tC:\\temp\n"b"\t1\t2\n';
    expect(await recordsOf(row, { cells: 'raw' })).toEqual(['a=C:\\temp', '"b"=1\t2']);
    expect(await recordsOf('"b"\tC:\\temp\n', { cells: 'escaped' })).toEqual(['"b"=C:\temp']);
    expect(await recordsOf('a\t"1"\n', { format: 'csv' })).toEqual(['a=1']);
    expect(await recordsOf('a;1,5\n', { delimiter: ';' })).toEqual(['a=1,5']);
    expect(await recordsOf('key\tvalue\n', { header: false })).toEqual(['key=value']);
    expect(await recordsOf('city\tzip\nBern\t3000\n', { header: true })).toEqual(['Bern=3000']);
  });

  it.each(['latin1', 'utf16le'] as const)('do not let %s pass as raw text', async (encoding) => {
    const { records, failure } = await read(Buffer.from('Zürich\t1\n', encoding), { cells: 'raw' });
    expect(failure).toMatchObject({ message: expect.stringMatching(/^line 1: .*iconv/) });
    expect(records).toEqual([]);
  });

  it('for another format are refused', async () => {
    const { failure } = await read('{"key":"a","value":"b"}', { delimiter: ';' });
    expect(failure).toMatchObject({ name: 'UsageError' });
  });
});

describe('JSON', () => {
  it('keeps the text of values that are not strings, with all digits', async () => {
    const values = ['12345678901234567890', '1.0', 'true', '{"a":[1,"b c\\n"]}', '-1e400'];
    const members = values.map((value, at) => `"${at}": ${value.replace('[', '[\n  ')}`);
    const expected = values.map((value, at) => `${at}=${value}`);
    expect(await recordsOf(`{${members.join(',\n')}}`)).toEqual(expected);
  });

  it('returns a repeated key twice, in order', async () => {
    expect(await recordsOf('{"b":"1","a":"2","b":"3"}')).toEqual(['b=1', 'a=2', 'b=3']);
  });
});

it('records of a pipe are available before it ends', async () => {
  async function* chunks() {
    yield Buffer.from('a\t1\nb');
    await new Promise(() => {});
  }
  const input = { chunks: chunks(), totalBytes: undefined, doneBytes: 0 };
  const options = { format: undefined, delimiter: undefined, header: undefined, fromLine: 1 };
  const portions = readRecords(input, { ...options, path: '-', cells: 'plain', note() {} });
  expect([...(await portions.next()).value!]).toHaveLength(1);
});

it('binary data in CSV is refused with an explanation', () => {
  const binary = { key: toBytes('logo'), value: Uint8Array.of(0xff) };
  expect(() => write('csv', [binary])).toThrow(/value of "logo" is not text/);
});

describe('a table with more than two columns', () => {
  const members =
    'E-Mail,Name,Joined\nzoe@example.ch,"Müller, Zoé",2024-03-01\n,,\nan@example.ch,An,\n';
  const expected = [
    'zoe@example.ch={"Name":"Müller, Zoé","Joined":"2024-03-01"}',
    'an@example.ch={"Name":"An","Joined":""}',
  ];

  it('is refused with one message that says how to load it', async () => {
    const { notes, failure } = await read(members);
    expect(notes).toEqual([]);
    expect(failure).toMatchObject({
      message: expect.stringMatching(/^line 1: 3 columns; expected 2.*--key COLUMN/),
    });
  });

  it('is loaded with the column of the keys, and the others as JSON', async () => {
    const keyColumn = 'E-Mail';
    expect(await recordsOf(members, { keyColumn })).toEqual(expected);
    expect(await recordsOf(`\ufeff${members}${members}`, { keyColumn })).toHaveLength(4);
    const tabs = 'Id\tE-Mail\n7\tzoe@example.ch\n';
    expect(await recordsOf(tabs, { keyColumn })).toEqual(['zoe@example.ch={"Id":"7"}']);
    expect(await recordsOf('value;key\n1;a\n', { keyColumn: 'key' })).toEqual(['a={"value":"1"}']);
  });

  it('is refused in the same way with tabs and in JSON', async () => {
    for (const file of ['a\tb\tc\n', '[{"id":7,"name":"Zoé"}]']) {
      const { failure } = await read(file);
      expect(failure).toMatchObject({
        message: expect.stringMatching(/^line 1: .*--key (?:COLUMN|FIELD)/),
      });
    }
  });

  it.each(['ID,n\n7,a\n', ' Id ;n\n7;a\n', 'Members,\n,\nID,n\n7,a\n', '{"ID":7,"n":"a"}'])(
    'finds the column in another case, and below a title: %j',
    async (file) => expect(await recordsOf(file, { keyColumn: 'id' })).toEqual(['7={"n":"a"}']),
  );

  it.each([
    ['id,n\n7,1\n8,2\nTotal,3\n', 'id', ['line 4 is read as a record: if it is a total']],
    ['Stock 2026\nid,n\n7,1\n', 'id', ['the text above line 2 is taken for a title']],
    ['Stock 2026,\n7,1\nSumme:,1\n', undefined, ['if it is a title', 'delete the key "Summe:"']],
    ['total,1\n7,\n8,1\n', undefined, []],
  ])('stores no title and no total without a word: %j', async (file, keyColumn, expected) => {
    const notes: string[] = [];
    await recordsOf(file, { keyColumn, note: (text: string) => void notes.push(text) });
    expect(notes).toEqual(expected.map((text) => expect.stringContaining(text)));
  });

  it.each(['id', undefined])(
    'is refused in a code block of Markdown: --key %s',
    async (keyColumn) => {
      const names = keyColumn === undefined ? 'key,value' : 'id,n';
      const { records, failure } = await read(`\`\`\`csv\n${names}\n7,1\n\`\`\`\n`, { keyColumn });
      expect(failure).toMatchObject({ message: expect.stringMatching(/^line 4: .*Markdown/) });
      expect(records).toEqual([]);
    },
  );

  it('can be a list of objects', async () => {
    const one = '{ "id": 7, "Name": "Müller, Zoé",\n "tags": [1.50, "a b"] }';
    const other = '{"tags":null,"id":"x"}';
    const expected = ['7={"Name":"Müller, Zoé","tags":[1.50,"a b"]}', 'x={"tags":null}'];
    for (const file of [`[${one}, ${other}]`, `\ufeff${one}\n${other}\n`]) {
      expect(await recordsOf(file, { keyColumn: 'id' })).toEqual(expected);
    }
    expect(await recordsOf(other, { keyColumn: 'id' })).toEqual(expected.slice(1));
  });

  it.each([
    ['id', '{"ID":7,"Id":8}', /^line 1: the field "id" is missing/],
    ['id', '{"id":null}', /^line 1: key is null/],
    ['id', '[{"id":1,"a":x}]', /^line 1: not JSON/],
    ['email', members, /^line 1: no column has the name "email"; the columns are "E-Mail", "Name"/],
    ['a', 'a,b,b\n1,2,3\n', /^line 1: two columns have the name "b"/],
    ['a', 'a,b\n1,2\n,3\n', /^line 3: the column "a" is empty/],
    ['a', 'a,b\n1,2,3\n', /^line 2: cell 3 is in a column without a name/],
  ])('is refused if the keys cannot be found: %s in %j', async (keyColumn, file, message) => {
    const { records, failure } = await read(file, { keyColumn });
    expect(failure).toMatchObject({ message: expect.stringMatching(message) });
    expect(records).toEqual([]);
  });
});

it.each(['"key","value"\r\n"bern","Aare"\r\n', 'key,value\nbern,"Aare"\n', '"bern",Aare\n'])(
  'a byte order mark before quotes is accepted: %j',
  async (file) => {
    for (const pieceBytes of [1, 5, 1_000]) {
      expect(await recordsOf(`\ufeff${file}`, { pieceBytes })).toEqual(['bern=Aare']);
    }
  },
);

it.each(['tsv', 'csv', 'json', 'jsonl'] as const)('%s keeps the expiry', async (format) => {
  const expiresAt = 1_800_000_000_000;
  const written = [
    { key: toBytes('a'), value: toBytes('expiresAt=5'), expiresAt },
    { key: toBytes('b'), value: toBytes('expiresAt=5') },
    { key: toBytes('c'), value: toBytes(''), expiresAt },
  ];
  const { records, failure } = await read(write(format, written));
  expect(failure).toBeUndefined();
  expect(records.map((record) => [record.key, record.value, record.expiresAt])).toEqual([
    ['a', 'expiresAt=5', expiresAt],
    ['b', 'expiresAt=5', undefined],
    ['c', '', expiresAt],
  ]);
});
