// A store for Keyv. Its keys expire in the database, and all processes share them.
//
//   node keyv.ts
import { EventEmitter } from 'node:events';
import { type Client, open, typed } from 'dle';
import Keyv, { type KeyvStorageEntry } from 'keyv';

type Item = { namespace: string; key: string; value: unknown };

export async function keyvTable(db: Client) {
  return db.table('keyv', { schema: typed<Item>(), key: ['namespace', 'key'] });
}

export class DleStore extends EventEmitter {
  readonly capabilities = { expires: true };
  namespace: string | undefined;
  readonly #items: Awaited<ReturnType<typeof keyvTable>>;

  constructor(items: Awaited<ReturnType<typeof keyvTable>>) {
    super();
    this.#items = items;
  }

  async get(key: string) {
    return (await this.#items.get(this.#keyOf(key)))?.value;
  }

  async getMany(keys: string[]) {
    return (await this.#items.getMany(keys.map(this.#keyOf))).map((item) => item?.value);
  }

  async has(key: string) {
    return (await this.get(key)) !== undefined;
  }

  async hasMany(keys: string[]) {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  async set(key: string, value: unknown, expires?: number) {
    const ttlMs = expires === undefined ? undefined : expires - Date.now();
    if (ttlMs !== undefined && ttlMs <= 0) await this.delete(key);
    else await this.#items.put({ namespace: this.namespace ?? '', key, value }, { ttlMs });
    return true;
  }

  setMany(entries: KeyvStorageEntry<unknown>[]) {
    return Promise.all(entries.map(({ key, value, expires }) => this.set(key, value, expires)));
  }

  async delete(key: string) {
    return (await this.#items.del(this.#keyOf(key))).existed;
  }

  deleteMany(keys: string[]) {
    return Promise.all(keys.map((key) => this.delete(key)));
  }

  async clear() {
    await this.#items.clear([this.namespace ?? '']);
  }

  async *iterator() {
    for await (const { key, value } of this.#items.range([this.namespace ?? '']))
      yield [key, value];
  }

  readonly #keyOf = (key: string) => [this.namespace ?? '', key] as const;
}

if (import.meta.main) {
  await using db = await open(process.env.DB ?? './data/keyv');
  const cache = new Keyv({ store: new DleStore(await keyvTable(db)) });
  console.log('the last run within a minute:', await cache.get('run'));
  await cache.set('run', new Date().toISOString(), 60_000);
}
