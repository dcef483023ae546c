/** The databases of a web backend, with flushed writes, each called as its users call it. */
import { join } from 'node:path';
import type { Document } from './document-stores.js';
import { openSqlite } from './sqlite.js';
import type { Backend } from './subject-names.js';

type Result<T> = T | Promise<T>;

export type Order = readonly [customer: string, number: string, document: Document];

export interface BackendDatabase {
  load(orders: readonly Order[]): unknown;
  get(customer: string, number: string): Result<Document | null | undefined>;
  /** Returns the last orders of a customer, each with its key. */
  newest(customer: string, limit: number): Result<{ readonly value: Document }[]>;
  put(...order: Order): unknown;
  putSession(token: string, document: Document, ttlMs: number): unknown;
  getSession(token: string): Result<Document | null | undefined>;
  increment(name: string): unknown;
  close(): unknown;
}

type Open = (directory: string) => Promise<BackendDatabase>;

/** Each function imports its package, so that the time of `Open` does not include that. */
export const BACKEND_DATABASES: Readonly<Record<Backend, () => Promise<Open>>> = {
  'dle-backend': async () => {
    const { json, open } = await import('@dle/dle');
    return async (directory) => {
      const db = await open(directory);
      const orders = db.space('order/', json<Document>());
      const sessions = db.space('session/', json<Document>());
      const put = (...[customer, number, document]: Order) =>
        orders.put(`${customer}/${number}`, document);
      return {
        load: (all) => Promise.all(all.map((order) => put(...order))),
        get: (customer, number) => orders.get(`${customer}/${number}`),
        newest: (customer, limit) =>
          listOf(orders.range({ prefix: `${customer}/` }, { reverse: true, limit })),
        put,
        putSession: (token, document, ttlMs) => sessions.put(token, document, { ttlMs }),
        getSession: (token) => sessions.get(token),
        increment: (name) => db.increment(`count/${name}`),
        close: () => db.close(),
      };
    };
  },

  'deno-backend': async () => {
    const { openKv } = await import('@deno/kv');
    return async (directory) => {
      const kv = await openKv(join(directory, 'data.kv'));
      return {
        load: (all) => {
          const batch = kv.atomic();
          for (const [customer, number, document] of all) {
            batch.set(['order', customer, number], document);
          }
          return batch.commit();
        },
        get: async (customer, number) =>
          (await kv.get<Document>(['order', customer, number])).value,
        newest: (customer, limit) =>
          listOf(kv.list<Document>({ prefix: ['order', customer] }, { reverse: true, limit })),
        put: (customer, number, document) => kv.set(['order', customer, number], document),
        putSession: (token, document, expireIn) =>
          kv.set(['session', token], document, { expireIn }),
        getSession: async (token) => (await kv.get<Document>(['session', token])).value,
        increment: (name) => kv.atomic().sum(['count', name], 1n).commit(),
        close: () => kv.close(),
      };
    };
  },

  'sqlite-backend': async () => async (directory) => {
    const database = openSqlite(directory);
    // Without the index, deleting the expired sessions would read all of them.
    database.exec(`
      create table if not exists orders (key text primary key, value text) without rowid;
      create table if not exists sessions
        (key text primary key, value text, expires integer) without rowid;
      create index if not exists expiry on sessions (expires);
      create table if not exists counts (key text primary key, value integer) without rowid`);
    const get = database.prepare<{ value: string }>('select value from orders where key = ?');
    const newest = database.prepare<{ key: string; value: string }>(
      'select key, value from orders where key > ? and key < ? order by key desc limit ?',
    );
    const putOrder = database.prepare('insert or replace into orders values (?, ?)');
    const putSession = database.prepare('insert or replace into sessions values (?, ?, ?)');
    const getSession = database.prepare<{ value: string }>(
      'select value from sessions where key = ? and expires > ?',
    );
    const increment = database.prepare(
      'insert into counts values (?, 1) on conflict do update set value = value + 1',
    );
    const put = (...[customer, number, document]: Order) =>
      putOrder.run(`${customer}/${number}`, JSON.stringify(document));
    return {
      load: (all) => {
        database.exec('begin');
        for (const order of all) put(...order);
        database.exec('commit');
      },
      get: (customer, number) => JSON.parse(get.get(`${customer}/${number}`).value),
      newest: (customer, limit) =>
        newest
          .all(`${customer}/`, `${customer}/~`, limit)
          .map(({ key, value }) => ({ key, value: JSON.parse(value) })),
      put,
      putSession: (token, document, ttlMs) =>
        putSession.run(token, JSON.stringify(document), Date.now() + ttlMs),
      getSession: (token) => JSON.parse(getSession.get(token, Date.now()).value),
      increment: (name) => increment.run(name),
      close: () => database.close(),
    };
  },
};

async function listOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}
