const SAVE_AS_CSV = 'save it as CSV';
const unpack = (program: string) => `unpack it: ${program} FILE | … load -`;

/**
 * Binary files that users often mistake for tables: their first bytes, their name, and what to do.
 */
const KINDS: readonly (readonly [start: string, name: string, advice: string])[] = [
  ['\x1f\x8b', 'a gzip file', unpack('zcat')],
  ['BZh', 'a bzip2 file', unpack('bzcat')],
  ['\xfd7zXZ\0', 'an xz file', unpack('xzcat')],
  ['\x28\xb5\x2f\xfd', 'a zstd file', unpack('zstdcat')],
  ['7z\xbc\xaf\x27\x1c', 'a 7z archive', 'unpack it first'],
  ['\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1', 'an Excel workbook', SAVE_AS_CSV],
  ['SQLite format 3\0', 'an SQLite database', 'export a table: sqlite3 -csv FILE "SELECT …"'],
  ['PAR1', 'a Parquet file', SAVE_AS_CSV],
  ['PGDMP', 'a Postgres archive', 'export a table with \\copy … csv'],
  ['REDIS0', 'a Redis snapshot', 'export its keys and values as JSON lines'],
  ['%PDF-', 'a PDF document', 'load the data that it was made of'],
];

/**
 * Explains which binary format a file has, from its first bytes, and what to do. Returns undefined
 * if it may be text.
 */
export function binaryKind(start: Uint8Array): string | undefined {
  const head = Buffer.from(start.subarray(0, 4_096)).toString('latin1');
  if (head.startsWith('PK\x03\x04')) return `this is ${packedKind(head)}`;
  const kind = KINDS.find(([magic]) => head.startsWith(magic));
  return kind && `this is ${kind[1]}, not a text file; ${kind[2]}`;
}

function packedKind(head: string): string {
  if (head.includes('opendocument'))
    return `a LibreOffice document, not a text file; ${SAVE_AS_CSV}`;
  if (/\[Content_Types\]|xl\/|docProps/.test(head)) {
    return `an Excel workbook, not a text file; ${SAVE_AS_CSV}`;
  }
  return `a zip archive, not a text file; ${unpack('unzip -p')}`;
}
