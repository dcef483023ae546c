/**
 * A first use of the installed packages, run by check-packages.ts. Imports every entry point that
 * is named on the command line. Writes to a store and reads it, and checks that the native addon is
 * used exactly if DLE_NATIVE requires it.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const entries = process.argv.slice(2);
for (const entry of entries) await import(entry);

// The entry point is `@dle/storage` or `dle/storage`.
const storage = entries.find((entry) => entry.endsWith('dle/storage'));
const { DleError, LogStore, msgpack, nativeStatus } = await import(String(storage));
const { loaded, reason } = nativeStatus();
assert.equal(loaded, process.env.DLE_NATIVE === 'require', reason);
await using folder = await mkdtempDisposable(join(tmpdir(), 'dle-smoke-'));
const store = await LogStore.open(folder.path);
await store.put('key', 'value');
await store.close();
const again = await LogStore.open(folder.path);
const value = await again.get('key');
assert.equal(Buffer.from(value).toString(), 'value');
await again.close();
// The entry points of all packages must share one class `DleError`.
const client = await import(String(entries.find((entry) => entry.endsWith('dle/client'))));
assert.equal(client.DleError, DleError);
const marked = '\ufeffname;city\n'.repeat(20);
for (const codec of [client.msgpack(), msgpack()]) {
  assert.equal(codec.decode(codec.encode(marked)), marked);
}
// A value of this size loads the addon of msgpackr.
const large = Array.from({ length: 30_000 }, (_, at) => `Zürich ${at}`);
assert.deepEqual(client.msgpack().decode(msgpack().encode(large)), large);
const addons = Object.keys(createRequire(import.meta.url).cache);
assert.ok(addons.some((path) => path.includes('msgpackr-extract')));
