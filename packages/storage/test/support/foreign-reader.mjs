// Reads a store without root privileges and with an empty page cache. Prints the number of values,
// and how often the main thread has waited for the disk.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LogStore } from '../../dist/index.js';
import { nativeBinding } from '../../dist/internal.js';

const [directory, onDisk, call] = process.argv.slice(2);
// The other user may have no right to read the files of the package.
nativeBinding();
process.setuid(65_534);
const store = await LogStore.open(directory, { readOnly: true });
const keys = await store.keys().all();
for (const name of readdirSync(onDisk)) {
  execFileSync('dd', [`if=${join(onDisk, name)}`, 'iflag=nocache', 'count=0', 'status=none']);
}
const waits = () => readFileSync('/proc/thread-self/stat', 'utf8').split(') ')[1].split(' ')[9];
const before = waits();
const values = [];
if (call === 'values') values.push(...(await store.values().all()));
while (values.length < keys.length) {
  const next = keys.slice(values.length, values.length + 4);
  values.push(...(call === 'get' ? [await store.get(next[0])] : await store.getMany(next)));
}
console.log(JSON.stringify({ values: values.filter(Boolean).length, waits: waits() - before }));
await store.close();
