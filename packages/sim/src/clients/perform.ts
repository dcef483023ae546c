import type { Client, Lock, Session, Test, TxnOperation, TxnResult } from '@dle/client';
import { latin1 } from '@dle/common/internal';
import type {
  Answer,
  Condition,
  Content,
  FoundKey,
  Lifetime,
  Operation,
  Result,
} from '../checks/model.js';

/** What a call needs in addition to its content. */
export interface Means {
  readonly exactlyOnce: boolean;
  /** The session to which keys can belong. */
  readonly session: Session | undefined;
  /** The lock that must be held. */
  readonly lock: Lock | undefined;
  /** How long the cluster waits for the conditions. */
  readonly waitMs: number;
}

type Done = Answer & { readonly revision: number };

/**
 * Makes a call with the client method for it, or as a transaction. Returns undefined if the answer
 * has no revision.
 */
export async function perform(
  client: Client,
  content: Content,
  means: Means,
): Promise<Done | undefined> {
  const { conditions, whenMet, otherwise } = content;
  const [operation] = whenMet;
  if (operation !== undefined && 'range' in operation) return readRange(client, operation);
  if (operation !== undefined && 'count' in operation) {
    // This is `count`, with the revision that the model needs.
    const { keys, asOf } = await client.measure({ prefix: operation.count }, { keysOnly: true });
    return { revision: asOf, succeeded: true, results: [keys] };
  }
  const gets = whenMet.flatMap((each) => ('get' in each ? [each.get] : []));
  if (conditions.length === 0 && gets.length === whenMet.length) {
    const entries = await client.getMany(gets);
    const revision = entries[0]!.asOf;
    return { revision, succeeded: true, results: entries.map(plain) };
  }
  const isAlone = whenMet.length === 1 && otherwise.length === 0;
  const options = isAlone ? writeOptionsOf(conditions, means) : undefined;
  if (operation === undefined || options === undefined) return transact(client, content, means);
  if ('put' in operation) {
    const lifetime = putOptionsOf(operation.lifetime, means);
    const { put, value } = operation;
    const { revision } = await client.put(put, value, { ...options, ...lifetime });
    return { revision, succeeded: true, results: [null] };
  }
  if ('del' in operation) {
    const { revision, existed } = await client.del(operation.del, options);
    return { revision, succeeded: true, results: [existed] };
  }
  if ('deleteRange' in operation && options.ifRevision === undefined) {
    const { ifRevision, ...others } = options;
    const range = { prefix: operation.deleteRange };
    const { revision, deleted } = await client.deleteRange(range, others);
    return { revision, succeeded: true, results: [deleted] };
  }
  if ('touch' in operation && conditions.length === 0) {
    const { revision, existed } = await client.touch(operation.touch, { ttlMs: operation.ttlMs });
    return { revision, succeeded: true, results: [existed] };
  }
  if ('increment' in operation && conditions.length === 0) {
    const { increment, by, ttlMs } = operation;
    const { revision, value } = await client.increment(increment, by, ttlMs ? { ttlMs } : {});
    return { revision, succeeded: true, results: [value] };
  }
  return transact(client, content, means);
}

async function readRange(
  client: Client,
  { range: prefix, limit, reverse }: Extract<Operation, { readonly range: string }>,
): Promise<Done | undefined> {
  const found: FoundKey[] = [];
  let revision: number | undefined;
  for await (const entry of client.range({ prefix }, { limit, reverse })) {
    revision = entry.asOf;
    const value = entry.value && latin1(entry.value);
    found.push({ key: latin1(entry.key), value, revision: entry.revision });
  }
  return revision === undefined ? undefined : { revision, succeeded: true, results: [found] };
}

async function transact(client: Client, content: Content, means: Means): Promise<Done> {
  const operationOf = (operation: Operation): TxnOperation => {
    if ('put' in operation) {
      const { put, value, lifetime } = operation;
      return { put, value, ...putOptionsOf(lifetime, means) };
    }
    if ('append' in operation) {
      const { append, value, lifetime } = operation;
      return { append, value, ...putOptionsOf(lifetime, means) };
    }
    if ('range' in operation || 'count' in operation) {
      throw new Error('a transaction reads no ranges');
    }
    if ('deleteRange' in operation) return { deleteRange: { prefix: operation.deleteRange } };
    if (!('increment' in operation)) return operation;
    const { increment, by, ttlMs } = operation;
    return { increment, by, ...(ttlMs === undefined ? {} : { ttlMs }) };
  };
  const txn = {
    if: content.conditions.map((condition) => testOf(condition, means)),
    do: content.whenMet.map(operationOf),
    else: content.otherwise.map(operationOf),
  };
  const { revision, succeeded, results } = await client.txn(txn, { waitMs: means.waitMs });
  return { revision, succeeded, results: results.map(plain) };
}

/** Returns write options with the same conditions, or undefined if there are none. */
function writeOptionsOf(conditions: readonly Condition[], { exactlyOnce, lock }: Means) {
  let ifRevision: number | undefined;
  let whileHeld: Lock | undefined;
  for (const condition of conditions) {
    if ('lock' in condition) whileHeld = lock;
    else if ('revision' in condition) ifRevision = condition.revision;
    else return undefined;
  }
  return {
    exactlyOnce,
    ...(ifRevision === undefined ? {} : { ifRevision }),
    ...(whileHeld === undefined ? {} : { whileHeld }),
  };
}

function putOptionsOf(lifetime: Lifetime, { session }: Means) {
  if (lifetime === 'unlimited') return {};
  if (lifetime === 'keep') return { ttlMs: 'keep' as const };
  return 'ttlMs' in lifetime ? lifetime : { session: session! };
}

function testOf(condition: Condition, { lock }: Means): Test {
  if ('lock' in condition) return { held: lock! };
  if (!('range' in condition)) return condition;
  const range = { prefix: condition.range };
  return condition.isEmpty ? { range, absent: true } : { range, exists: true };
}

function plain(result: TxnResult): Result {
  if (result === undefined) return null;
  if (typeof result === 'string') throw new Error('only operations on queues return text');
  if (typeof result !== 'object') return result;
  const { key, value, revision } = result;
  if (key !== undefined) return { key: latin1(key), value: value && latin1(value), revision };
  return { value: value && latin1(value), revision };
}
