/** guard-types.test.ts compiles this file with the settings of a usual application. */
import type {
  Client,
  Codec,
  JobRun,
  KeyRange,
  Lock,
  OperationIn,
  PutOptions,
  Space,
  Txn,
  TxnAnswer,
} from '../../dist/index.js';

declare const [client, space]: [Client, Space<string>];
declare const [number, text, lock]: [number | undefined, string | undefined, Lock | undefined];
declare const [options, range, txn]: [PutOptions, KeyRange, Txn];

void client.put('a', 'b', options);
void client.put('a', 'b', { ...options, ifRevision: 1, ttlMs: 'keep' });
void client.put('a', 'b', number === undefined ? {} : { ifRevision: number });
void client.put('a', 'b', number === undefined ? { ttlMs: 1 } : { ifRevision: number });
void client.put('a', 'b', { ...(lock && { whileHeld: lock }) });
void client.put('a', 'b', JSON.parse('{}'));
void client.put('a', 'b', { ifRevision: JSON.parse('1') });
void client.del('a', options);
void client.deleteRange(range, { onProgress: ({ deleted }) => deleted.toFixed() });
void client.deleteRange(text ? { prefix: text } : { gte: 'a' });
void client.deleteRange({ prefix: 'a', gt: 'ab', lte: 'ac' });
void space.count({ prefix: 'a', gt: text });
void client.txn(txn);
void client.txn({ if: [{ key: 'a', absent: true }], do: [{ deleteRange: range }] });
// @ts-expect-error
void client.put('a', 'b', { ifRevision: number });
// @ts-expect-error
void client.put('a', 'b', { ttlMs: 1, ifRevison: 1 });
// @ts-expect-error
void space.del('a', { whileHeld: lock });
// @ts-expect-error
void space.update('a', (old) => old, { whileHeld: undefined });
// @ts-expect-error
void client.deleteRange({ gte: 'a', lt: text });
// @ts-expect-error
void space.deleteRange({ prefix: text });
// @ts-expect-error
void client.txn({ if: undefined, do: [] });
// @ts-expect-error
void client.txn({ do: [{ put: 'a', value: 'b', ttl: 1 }] });
// @ts-expect-error
void client.access.createToken({ role: text });
// @ts-expect-error
void client.txn({ do: [{ del: 'a' }, { deleteRange: { gte: text } }] });

// Applications wrap, replace and extend the calls.
void ((...given: Parameters<Client['put']>) => client.put(...given));
void (<Own extends PutOptions>(own: Own) => client.put('a', 'b', own));
interface Expiring {
  ttlMs: number;
}
void (<Own extends Expiring>(own: Readonly<Own>) => space.put('a', 'b', own));
void (<Own extends KeyRange>(own: Own) => client.deleteRange(own));
void (<Own extends Txn>(own: Own) => client.txn(own));
void (<Own extends Lock>(whileHeld: Own) => client.del('a', { whileHeld }));
void (<Own extends string>(prefix: Own) => space.txn({ do: [{ deleteRange: { prefix } }] }));
client.put = (key, value, own) => client.put(key, value, { ...own, ttlMs: own?.ttlMs ?? 1 });
void client.get('a').then(client.close.bind(client));
declare const Base: typeof Client;
void class extends Base {
  override put(key: string, value: string, own?: PutOptions) {
    return super.put(key, value, own);
  }
};

// A test or operation has the types of its space.
declare const users: Space<{ mail: string }>;
void client.txn({
  if: [{ space, key: 'a', value: 'b' }, { held: { key: 'a', token: 1 } }],
  do: [
    { space: users, put: '17', value: { mail: 'a' } },
    { space, put: 'a', value: '17' },
    { put: 'a', value: new Uint8Array() },
  ],
});
void users.txn({
  do: [
    { put: '17', value: { mail: 'a' } },
    { space, touch: 'a', ttlMs: 1 },
  ],
});
void client.txn({ do: ['a', 'b'].map((del) => ({ space, del })) });
void client.txn({
  do: [{ space, del: 'a' }, ...['a'].map((put) => ({ space: users, put, value: { mail: put } }))],
});
void client
  .txn({ do: [{ get: 'a' }] })
  .then(({ results: [found] }) => typeof found === 'object' && found.value?.byteLength);
void users
  .txn({ do: [{ get: 'a' }] })
  .then(({ results: [found] }) => typeof found === 'object' && found.value?.mail);
void client
  .txn({ do: [{ space: users, get: 'a' }] })
  .then(
    ({ results: [found] }) =>
      typeof found === 'object' && found.value && 'mail' in found.value && found.value.mail.length,
  );
void ((...given: Parameters<Client['txn']>) => client.txn(...given));
void ((given: Parameters<Client['txn']>[0] = { do: [{ del: 'a' }, { del: 'b' }] }) =>
  client.txn(given));
void ((): Promise<TxnAnswer> => client.txn(txn));
void ((answer: Awaited<ReturnType<Client['txn']>>): TxnAnswer => answer);
client.txn = (given, own) => client.txn(given, own);
void class extends Base {
  override txn(given: Txn) {
    return super.txn(given);
  }
};
// @ts-expect-error
void client.txn({ do: [{ space: users, put: '17', value: 'text' }] });
void client.txn({
  do: [
    { space: users, del: 'a' },
    // @ts-expect-error
    { space, put: 'a', value: { mail: 'a' } },
  ],
});
// @ts-expect-error
void client.txn({ if: [{ space: users, key: '17', value: { mail: 1 } }] });
// @ts-expect-error
void users.txn({ else: [{ space, put: '17', value: { mail: 'a' } }] });
// @ts-expect-error
void client.txn({ do: [{ put: '17', value: { mail: 'a' } }] });
// @ts-expect-error
void client.txn({ do: [{ space, deleteRange: { lte: text } }] });

// So it has in a list that is built step by step.
const fitting = [];
fitting.push({ space: users, put: '17', value: { mail: 'a' } });
fitting.push({ space, put: 'a', value: '17' });
fitting.push({ space: number ? users : space, del: 'b' });
void client.txn({ do: fitting });
const swapped = [];
swapped.push({ space: users, put: '17', value: '17' });
swapped.push({ space, put: 'a', value: { mail: 'a' } });
// @ts-expect-error
void client.txn({ do: swapped });
// @ts-expect-error
void users.txn({ else: [...swapped] });
declare const run: JobRun;
run.done(...fitting);
// @ts-expect-error
run.done(...swapped);
const tests = [
  { space: users, key: '17', value: '17' },
  { space, key: 'a', value: { mail: 'a' } },
];
// @ts-expect-error
void client.txn({ if: tests });
const declared: OperationIn<typeof users | typeof space>[] = [{ space, put: 'a', value: '17' }];
// @ts-expect-error
declared.push({ space: users, put: '17', value: '17' });
void client.txn({ do: declared });
void (<Value>(own: Space<Value>, value: Value) =>
  client.txn({ do: [{ space: own, put: 'a', value }] }));

// An option that guards no write may be undefined. The types of the tests check this exactly.
void client.put('a', 'b', { ttlMs: number, timeoutMs: number, signal: undefined });
void client.txn({ do: [{ increment: 'a', by: number, ttlMs: number }], else: undefined });
void space.lock('a', { timeoutMs: number, session: undefined });
void space.range({}, { reverse: undefined, keysOnly: undefined, level: undefined });
void client.queue('a', json(), { keepMs: number }).add({}, { id: text, delayMs: number });
declare const json: () => Codec<unknown>;
