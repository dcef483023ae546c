/**
 * Reads Redis collections for the console. Through `Client`, such a key has only a label as its
 * value.
 */
import { isDleError } from '@dle/common';
import type { CollectionType, MembersView } from '@dle/console/internal';
import type { KeyReader, Reply, Words } from './key-reader.js';
import { cellOf, hexIn, invalid, type Query } from './query.js';

const ROWS_PER_PAGE = 100;
/** A page gets no further members once it has this many bytes. */
const PAGE_BYTES: number = 1024 * 1024;
/** So many fields of an entry of a stream have cells of their own. The others share the last cell. */
const MAX_FIELDS = 20;

interface Page {
  readonly rows: readonly (readonly Buffer[])[];
  readonly next: string | undefined;
}

interface Kind {
  readonly length: string;
  /** Returns the command that reads a page. `from` is empty for the first page. */
  readonly command: (key: Buffer, from: string, count: number) => Words;
  readonly page: (reply: readonly Reply[], from: string, count: number) => Page;
}

const KINDS: Readonly<Record<CollectionType, Kind>> = {
  hash: scanned('HLEN', 'HSCAN', 2),
  set: scanned('SCARD', 'SSCAN', 1),
  list: ranked('LLEN', 'LRANGE'),
  zset: ranked('ZCARD', 'ZRANGE', 'WITHSCORES'),
  stream: {
    length: 'XLEN',
    command: (key, from, count) => [
      'XRANGE',
      key,
      from ? `(${from}` : '-',
      '+',
      'COUNT',
      `${count}`,
    ],
    page: (reply, _, count) => {
      const entries = reply as readonly [Buffer, Buffer[]][];
      const rows = entries.map(([id, fields]) => [id, ...cellsOfFields(fields)]);
      return { rows, next: rows.length < count ? undefined : `${rows.at(-1)![0]}` };
    },
  },
};

function cellsOfFields(fields: readonly Buffer[]): readonly Buffer[] {
  if (fields.length <= 2 * MAX_FIELDS) return fields;
  const [colon, lineEnd] = [Buffer.from(': '), Buffer.from('\n')];
  const rest = fields.slice(2 * MAX_FIELDS).flatMap((one, at) => [one, at % 2 ? lineEnd : colon]);
  return [...fields.slice(0, 2 * MAX_FIELDS), Buffer.concat(rest.slice(0, -1))];
}

function scanned(length: string, name: string, width: number): Kind {
  return {
    length,
    command: (key, from, count) => [name, key, from || '0', 'COUNT', `${count}`],
    page: ([cursor, cells]) => ({
      rows: rowsOf(cells as Buffer[], width),
      next: `${cursor}` === '0' ? undefined : `${cursor}`,
    }),
  };
}

/** Describes a type that is paged by rank. The first cell of each row is its rank. */
function ranked(length: string, name: string, ...options: string[]): Kind {
  return {
    length,
    command: (key, from, count) => [name, key, from || '0', `${+from + count - 1}`, ...options],
    page: (cells, from, count) => {
      const members = rowsOf(cells as Buffer[], 1 + options.length);
      const rows = members.map((row, at) => [Buffer.from(`${+from + at}`), ...row]);
      return { rows, next: rows.length < count ? undefined : `${+from + count}` };
    },
  };
}

function rowsOf(cells: readonly Buffer[], width: number): Buffer[][] {
  const length = cells.length / width;
  return Array.from({ length }, (_, at) => cells.slice(at * width, (at + 1) * width));
}

/**
 * Returns the type of a collection. Returns undefined for a string, and for a key that does not
 * exist.
 */
export async function collectionType(
  { redis }: KeyReader,
  key: Uint8Array,
): Promise<CollectionType | undefined> {
  const type = `${await redis([['TYPE', key]])}`;
  return Object.hasOwn(KINDS, type) ? (type as CollectionType) : undefined;
}

/** Returns the page of the collection `key` that begins at `from`. */
export async function listMembers(reader: KeyReader, query: Query): Promise<MembersView> {
  const { length, rows, next } = await readPage(reader, query);
  return { length, rows: rows.map((row) => row.map((cell) => cellOf(cell))), next };
}

/** Returns all of the cell in `row` and `column` of that page. */
export async function readMember(reader: KeyReader, query: Query): Promise<Uint8Array> {
  const { rows } = await readPage(reader, query);
  const cell = rows[Number(query.get('row'))]?.[Number(query.get('column'))];
  if (cell === undefined) throw invalid('the collection has changed');
  return cell;
}

async function readPage(reader: KeyReader, query: Query): Promise<Page & { length: number }> {
  const key = hexIn(query, 'key');
  const from = query.get('from') ?? '';
  if (!/^(?:\d{1,40}(?:-\d{1,20})?)?$/.test(from)) throw invalid('from is not the start of a page');
  const type = await collectionType(reader, key);
  if (type === undefined) return { length: 0, rows: [], next: undefined };
  const kind = KINDS[type];
  const read = async (start: string, count: number): Promise<Page> => {
    const [reply] = await reader.redis([kind.command(key, start, count)]);
    return kind.page(reply as Reply[], start, count);
  };
  const rows: (readonly Buffer[])[] = [];
  let next: string | undefined = from;
  // Members can have megabytes, so each step reads at most as many as all steps before it.
  for (let bytes = 0; next !== undefined && rows.length < ROWS_PER_PAGE && bytes < PAGE_BYTES;) {
    const start: string = next;
    const count = Math.min(rows.length || 1, ROWS_PER_PAGE - rows.length);
    const page: Page = await read(start, count).catch((thrown: unknown) =>
      isDleError(thrown, 'DLE_LIMIT') ? read(start, 1) : Promise.reject(thrown),
    );
    for (const row of page.rows) {
      for (const cell of row) bytes += cell.length;
      rows.push(row);
    }
    next = page.next;
  }
  const length = Number(await reader.redis([[kind.length, key]]));
  if (next === undefined || rows.length >= length) return { length, rows, next: undefined };
  // A full page may be the last one. If the next member cannot be read, its own page says why.
  const rest = await read(next, 1).catch(() => undefined);
  const isLast = rest?.rows.length === 0 && rest.next === undefined;
  return { length, rows, next: isLast ? undefined : next };
}
