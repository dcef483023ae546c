/** Stores of JSON documents with flushed writes, each called as its users call it. */
import { join } from 'node:path';
import { json, LogStore } from '@dle/storage';
import { openSqlite } from './sqlite.js';
import type { Product } from './subject-names.js';

export interface Document {
  readonly id: number;
}

export interface DocumentRange {
  readonly gte: string;
  readonly lt: string;
  readonly limit: number;
  readonly reverse: boolean;
}

type Result<T> = T | Promise<T>;

interface DocumentStore {
  get(key: string): Result<Document | undefined>;
  put(key: string, value: Document): unknown;
  batch(puts: { type: 'put'; key: string; value: Document }[]): unknown;
  values(range: DocumentRange): Result<Document[]>;
  /** Only in ascending order. */
  keys(range: DocumentRange): Result<unknown[]>;
  /** For a store whose compaction has a rate limit, and so can write nothing for seconds. */
  isCompacting?(): boolean;
}

type Open = (directory: string) => Promise<DocumentStore>;

export const DOCUMENT_STORES: Readonly<Record<`${Product}-application`, Open>> = {
  'dle-application': async (directory) => {
    const store = await LogStore.open(directory);
    const space = store.space('shop/', json<Document>());
    return {
      get: (key) => space.get(key),
      put: (key, value) => space.put(key, value),
      batch: (puts) => space.batch(puts),
      values: (range) => space.values(range).all(),
      keys: (range) => space.keys(range).all(),
      isCompacting: () => store.stats().isCompacting,
    };
  },

  'lmdb-application': async (directory) => {
    const { open } = await import('lmdb');
    const path = join(directory, 'data.mdb');
    const database = open<Document, string>({ path, encoding: 'json', overlappingSync: false });
    const optionsOf = ({ gte, lt, limit, reverse }: DocumentRange) => ({
      start: reverse ? lt : gte,
      end: reverse ? gte : lt,
      limit,
      reverse,
    });
    return {
      get: (key) => database.get(key),
      put: (key, value) => database.put(key, value),
      batch: (puts) =>
        database.batch(() => {
          for (const { key, value } of puts) void database.put(key, value);
        }),
      values: (range) => Array.from(database.getRange(optionsOf(range)), ({ value }) => value),
      keys: (range) => Array.from(database.getKeys(optionsOf(range))),
    };
  },

  'level-application': async (directory) => {
    const { ClassicLevel } = await import('classic-level');
    const database = new ClassicLevel<string, Document>(directory, { valueEncoding: 'json' });
    await database.open();
    return {
      // Its `get` goes through the thread pool, and is slower.
      get: (key) => database.getSync(key),
      put: (key, value) => database.put(key, value, { sync: true }),
      batch: (puts) => database.batch(puts, { sync: true }),
      values: (range) => database.values(range).all(),
      keys: (range) => database.keys(range).all(),
    };
  },

  'sqlite-application': async (directory) => {
    const database = openSqlite(directory);
    database.exec('create table documents (key text primary key, value text) without rowid');
    const select = (column: string, order: string) =>
      database.prepare<{ value: string }>(
        `select ${column} from documents where key >= ? and key < ? order by key ${order} limit ?`,
      );
    const [up, down, keys] = [
      select('value', 'asc'),
      select('value', 'desc'),
      select('key', 'asc'),
    ];
    const get = database.prepare<{ value: string }>('select value from documents where key = ?');
    const insert = database.prepare('insert or replace into documents values (?, ?)');
    const put = (key: string, value: Document) => insert.run(key, JSON.stringify(value));
    const parse = ({ value }: { value: string }): Document => JSON.parse(value);
    return {
      get: (key) => parse(get.get(key)),
      put,
      batch: (puts) => {
        database.exec('begin');
        for (const { key, value } of puts) put(key, value);
        database.exec('commit');
      },
      values: ({ gte, lt, limit, reverse }) => (reverse ? down : up).all(gte, lt, limit).map(parse),
      keys: ({ gte, lt, limit }) => keys.all(gte, lt, limit),
    };
  },
};
