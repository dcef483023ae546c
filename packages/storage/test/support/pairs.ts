import type { LogStore } from '../../src/index.js';

const textOf = (bytes: Uint8Array | undefined): string | undefined =>
  bytes && Buffer.from(bytes).toString();

/** Returns all pairs of a store as text. Throws if range scans and the key index disagree. */
export async function pairsOf(store: LogStore): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for await (const [key, bytes] of store.iterator()) {
    const [name, value] = [textOf(key)!, textOf(bytes)!];
    const indexed = textOf(store.getSync(key));
    if (indexed !== value) throw new Error(`${name} is ${value} in order, ${indexed} by the index`);
    found.set(name, value);
  }
  const { keys } = store.stats();
  if (keys !== found.size) throw new Error(`${found.size} keys in order, ${keys} in the index`);
  return found;
}
