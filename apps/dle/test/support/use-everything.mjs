// Uses and closes each part of the library, and prints the state of the process before and after.
import events, { getEventListeners, getMaxListeners } from 'node:events';
import fs from 'node:fs';
// This import makes Node add a global of its own `fetch`.
import 'node:http';
import net from 'node:net';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { inspect } from 'node:util';
import v8 from 'node:v8';

const [directory, port] = process.argv.slice(2);
const { signal } = new AbortController();
const identities = new Map();

/** Equal for the same primitive, object or function. */
function identityOf(value) {
  if (Object(value) !== value) return String(value);
  if (!identities.has(value)) identities.set(value, identities.size);
  return identities.get(value);
}

function propertiesOf(object) {
  const properties = Reflect.ownKeys(object).map((key) => {
    const { value, get } = Object.getOwnPropertyDescriptor(object, key);
    return [String(key), identityOf(get ?? value)];
  });
  return Object.fromEntries(properties);
}

function stateOfProcess() {
  const classes = [Object, Function, Array, Map, Set, Promise, Error, Symbol, String, Number];
  classes.push(BigInt, Date, ArrayBuffer, DataView, Uint8Array, Buffer, AbortSignal, events);
  const listeners = (emitter) =>
    emitter.eventNames().map((name) => `${String(name)}: ${emitter.listenerCount(name)}`);
  return {
    listeners: [process, process.stdout, process.stderr].map(listeners),
    maxListeners: [process.getMaxListeners(), events.defaultMaxListeners],
    signal: [getMaxListeners(signal), getEventListeners(signal, 'abort').length],
    // zod, which checks the options of a node, keeps its own state under these names.
    globals: Reflect.ownKeys(globalThis)
      .map(String)
      .filter((name) => !name.startsWith('__zod_global')),
    functions: [setTimeout, setImmediate, process.emit, process.emitWarning].map(identityOf),
    modules: [console, JSON, Math, fs, net, tls, inspect.defaultOptions].map(propertiesOf),
    classes: classes.map((one) => [propertiesOf(one), propertiesOf(one.prototype)]),
    // Depends on the flags of V8.
    engine: v8.cachedDataVersionTag(),
    environment: { ...process.env },
    process: [process.cwd(), process.umask(), process.title, process.exitCode, getPriority()],
    captures: process.hasUncaughtExceptionCaptureCallback(),
    resources: process.getActiveResourcesInfo(),
  };
}

async function useEverything() {
  const { Client, createNode, LogStore, msgpack, open } = await import('../../dist/index.js');
  const store = await LogStore.open(join(directory, 'store'));
  await store.put('key', 'value');
  await store.compact({ signal });
  await store.backup(join(directory, 'backup'), { signal });
  await store.close();

  const node = await createNode({ id: 1, port: Number(port), dataDir: join(directory, 'node') });
  const client = new Client({ endpoints: [node.address], requestTimeoutMs: 60_000 });
  const values = client.space('values/', msgpack());
  await values.put('date', new Date(), { signal });
  // More calls with one signal than Node allows listeners.
  await Promise.all(Array.from({ length: 50 }, () => values.entry('date', { signal })));
  for await (const _ of values.watch({}, { initial: true, signal })) break;
  await (await values.live({ signal })).close();

  const queue = client.queue('jobs', msgpack());
  await queue.add('job');
  let worker;
  await new Promise((resolve) => {
    worker = queue.work(resolve);
  });
  await (await worker).close();

  await client.lock('lock', { signal });
  const waiting = client.lock('lock', { signal });
  await client.get('lock');
  await client.close();
  await waiting.catch(() => {});
  await node.close();

  const shared = [await open(join(directory, 'open')), await open(join(directory, 'open'))];
  for (const db of shared) {
    await db.withLock('lock', () => db.increment('count'));
    await db.close();
  }
}

// Node loads some properties on first use, and the import of this file is still being finished.
stateOfProcess();
await sleep(1);
const before = stateOfProcess();
await useEverything();
await sleep(1);
console.log(JSON.stringify({ before, after: stateOfProcess() }));
